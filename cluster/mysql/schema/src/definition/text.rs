//! A definition as text.

use std::fmt::Write;

use super::{ColumnDefinition, DefaultValue, Table, hex_literal};
use crate::column_type::{quote_name, quote_text};
use crate::keys::{Check, ForeignKey, Key};

impl Table {
    /// The text of `SHOW CREATE TABLE`. `next_id` is what the table will give next, where that is told.
    pub fn show(&self, next_id: Option<i64>) -> String {
        self.text(next_id, Key::show)
    }

    /// The same for a client, who sees the expressions of keys, and the checks that other clients wrote.
    pub fn shown_to_client(&self) -> String {
        let mut shown = self.with_sqlite_checks();
        shown.columns.retain(|column| !column.is_hidden());
        (shown.foreign_keys).sort_by_key(|key| key.name.to_lowercase());
        let part = |name: &str| {
            self.expression_of(name)
                .map_or_else(|| quote_name(name), |it| format!("({it})"))
        };
        shown.text(None, |key| key.show_with(part))
    }

    pub(super) fn text(&self, next_id: Option<i64>, key: impl Fn(&Key) -> String) -> String {
        let mut lines: Vec<String> = self.columns.iter().map(|c| self.show_column(c)).collect();
        lines.extend(self.keys.iter().map(key));
        lines.extend(self.foreign_keys.iter().map(ForeignKey::show));
        let mut checks: Vec<String> = self.checks().map(Check::show).collect();
        checks.sort();
        lines.append(&mut checks);
        let lines: Vec<String> = lines.iter().map(|line| format!("  {line}")).collect();
        let mut text = format!(
            "CREATE TABLE {} (\n{}\n) ENGINE={}",
            quote_name(&self.name),
            lines.join(",\n"),
            self.engine
        );
        if let Some(next) = next_id {
            let _ = write!(text, " AUTO_INCREMENT={next}");
        }
        let _ = write!(text, " DEFAULT CHARSET={}", self.charset);
        if !self.collation.is_empty() {
            let _ = write!(text, " COLLATE={}", self.collation);
        }
        if !self.comment.is_empty() {
            let _ = write!(text, " COMMENT={}", quote_text(&self.comment));
        }
        text
    }

    fn show_column(&self, column: &ColumnDefinition) -> String {
        let mut text = format!("{} {}", quote_name(&column.name), column.kind.text());
        if let Some(charset) = &column.charset {
            let _ = write!(text, " CHARACTER SET {charset}");
        }
        if let Some(collation) = &column.collation {
            let _ = write!(text, " COLLATE {collation}");
        }
        if let Some(generated) = &column.generated {
            let (expression, kind) = (&generated.expression, generated.kind());
            let _ = write!(text, " GENERATED ALWAYS AS ({expression}) {kind}");
        }
        if !column.nullable {
            text.push_str(" NOT NULL");
        } else if column.kind.word == "timestamp" && column.generated.is_none() {
            text.push_str(" NULL");
        }
        if let Some(srid) = column.kind.srid {
            let _ = write!(text, " /*!80003 SRID {srid} */");
        }
        let has_default = column.generated.is_none()
            && !matches!(column.kind.word, "text" | "blob" | "json")
            && !column.kind.word.ends_with("text")
            && !column.kind.word.ends_with("blob");
        match &column.default {
            Some(DefaultValue::Text(value)) => {
                // In quotes, MySQL would take the bytes of the digits for the bits.
                let _ = match value.parse::<u64>() {
                    Ok(bits) if column.kind.word == "bit" => {
                        write!(text, " DEFAULT b'{bits:b}'")
                    }
                    // MySQL accepts only an expression as the default of a TEXT, a BLOB or JSON.
                    _ if !has_default => write!(text, " DEFAULT ({})", quote_text(value)),
                    _ => write!(text, " DEFAULT {}", quote_text(value)),
                };
            }
            Some(DefaultValue::Bytes(bytes)) if !has_default => {
                let _ = write!(text, " DEFAULT ({})", hex_literal(bytes));
            }
            Some(DefaultValue::Bytes(bytes)) => {
                let _ = write!(text, " DEFAULT {}", hex_literal(bytes));
            }
            Some(DefaultValue::Computed(computed)) => {
                let _ = write!(text, " DEFAULT ({})", computed.expression);
            }
            Some(DefaultValue::Now) => {
                let _ = write!(text, " DEFAULT {}", column.now());
            }
            None if column.nullable && has_default => {
                text.push_str(" DEFAULT NULL");
            }
            _ => {}
        }
        if column.on_update_now {
            let _ = write!(text, " ON UPDATE {}", column.now());
        }
        if column.auto_increment {
            text.push_str(" AUTO_INCREMENT");
        }
        // MariaDB would skip the versioned comment in which MySQL prints this word.
        if column.is_invisible {
            text.push_str(" INVISIBLE");
        }
        if !column.comment.is_empty() {
            let _ = write!(text, " COMMENT {}", quote_text(&column.comment));
        }
        if column.checks_json {
            let _ = write!(text, " CHECK (json_valid({}))", quote_name(&column.name));
        }
        text
    }
}
