//! What ALTER TABLE does to a text in SQLite: it changes single tokens, and leaves all else as it was written.
//!
//! In a CREATE TABLE the place of a name says what it means. In an index, a view or a trigger that takes
//! resolving names, which the engine has just done for its own text; so there the declared text follows the
//! engine's, name by name. Where the result does not agree with the engine's text there is none.

use std::ops::Range;

use turso_parser::ast::{AlterTable, AlterTableBody, Name, Stmt};
use turso_parser::token::TokenType as T;

use super::layout::{self, Within};
use super::print::{say_the_same, to_last_token};
use super::{Word, can_be_name, ends_operand, own_name, own_name_place, replaced, unquoted, words};
use crate::ddl::parse_one;
use crate::names::{self, same};

/// An ALTER TABLE that has run.
pub struct Alteration<'a> {
    /// The parsed statement.
    pub statement: &'a AlterTable,
    /// As the client wrote it.
    pub sql: &'a str,
}

impl Alteration<'_> {
    /// The new text of a table, this one or one that refers to it. `stored` is the engine's.
    pub fn table(&self, declared: &str, stored: &str) -> Option<String> {
        let table = self.statement.name.name.as_str();
        let is_own = same(&own_name(declared)?, table);
        let text = match &self.statement.body {
            AlterTableBody::RenameTo(new) => {
                let places = table_places(declared, table, is_own);
                renamed(declared, places, new.as_str(), true)
            }
            AlterTableBody::RenameColumn { old, new } => {
                let text = with_single_quotes(declared, |_| true);
                let places = column_places(&text, table, old.as_str(), is_own);
                renamed(&text, places, new.as_str(), new.quoted())
            }
            AlterTableBody::AddColumn(column) if is_own => {
                let is_added = |name: &str| same(name, column.col_name.as_str());
                with_column(&with_single_quotes(declared, is_added), self.sql)?
            }
            AlterTableBody::DropColumn(column) if is_own => {
                without_column(&with_single_quotes(declared, |_| true), column.as_str())?
            }
            _ => return None,
        };
        (parse_one(&text).is_ok() && have_same_columns(&text, stored)).then_some(text)
    }

    /// The new text of an index, view or trigger, given the engine's before and after the statement.
    pub fn other(&self, declared: &str, before: &str, after: &str) -> Option<String> {
        let (old, new, is_quoted) = match &self.statement.body {
            AlterTableBody::RenameTo(new) => (&self.statement.name.name, new, true),
            AlterTableBody::RenameColumn { old, new } => (old, new, new.quoted()),
            _ => return say_the_same(before, after).then(|| declared.to_owned()),
        };
        if say_the_same(before, after) && !same(old.as_str(), new.as_str()) {
            return Some(declared.to_owned());
        }
        let is_old = |(_, name): &(Range<usize>, String)| same(name, old.as_str());
        let is_view = matches!(parse_one(declared), Ok(Stmt::CreateView { .. }));
        let [ours, theirs] = [declared, after].map(|sql| mentions(sql, [old, new]));
        // The aliases that the gate gives a view can spell the name too.
        let skips_aliases = is_view && ours.len() != theirs.len();
        let [ours, theirs] = [(declared, ours), (after, theirs)].map(|(sql, mut found)| {
            if skips_aliases {
                let aliases = aliases(sql);
                found.retain(|it| !aliases.contains(it));
            }
            found
        });
        // A trigger that the gate rewrote has other tokens. It can be followed only when no old name is left.
        let is_gone = !theirs.iter().any(is_old);
        let is_renamed = |at: usize| {
            is_gone || (theirs.get(at)).is_some_and(|(_, name)| same(name, new.as_str()))
        };
        // A view gets only aliases, so its names stay in their order.
        let is_aligned = ours.len() == theirs.len() && is_view;
        let places = ours.into_iter().enumerate();
        let places = places.filter(|(at, mention)| is_old(mention) && is_renamed(*at));
        let places = places.map(|(_, (place, _))| place).collect();
        let text = renamed(declared, places, new.as_str(), is_quoted);
        let is_right =
            ((is_gone || is_aligned) && parse_one(&text).is_ok()) || say_the_same(&text, after);
        is_right.then_some(text)
    }

    /// True when the table now has a column that `declared` uses as a string in double quotes, which the
    /// engine has in single ones in `stored`.
    pub fn hides_string(&self, declared: &str, stored: &str) -> bool {
        let new = match &self.statement.body {
            AlterTableBody::RenameColumn { new, .. } => new,
            AlterTableBody::AddColumn(column) => &column.col_name,
            _ => return false,
        };
        let strings = |sql: &str| {
            let mentions = mentions(sql, [new, new]).into_iter();
            let strings = mentions.filter(|(place, _)| sql[place.clone()].starts_with('\''));
            strings.count()
        };
        strings(declared) < strings(stored)
    }
}

