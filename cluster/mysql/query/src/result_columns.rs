//! The columns that a query's result has as a table or a view.

use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::{ColumnDefinition, DefaultValue};
use tidegate_mysql_schema::types::{flags, wire};

use super::Translator;
use super::sql::Trait;
use super::typed::{Origin, Output, Shape, Typed};

impl Translator<'_> {
    /// A column of a table keeps its type and default. Any other value gets the widest type of its kind.
    pub fn columns_of_result(&self, outputs: &[Output]) -> Vec<ColumnDefinition> {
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
                // The copy may lack the columns that the default reads.
                false
                    if column
                        .computed_default()
                        .is_some_and(|it| !it.inputs().is_empty()) =>
                {
                    None
                }
                false => column.default.clone(),
            },
            auto_increment: false,
            collation: (column.kind.class() == Class::Text)
                .then(|| table.collation_of(column).to_owned()),
            checks: Vec::new(),
            stored_binary: None,
            unconverted: None,
            generated: None,
            is_invisible: false,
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
        // A choice between a signed and an unsigned BIGINT.
        Class::Integer
            if typed.may_be_digits() && !typed.is_unsigned() && typed.kind.wire != wire::BIT =>
        {
            ("decimal", Some(20), Some(0))
        }
        Class::Integer if typed.kind.wire == wire::BIT => {
            ("bit", Some(typed.kind.length.clamp(1, 64).into()), None)
        }
        Class::Integer => ("bigint", None, None),
        Class::Decimal => {
            // The fraction of a constant yields to its whole digits.
            let whole = typed
                .magnitude
                .filter(|whole| typed.shape == Shape::Constant && *whole <= 65);
            let room = 65 - u64::from(whole.unwrap_or(0));
            ("decimal", Some(65), Some(digits.min(30).min(room)))
        }
        Class::Double => {
            let word = if typed.kind.wire == wire::FLOAT {
                "float"
            } else {
                "double"
            };
            let scale = (digits <= 30).then_some(digits);
            (word, scale.map(|_| 255), scale)
        }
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
