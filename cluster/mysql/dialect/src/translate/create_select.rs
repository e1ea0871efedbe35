//! `CREATE TABLE … SELECT`, and the columns that a query's result has as a table.

use sqlparser::ast::{CreateTable, Query};
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::{ColumnDefinition, DefaultValue, Table};
use tidegate_mysql_schema::types::{MysqlError, Plan, Step, flags, wire};
use tidegate_sql::names;

use super::Translator;
use super::create::{check_names, create_steps};
use super::insert_ids::Insertion;
use super::sql::{Trait, compose};
use super::typed::{Origin, Output, Shape, Typed};
use crate::{parsing, titles};

impl Translator<'_> {
    pub(super) fn plan_create_select(
        &mut self,
        create: &CreateTable,
        query: &Query,
    ) -> Result<Plan, MysqlError> {
        self.refuses_zero = self.context.modes.strict && self.context.modes.division_errors;
        let tokens = parsing::tokens(self.shape)?;
        let start = (0..tokens.len()).find(|at| {
            ["SELECT", "WITH"]
                .iter()
                .any(|word| parsing::is(&tokens, *at, word))
        });
        let titles = titles::of(self.shape, &tokens[start.unwrap_or_default()..]);
        let (_, outputs) = self.query(query, true)?;
        let selected = self.columns_of_result(outputs, titles);
        let wanted = Vec::from_iter(selected.iter().map(|column| column.name.clone()));
        let mut table = Table::read_with(create, self.context.definitions.charset(), selected)?;
        check_names(&table)?;
        super::upgrade::set_forms(&mut table, self.context.definitions);
        table
            .columns
            .iter_mut()
            .try_for_each(ColumnDefinition::settle_default)?;
        self.check_generated(&table, None)?;
        self.context.definitions.name_indexes(&mut table);
        let columns = Vec::from_iter(wanted.iter().filter_map(|name| table.find(name).cloned()));
        self.store_into(&table);
        let (rows, ids) = self.selected(&table, &columns, query, false)?;
        let sql = compose(
            "INSERT INTO {} ({}) {}",
            &[
                &names::quote(&table.name),
                &rows.names.join(", "),
                &rows.source,
            ],
        );
        let fill = self.insert_steps(
            &table,
            Insertion {
                sql,
                ids,
                updates: false,
                skips: false,
            },
        );
        let mut steps = create_steps(&table)?;
        steps.extend(fill.into_iter().map(|step| Step {
            is_ddl: true,
            ..step
        }));
        Ok(Plan::Run(steps))
    }

    /// A column of a table keeps its type and default. Any other value gets the widest type of its kind.
    pub(super) fn columns_of_result(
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

    let may_have_more = typed.shape == Shape::Made
        && (typed.class == Class::Time || typed.sql.has(Trait::Fraction));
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
