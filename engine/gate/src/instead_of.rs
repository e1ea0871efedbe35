//! INSTEAD OF triggers (ADR 229).
//!
//! The engine has no triggers on views. So a view has an auxiliary table for each event that it has triggers for, with
//! the old and new values as columns. A write to the view becomes an INSERT into that table, and each trigger is stored
//! as a BEFORE INSERT trigger of it. The oldest trigger, which fires last, skips the row, so the table stays empty.

mod invalid;
mod tables;

use turso_parser::ast::*;

use super::refusals;
use super::schema_facts::{Event, SchemaFacts, key};
use super::types::ColumnType;
use super::walk::{self, Visitor};
use super::workarounds::columns_of_view;
use super::workarounds::parsed::{expr_of, select_of};
use crate::error::{Error, Result};
use crate::names::{self, AUXILIARY};
use crate::stored_text::unquoted;

const EVENTS: [(Event, &str); 3] = [
    (Event::Insert, "view_insert_"),
    (Event::Update, "view_update_"),
    (Event::Delete, "view_delete_"),
];
/// The column that lists the columns which an UPDATE sets.
const SET: &str = "set";

/// The view that an auxiliary table belongs to.
pub fn view_of_table(table: &str) -> Option<&str> {
    served(table).map(|(_, view)| view)
}

/// True for a stored trigger that is on a view, or writes to one.
pub fn is_lowered(statement: &Stmt) -> bool {
    let Stmt::CreateTrigger {
        tbl_name, commands, ..
    } = statement
    else {
        return false;
    };
    let is_ours = |table: &Name| served(table.as_str()).is_some();
    is_ours(&tbl_name.name)
        || commands
            .iter()
            .any(|c| matches!(c, TriggerCmd::Insert { tbl_name, .. } if is_ours(tbl_name)))
}

fn served(table: &str) -> Option<(Event, &str)> {
    let rest = table.strip_prefix(AUXILIARY)?;
    EVENTS
        .into_iter()
        .find_map(|(event, word)| Some((event, rest.strip_prefix(word)?)))
}

fn table_for(view: &str, event: Event) -> String {
    let word = EVENTS
        .into_iter()
        .find(|(known, _)| *known == event)
        .map_or("", |(_, word)| word);
    format!("{AUXILIARY}{word}{}", key(view))
}

/// The column that holds a value of the row OLD or NEW.
fn column_for(row: &str, column: &str) -> String {
    key(&format!("{row} {column}"))
}

fn rows_of(event: Event) -> &'static [&'static str] {
    match event {
        Event::Insert => &["new"],
        Event::Update => &["old", "new"],
        Event::Delete => &["old"],
    }
}

/// How a column stands in the value of [`SET`].
fn listed(column: &str) -> String {
    format!(",{},", names::quote(&key(column)))
}

fn name(text: &str) -> Name {
    Name::exact(text.to_owned())
}

/// A view that is written to.
struct View<'n> {
    name: &'n str,
    columns: Vec<(String, ColumnType)>,
}

/// The INSERT that stands for a write.
struct Lowered {
    table: String,
    columns: Vec<Name>,
    select: Select,
}