/// True when a token of the text spells this name.
pub fn has_name(sql: &str, name: &Name) -> bool {
    !mentions(sql, [name, name]).is_empty()
}

/// The text with each `table.old` renamed as a RENAME COLUMN says, or each `schema.old.column` as a RENAME TO does. `None`
/// when it has none.
pub fn with_qualified_renamed(sql: &str, statement: &AlterTable) -> Option<String> {
    let is = |(kind, place): &Word, name: &Name| {
        can_be_name(*kind) && same(&unquoted(&sql[place.clone()]), name.as_str())
    };
    let (table, words) = (&statement.name.name, Vec::from_iter(words(sql)));
    let threes = words.windows(3);
    let (places, new, is_quoted): (Vec<_>, _, _) = match &statement.body {
        AlterTableBody::RenameColumn { old, new } => {
            let found =
                threes.filter(|it| it[1].0 == T::TK_DOT && is(&it[0], table) && is(&it[2], old));
            (found.map(|it| it[2].1.clone()).collect(), new, new.quoted())
        }
        AlterTableBody::RenameTo(new) => {
            let found = threes
                .filter(|it| it[0].0 == T::TK_DOT && it[2].0 == T::TK_DOT && is(&it[1], table));
            (found.map(|it| it[1].1.clone()).collect(), new, true)
        }
        _ => return None,
    };
    (!places.is_empty()).then(|| renamed(sql, places, new.as_str(), is_quoted))
}

/// A CREATE INDEX in which every qualified column has this table. An index can read no other.
pub fn with_qualifier(sql: &str, table: &str) -> String {
    let words = Vec::from_iter(words(sql).skip_while(|(kind, _)| *kind != T::TK_LP));
    let is_dot = |at: usize| words.get(at).is_some_and(|(kind, _)| *kind == T::TK_DOT);
    let qualifiers = (0..words.len()).filter(|at| is_dot(at + 1) && !is_dot(at + 3));
    let places = qualifiers.map(|at| words[at].1.clone());
    let places = places.filter(|place| !same(&unquoted(&sql[place.clone()]), table));
    renamed(sql, places.collect(), table, true)
}

/// True when the definition of another column in a CREATE TABLE reads this one.
pub fn is_read_by_other_column(sql: &str, column: &str) -> bool {
    let (own, others): (Vec<_>, Vec<_>) = layout::columns(sql)
        .into_iter()
        .partition(|it| same(&it.name, column));
    let reads = |it: &Mention<'_>| {
        it.is_operand()
            && same(&it.name, column)
            && others
                .iter()
                .any(|other| other.place.contains(&it.place.start))
    };
    !own.is_empty() && table_mentions(sql).iter().any(reads)
}

/// Where the definition stands that an ALTER COLUMN ends in.
pub fn new_definition(alter: &str) -> Option<Range<usize>> {
    let (_, name) = words(alter)
        .skip_while(|(kind, _)| *kind != T::TK_TO)
        .nth(1)?;
    Some(name.start..to_last_token(alter).len()).filter(|place| !place.is_empty())
}

/// A CREATE TABLE with that definition in the place of the column with this index, as libSQL writes it.
pub fn with_column_altered(sql: &str, at: usize, alter: &str) -> Option<String> {
    let place = layout::columns(sql).into_iter().nth(at)?.place;
    Some(replaced(
        sql,
        [(place, alter[new_definition(alter)?].to_owned())],
    ))
}

/// The names behind AS, with their places.
pub fn aliases(sql: &str) -> Vec<(Range<usize>, String)> {
    let pairs = words(sql).zip(words(sql).skip(1));
    pairs
        .filter(|(first, second)| first.0 == T::TK_AS && can_be_name(second.0))
        .map(|(_, (_, place))| (place.clone(), unquoted(&sql[place])))
        .collect()
}

/// The tokens that spell one of the names.
fn mentions(sql: &str, names: [&Name; 2]) -> Vec<(Range<usize>, String)> {
    let all = words(sql).filter(|(kind, _)| can_be_name(*kind));
    all.map(|(_, place)| (place.clone(), unquoted(&sql[place])))
        .filter(|(_, found)| names.iter().any(|name| same(name.as_str(), found)))
        .collect()
}

/// The new name is bare only where both it and the old one were written so.
fn renamed(sql: &str, places: Vec<Range<usize>>, new: &str, is_quoted: bool) -> String {
    let edits = places.into_iter().map(|place| {
        let was_quoted = sql[place.clone()].starts_with(['"', '\'', '`', '[']);
        let name = match is_quoted || was_quoted {
            true if sql[place.end..].starts_with('"') => names::quote(new) + " ",
            true => names::quote(new),
            false => new.to_owned(),
        };
        (place, name)
    });
    replaced(sql, edits)
}

