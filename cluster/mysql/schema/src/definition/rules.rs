//! Which constraints need more than SQLite has, and which of those are loose (ADR 310).

use sqlparser::ast::{CreateTable, CreateTableOptions, SqlOption};
use sqlparser::tokenizer::Token;
use tidegate_mysql_functions::exact::DOUBLE_DIGITS;
use tidegate_sql::constraints::Constraints;
use tidegate_sql::forms;

use super::{ColumnDefinition, Form, Table, same};
use crate::column_type::Class;
use crate::keys::{Check, Key, KeyKind, KeyOrigin};

/// The `SECONDARY_ENGINE_ATTRIBUTE` by which a dump asks for loose constraints, so that all of its rows load.
pub const LOOSE_ATTRIBUTE: &str = r#"{"constraints": "loose"}"#;

pub(super) fn asks_for_loose(create: &CreateTable) -> bool {
    let is_it = |it: &SqlOption| matches!(it, SqlOption::KeyValue { key, .. } if key.to_string() == "LOOSE");
    matches!(&create.table_options, CreateTableOptions::Plain(all) if all.iter().any(is_it))
}

impl ColumnDefinition {
    /// True when its values can be longer than this.
    pub fn exceeds(&self, length: u64) -> bool {
        let is_sized = matches!(self.kind.word, "char" | "varchar" | "binary" | "varbinary");
        matches!(self.kind.class(), Class::Text | Class::Bytes)
            && self.kind.members.is_empty()
            && (!is_sized || self.kind.size > Some(length))
    }
}

impl Table {
    /// For a unique key on a prefix, the length of each part. That of a whole value is 0.
    pub fn unique_prefixes(&self, key: &Key) -> Option<Vec<u64>> {
        let length = |(name, length): &(String, Option<u64>)| {
            let is_prefix = |length: &u64| self.find(name).is_some_and(|it| it.exceeds(*length));
            length.filter(is_prefix).unwrap_or(0)
        };
        let lengths = Vec::from_iter(key.parts.iter().map(length));
        let is_unique = matches!(key.kind, KeyKind::Primary | KeyKind::Unique);
        (is_unique && lengths.iter().any(|length| *length > 0)).then_some(lengths)
    }

    /// The same, unless the key is loose. The prefix of a text of version 1 would lose its collation.
    pub fn held_prefixes(&self, key: &Key) -> Option<Vec<u64>> {
        let lengths = self.unique_prefixes(key).filter(|_| !key.is_loose)?;
        let cut = key.parts.iter().zip(&lengths).filter(|it| *it.1 > 0);
        let mut cut = cut.filter_map(|(part, _)| self.find(&part.0));
        cut.all(|it| it.form != Form::Plain || self.is_binary(it))
            .then_some(lengths)
    }

    /// What a key with these prefixes compares, as its index has it.
    pub fn compared_parts(&self, key: &Key, lengths: Option<&[u64]>) -> String {
        let parts = key.parts.iter().enumerate().map(|(at, (name, _))| {
            let mark = self.find(name).and_then(|column| match self.trims(column) {
                true => Some(forms::TRIMMED.to_owned()),
                false => column.form.mark(),
            });
            forms::part_sql(name, lengths.map_or(0, |all| all[at]), mark.as_deref())
        });
        Vec::from_iter(parts).join(", ")
    }