impl<'n> View<'n> {
    fn named(name: &'n str, facts: &SchemaFacts) -> Result<Self> {
        let unknown = || Error::sql(format!("view {name} reads a table that does not exist"));
        Ok(Self {
            name,
            columns: columns_of_view(name, facts).ok_or_else(unknown)?,
        })
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|(name, _)| name.as_str())
    }

    fn check_column(&self, column: &Name) -> Result<()> {
        match self
            .names()
            .any(|known| names::same(known, column.as_str()))
        {
            true => Ok(()),
            false => Err(Error::sql(format!(
                "view {} has no column named {}",
                self.name,
                column.as_str()
            ))),
        }
    }

    /// The auxiliary columns for those that an INSERT names.
    fn inserted(&self, named: &[Name], has_upsert: bool) -> Result<Vec<Name>> {
        if has_upsert {
            return Err(Error::sql("cannot UPSERT a view"));
        }
        named
            .iter()
            .try_for_each(|column| self.check_column(column))?;
        let new = |column: &str| name(&column_for("new", column));
        Ok(match named.is_empty() {
            true => self.names().map(new).collect(),
            false => named.iter().map(|column| new(column.as_str())).collect(),
        })
    }

    /// An UPDATE, or a DELETE where nothing is set.
    fn changed(
        &self,
        alias: Option<&Name>,
        sets: &[Set],
        from: Option<&FromClause>,
        filter: Option<&Expr>,
    ) -> Result<Lowered> {
        let row = names::quote(alias.map_or(self.name, Name::as_str));
        let old = |column: &str| format!("{row}.{}", names::quote(column));
        let mut values: Vec<(String, String)> = self
            .names()
            .map(|c| (column_for("old", c), old(c)))
            .collect();
        let mut list = String::new();
        for (column, value) in self.assignments(sets)? {
            list += &listed(column);
            let column = column_for("new", column);
            invalid::check_value(value, alias.map_or(self.name, Name::as_str))?;
            match values.iter_mut().find(|(earlier, _)| *earlier == column) {
                // The last assignment counts, and the others must be valid.
                Some((_, earlier)) => *earlier = format!("iif(0, {earlier}, {value})"),
                None => values.push((column, value.to_string())),
            }
        }
        if !sets.is_empty() {
            let kept = self
                .names()
                .filter(|column| !list.contains(&listed(column)));
            values.extend(kept.map(|column| (column_for("new", column), old(column))));
            values.push((SET.to_owned(), names::literal(&list)));
        }
        let (columns, values): (Vec<String>, Vec<String>) = values.into_iter().unzip();
        let others = from.map(|from| format!("{from}, ")).unwrap_or_default();
        let filter = filter
            .map(|filter| format!(" WHERE {filter}"))
            .unwrap_or_default();
        let (values, view) = (values.join(", "), names::quote(self.name));
        let event = if sets.is_empty() {
            Event::Delete
        } else {
            Event::Update
        };
        Ok(Lowered {
            table: table_for(self.name, event),
            columns: columns.iter().map(|column| name(column)).collect(),
            select: select_of(&format!(
                "SELECT {values} FROM {others}{view} AS {row}{filter}"
            ))?,
        })
    }

    fn assignments<'s>(&self, sets: &'s [Set]) -> Result<Vec<(&'s str, &'s Expr)>> {
        let mut pairs = Vec::new();
        for set in sets {
            let values = match (&*set.expr, set.col_names.len()) {
                (_, 1) => std::slice::from_ref(&set.expr),
                (Expr::Parenthesized(values), count) if values.len() == count => values,
                _ => return Err(self.unsupported("several columns from one value")),
            };
            set.col_names
                .iter()
                .try_for_each(|column| self.check_column(column))?;
            pairs.extend(
                set.col_names
                    .iter()
                    .map(Name::as_str)
                    .zip(values.iter().map(AsRef::as_ref)),
            );
        }
        Ok(pairs)
    }

    fn unsupported(&self, what: &str) -> Error {
        refusals::INSTEAD_OF_TRIGGER.refuse(&format!("{}: {what}", self.name))
    }
}

/// Turns a write to a view into an INSERT that fires its triggers. Says whether it was one.
pub(super) fn lower_write(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let (target, event, with, returning, sets) = match &*statement {
        Stmt::Insert {
            tbl_name,
            with,
            returning,
            ..
        } => (tbl_name, Event::Insert, with, returning, &[][..]),
        Stmt::Update(u) => (
            &u.tbl_name,
            Event::Update,
            &u.with,
            &u.returning,
            &u.sets[..],
        ),
        Stmt::Delete {
            tbl_name,
            with,
            returning,
            ..
        } => (tbl_name, Event::Delete, with, returning, &[][..]),
        _ => return Ok(false),
    };
    let view = target.name.as_str();
    if !facts.is_view(view) {
        return Ok(false);
    }
    let table = table_for(view, event);
    let is_set = |column: &String| {
        sets.iter()
            .flat_map(|set| &set.col_names)
            .any(|c| names::same(c.as_str(), column))
    };
    let triggers: Vec<&[String]> = facts.declared_triggers_of(&table).collect();
    // A replica knows the auxiliary table, but its triggers are dormant.
    if triggers.is_empty() && facts.table(&table).is_none() {
        return Ok(false);
    }
    let skips = |update_of: &&[String]| !update_of.is_empty() && !update_of.iter().any(is_set);
    if !triggers.is_empty() && triggers.iter().all(skips) {
        return Err(Error::sql(format!(
            "cannot modify {view} because it is a view"
        )));
    }
    let view = View::named(view, facts)?;
    invalid::check_index(statement)?;
    if !returning.is_empty() {
        return Err(view.unsupported("RETURNING"));
    }
    if with
        .iter()
        .flat_map(|with| &with.ctes)
        .any(|t| names::same(t.tbl_name.as_str(), view.name))
    {
        return Err(view.unsupported("a WITH table of its name"));
    }
    let alias = target.alias.as_ref();
    let selected = |lowered: Lowered| (lowered.columns, InsertBody::Select(lowered.select, None));
    let (or_conflict, (columns, body)) = match &*statement {
        Stmt::Insert {
            or_conflict,
            body: InsertBody::DefaultValues,
            ..
        } => (*or_conflict, (Vec::new(), InsertBody::DefaultValues)),
        Stmt::Insert {
            or_conflict,
            columns,
            body,
            ..
        } => {
            let has_upsert = matches!(body, InsertBody::Select(_, Some(_)));
            (
                *or_conflict,
                (view.inserted(columns, has_upsert)?, body.clone()),
            )
        }
        Stmt::Update(u) => (
            u.or_conflict,
            selected(view.changed(alias, sets, u.from.as_ref(), u.where_clause.as_deref())?),
        ),
        Stmt::Delete { where_clause, .. } => (
            None,
            selected(view.changed(alias, sets, None, where_clause.as_deref())?),
        ),
        _ => return Ok(false),
    };
    *statement = Stmt::Insert {
        with: with.clone(),
        or_conflict,
        tbl_name: QualifiedName::single(name(&table)),
        columns,
        body,
        returning: Vec::new(),
    };
    Ok(true)
}

