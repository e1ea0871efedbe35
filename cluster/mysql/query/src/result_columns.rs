//! The columns that a query's result has as a table or a view.

use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::{ColumnDefinition, DefaultValue};
use tidegate_mysql_schema::titles;
use tidegate_mysql_schema::types::{flags, wire};

use super::Translator;
use super::sql::Trait;
use super::typed::{Origin, Output, Shape, Typed};

impl Translator<'_> {
    /// A column of a table keeps its type and default. Any other value gets the widest type of its kind.
    pub fn columns_of_result(
        &self,
        mut outputs: Vec<Output>,
        titles: Vec<String>,
    ) -> Vec<ColumnDefinition> {
        for (at, title) in titles::placed(titles, outputs.len()) {
            outputs[at].0 = title;
        }
        let column = |(name, typed): &Output| {
            let made = self
                .copy_of_column(name, typed)
                .unwrap_or_else(|| ColumnDefinition {
                    collation: (typed.class == Class::Text).then(|| match typed.is_binary() {
                        true => "utf8mb4_bin".into(),
                        false => "utf8mb4_0900_ai_ci".into(),
                    }),
                    ..ColumnDefinition::new(name, widest_type(typed))
                });
            ColumnDefinition {
                nullable: made.nullable || typed.kind.flags & flags::NOT_NULL == 0,
                ..made
            }
        };
        outputs.iter().map(column).collect()
    }

    fn copy_of_column(&self, name: &str, typed: &Typed) -> Option<ColumnDefinition> {
        let Origin { table, column, .. } = typed
            .origin
            .as_ref()
            .filter(|_| typed.shape == Shape::Column)?;
        let table = self.context.definitions.table_or_view(table)?;
        let column = table.find(column)?;
        Some(ColumnDefinition {
            name: name.to_owned(),
            default: match column.auto_increment {
                true => Some(DefaultValue::Text("0".into())),
                false => column.default.clone(),
            },
            auto_increment: false,
            collation: (column.kind.class() == Class::Text)
                .then(|| table.collation_of(column).to_owned()),
            checks: Vec::new(),
            stored_binary: None,
            unconverted: None,
            generated: None,
            ..column.clone()
        })
    }
}

fn widest_type(typed: &Typed) -> ColumnType {
    let digits = u64::from(typed.kind.decimals);

    let may_have_more = typed.shape == Shape::Made && typed.sql.has(Trait::Fraction);
    let fraction = match may_have_more {
        true => Some(6),
        false => (1..=6).contains(&digits).then_some(digits),
    };
    let (word, size, scale) = match typed.class {
        Class::Integer => ("bigint", None, None),
        Class::Decimal => ("decimal", Some(65), Some(digits.min(30))),
        Class::Double if typed.kind.wire == wire::FLOAT => ("float", None, None),
        Class::Double => ("double", None, None),
        Class::Text => ("longtext", None, None),
        Class::Bytes => ("longblob", None, None),
        Class::Json => ("json", None, None),
        Class::Date => ("date", None, None),
        Class::Time => ("time", fraction, None),
        Class::Moment => ("datetime", fraction, None),
        Class::Null => ("binary", Some(0), None),
    };
    ColumnType {
        size,
        scale,
        unsigned: typed.class == Class::Integer && typed.may_be_digits() && typed.is_unsigned(),
        ..ColumnType::new(word)
    }
}