    /// False for a CHECK that SQLite's own comparisons decide as MySQL does.
    pub fn needs_exact(&self, check: &Check) -> bool {
        let tokens = check.tokens();
        let orders = tokens.iter().any(|token| match token {
            Token::Word(word) => same("BETWEEN", &word.value),
            other => matches!(other, Token::Lt | Token::LtEq | Token::Gt | Token::GtEq),
        });
        let is_special = |column: &ColumnDefinition| match column.form {
            Form::Decimal => true,
            Form::Unsigned => matches!(column.kind.word, "bigint" | "bit"),
            _ => {
                !self.is_binary(column)
                    || orders && self.trims(column)
                    || self.encoding_of(column) != crate::introducer::Introducer::Utf8
            }
        };
        tokens.iter().any(|token| match token {
            Token::Plus | Token::Minus | Token::Mul | Token::Mod => true,
            Token::Ampersand | Token::Pipe | Token::Caret | Token::Tilde => true,
            Token::Number(digits, _) => digits.len() > DOUBLE_DIGITS,
            Token::Word(word) => {
                ["ABS", "CAST", "COLLATE"]
                    .iter()
                    .any(|it| same(it, &word.value))
                    || self.find(&word.value).is_some_and(is_special)
            }
            _ => false,
        })
    }

    /// True when a constraint needs a primary of this release.
    pub fn has_exact_rules(&self) -> bool {
        self.keys
            .iter()
            .any(|key| self.held_prefixes(key).is_some())
            || self.checks().any(|it| !it.is_loose && self.needs_exact(it))
            || self.columns.iter().any(|column| self.trims(column))
    }

    /// True when a constraint admits rows that MySQL rejects.
    pub fn has_loose_rules(&self) -> bool {
        self.keys.iter().any(|key| key.is_loose) || self.checks().any(|check| check.is_loose)
    }

    /// True when a constraint tells values apart by their trailing spaces, which that of a new table would not.
    pub fn constrains_spaces(&self) -> bool {
        let unique = self
            .keys
            .iter()
            .filter(|key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique));
        let linked = self.foreign_keys.iter().flat_map(|key| &key.columns);
        let keyed = unique
            .flat_map(|key| &key.parts)
            .map(|part| &part.0)
            .chain(linked);
        let mut loose = self
            .columns
            .iter()
            .filter(|it| it.counts_spaces && self.should_trim(it));
        loose.any(|it| {
            keyed.clone().any(|name| same(name, &it.name))
                || self.checks().any(|check| check.uses(&it.name))
        })
    }

    /// Makes its constraints those of earlier releases.
    pub fn loosen(&mut self) {
        self.set_loose(true);
    }

    /// Makes its constraints exact.
    pub fn tighten(&mut self) {
        self.set_loose(false);
    }

    fn set_loose(&mut self, is_loose: bool) {
        for at in 0..self.columns.len() {
            let column = &self.columns[at];
            if !column.is_of_other_client {
                self.columns[at].counts_spaces = is_loose && self.should_trim(column);
            }
        }
        self.keys.iter_mut().for_each(|key| key.is_loose = is_loose);
        let checks = self.columns.iter_mut().flat_map(|it| &mut it.checks);
        checks.for_each(|check| check.is_loose = is_loose);
    }

    /// Takes from the engine's text which checks are loose, and the constraints that other clients wrote.
    pub(crate) fn follow_constraints(&mut self, sql: &str) {
        let stored = Constraints::read(sql);
        let loose = self
            .checks()
            .filter(|it| !stored.exact.contains(&it.name) && self.needs_exact(it));
        let loose = Vec::from_iter(loose.map(|check| check.name.clone()));
        for check in self.columns.iter_mut().flat_map(|it| &mut it.checks) {
            check.is_loose = loose.contains(&check.name);
        }
        let mut checks = stored.checks;
        checks.retain(|(name, _)| self.checks().all(|own| own.name != *name));
        if let Some(first) = self.columns.first_mut() {
            first.sqlite_checks = checks;
        }
        let is_irregular = stored.is_irregular;
        for (name, columns) in stored.unique {
            let name = if name.is_empty() { &columns[0] } else { &name };
            let name = self.free_name(name, usize::MAX);
            let parts = columns.into_iter().map(|column| (column, None));
            self.keys.push(Key {
                origin: KeyOrigin::Constraint { is_irregular },
                ..Key::new(name, KeyKind::Unique, parts.collect())
            });
        }
    }
}