/// Gives a trigger that is on a view, or writes to one, the form in which it is stored. Says whether it was one.
pub(super) fn lower_trigger(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let Stmt::CreateTrigger {
        time,
        event,
        tbl_name,
        when_clause,
        commands,
        ..
    } = statement
    else {
        return Ok(false);
    };
    let mut changed = false;
    for command in commands.iter_mut() {
        changed |= lower_command(command, facts)?;
    }
    if *time != Some(TriggerTime::InsteadOf) {
        return Ok(changed);
    }
    let view = tbl_name.name.as_str().to_owned();
    if !facts.is_view(&view) {
        return Err(Error::sql(format!("no such table: main.{view}")));
    }
    let mut rows = Rows {
        view: View::named(&view, facts)?,
        event: Event::of(event),
    };
    walk::optional(when_clause, &mut rows)?;
    commands
        .iter_mut()
        .try_for_each(|command| walk::command(command, &mut rows))?;
    if let TriggerEvent::UpdateOf(columns) = event {
        let is_set = |c: &Name| {
            format!(
                "instr(NEW.{}, {})",
                names::quote(SET),
                names::literal(&listed(c.as_str()))
            )
        };
        let any = columns.iter().map(is_set).collect::<Vec<_>>().join(" OR ");
        let declared = when_clause
            .as_ref()
            .map_or("1".to_owned(), ToString::to_string);
        *when_clause = Some(Box::new(expr_of(&format!("({any}) AND ({declared})"))?));
    }
    *tbl_name = QualifiedName::single(name(&table_for(&view, rows.event)));
    (*time, *event) = (Some(TriggerTime::Before), TriggerEvent::Insert);
    Ok(true)
}

fn lower_command(command: &mut TriggerCmd, facts: &SchemaFacts) -> Result<bool> {
    let view = match &*command {
        TriggerCmd::Insert { tbl_name, .. }
        | TriggerCmd::Update { tbl_name, .. }
        | TriggerCmd::Delete { tbl_name, .. }
            if facts.is_view(tbl_name.as_str()) =>
        {
            View::named(tbl_name.as_str(), facts)?
        }
        _ => return Ok(false),
    };
    let (or_conflict, lowered) = match &*command {
        TriggerCmd::Insert {
            or_conflict,
            col_names,
            select,
            upsert,
            ..
        } => {
            let lowered = Lowered {
                table: table_for(view.name, Event::Insert),
                columns: view.inserted(col_names, upsert.is_some())?,
                select: select.clone(),
            };
            (*or_conflict, lowered)
        }
        TriggerCmd::Update {
            or_conflict,
            sets,
            from,
            where_clause,
            ..
        } => (
            *or_conflict,
            view.changed(None, sets, from.as_ref(), where_clause.as_deref())?,
        ),
        TriggerCmd::Delete { where_clause, .. } => (
            None,
            view.changed(None, &[], None, where_clause.as_deref())?,
        ),
        TriggerCmd::Select(_) => return Ok(false),
    };
    *command = TriggerCmd::Insert {
        or_conflict,
        tbl_name: name(&lowered.table),
        col_names: lowered.columns,
        select: lowered.select,
        upsert: None,
        returning: Vec::new(),
    };
    Ok(true)
}

/// Replaces the columns of OLD and NEW with those of the auxiliary table.
struct Rows<'n> {
    view: View<'n>,
    event: Event,
}

impl Visitor for Rows<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if let Expr::Qualified(row, column) = expr
            && rows_of(self.event).contains(&key(row.as_str()).as_str())
        {
            self.view.check_column(column)?;
            *column = name(&column_for(row.as_str(), column.as_str()));
            *row = name("NEW");
        }
        Ok(())
    }
}

/// The columns behind UPDATE OF, read from the WHEN clause of a stored trigger.
pub(super) fn update_of(table: &str, when: Option<&Expr>) -> Vec<String> {
    struct Listed(Vec<String>);
    impl Visitor for Listed {
        fn expr(&mut self, expr: &mut Expr) -> Result<()> {
            if let Expr::FunctionCall { args, .. } = expr
                && let [list, column] = args.as_slice()
                && let (Expr::Qualified(_, list), Expr::Literal(Literal::String(column))) =
                    (&**list, &**column)
                && list.as_str() == SET
            {
                self.0.push(unquoted(unquoted(column).trim_matches(',')));
            }
            Ok(())
        }
    }
    let mut listed = Listed(Vec::new());
    if let Some(when) = when.filter(|_| served(table).is_some()) {
        walk::expr(&mut when.clone(), &mut listed).expect("searching refuses nothing");
    }
    listed.0
}