/// A token of a CREATE TABLE that can be a name, with its surroundings.
struct Mention<'t> {
    name: String,
    kind: T,
    place: Range<usize>,
    within: Within,
    before: T,
    after: T,
    /// The table behind REFERENCES, for a token in its list of columns.
    parent: Option<&'t str>,
}

impl Mention<'_> {
    fn begins_item(&self) -> bool {
        matches!(self.before, T::TK_LP | T::TK_COMMA)
    }

    /// True where a CHECK reads a column.
    fn is_operand(&self) -> bool {
        self.within == Within::Check
            && self.kind != T::TK_STRING
            && !ends_operand(self.before)
            && !matches!(self.before, T::TK_COLLATE | T::TK_AS)
            && !matches!(self.after, T::TK_LP | T::TK_DOT)
    }
}

fn table_mentions(sql: &str) -> Vec<Mention<'_>> {
    let words: Vec<Word> = words(sql).collect();
    let within = layout::enclosures(&words);
    let threes = words.windows(3).zip(within.into_iter().skip(1));
    let names = threes.filter(|(three, _)| can_be_name(three[1].0));
    let mentions = names.map(|(three, within)| Mention {
        name: unquoted(&sql[three[1].1.clone()]),
        kind: three[1].0,
        place: three[1].1.clone(),
        within,
        before: three[0].0,
        after: three[2].0,
        parent: match within {
            Within::Parent(at) => Some(&sql[words[at].1.clone()]),
            _ => None,
        },
    });
    mentions.collect()
}

/// Where a CREATE TABLE names `table`.
fn table_places(sql: &str, table: &str, is_own: bool) -> Vec<Range<usize>> {
    let own = own_name_place(sql);
    let mut mentions = table_mentions(sql);
    mentions.retain(|mention| {
        let is_qualifier = is_own && mention.within == Within::Check && mention.after == T::TK_DOT;
        let is_head = own.as_ref() == Some(&mention.place);
        same(&mention.name, table)
            && (is_head || is_qualifier || mention.before == T::TK_REFERENCES)
    });
    mentions.into_iter().map(|mention| mention.place).collect()
}

/// Where a CREATE TABLE names a column of `table`.
fn column_places(sql: &str, table: &str, column: &str, is_own: bool) -> Vec<Range<usize>> {
    let mut mentions = table_mentions(sql);
    mentions.retain(|mention| {
        let is_column = match (mention.parent, mention.within) {
            (Some(parent), _) => mention.begins_item() && same(&unquoted(parent), table),
            (None, Within::Body | Within::Key) => is_own && mention.begins_item(),
            (None, _) => is_own && mention.is_operand(),
        };
        is_column && same(&mention.name, column)
    });
    mentions.into_iter().map(|mention| mention.place).collect()
}

/// A name in double quotes that is no column is a string in a CHECK. The chosen ones get single quotes, so that
/// they stay strings whatever the columns are called afterwards.
fn with_single_quotes(sql: &str, is_chosen: impl Fn(&str) -> bool) -> String {
    let columns = layout::columns(sql);
    let is_column = |name: &str| {
        names::is_rowid_alias(name) || columns.iter().any(|column| same(&column.name, name))
    };
    let strings = table_mentions(sql).into_iter().filter(|mention| {
        mention.is_operand()
            && sql[mention.place.clone()].starts_with('"')
            && is_chosen(&mention.name)
            && !is_column(&mention.name)
    });
    let edits = strings.map(|mention| (mention.place, names::literal(&mention.name)));
    replaced(sql, edits)
}

/// With the definition that `alter` ends in, behind the last column.
fn with_column(sql: &str, alter: &str) -> Option<String> {
    let mut behind = words(alter).skip_while(|(kind, _)| *kind != T::TK_ADD);
    let (_, name) = match behind.nth(1)? {
        (T::TK_COLUMNKW, _) => behind.next()?,
        name => name,
    };
    let end = layout::columns(sql).last()?.place.end;
    let added = format!(", {}", to_last_token(&alter[name.start..]));
    Some(replaced(sql, [(end..end, added)]))
}

fn without_column(sql: &str, name: &str) -> Option<String> {
    let columns = layout::columns(sql);
    let at = columns.iter().position(|column| same(&column.name, name))?;
    let place = match columns.get(at + 1) {
        Some(next) => columns[at].place.start..next.place.start,
        None => columns.get(at.checked_sub(1)?)?.place.end..columns[at].place.end,
    };
    Some(replaced(sql, [(place, String::new())]))
}

fn have_same_columns(a: &str, b: &str) -> bool {
    let (a, b) = (layout::columns(a), layout::columns(b));
    a.len() == b.len() && a.iter().zip(&b).all(|(a, b)| same(&a.name, &b.name))
}
