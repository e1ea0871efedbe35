//! Small tables of values inside of a statement: `information_schema`, and SHOW with a WHERE.

use sqlparser::ast::{Expr, ObjectName};
use tidegate_mysql_schema::catalogue::processes::ProcessList;
use tidegate_mysql_schema::catalogue::{Listing, schema};
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::{Answers, Context, MysqlError, Parameter, Plan, unknown_table};

use super::derivation::Derivation;
use super::scope::{Field, Scope, Source};
use super::sizes::may_ask_for_sizes;
use super::value_type::Type;
use super::views::current;
use super::{Input, Site, Translator, Within};

impl Translator<'_> {
    /// The SELECT that stands for a table of `information_schema`, with its columns.
    pub(super) fn information_schema(
        &mut self,
        name: &ObjectName,
    ) -> Result<Option<(String, Vec<Field>)>, MysqlError> {
        let [database, _] = name.0.as_slice() else {
            return Ok(None);
        };
        let database = database
            .as_ident()
            .map(|ident| ident.value.as_str())
            .unwrap_or_default();
        if !database.eq_ignore_ascii_case("information_schema") {
            return Ok(None);
        }
        let table = bare(name);
        let definitions = self.context.definitions;
        // A view may read this table itself.
        let has_types = table.eq_ignore_ascii_case("COLUMNS") && self.query.views == 0;
        let views = definitions.views().filter(|_| has_types);
        let context = Context {
            definitions: &definitions.with_views(views.filter_map(|it| current(it, self.context))),
            ..*self.context
        };
        let listing = schema::table(&table, &context);
        let listing = listing.ok_or_else(|| unknown_table("information_schema", &table))?;
        if table.eq_ignore_ascii_case("PROCESSLIST") {
            return Ok(Some(self.listed_as(&listing, ProcessList::PARAMETER)));
        }
        let (sql, fields) = self.listed(&listing);
        Ok(Some(
            match listing.has_sizes() && may_ask_for_sizes(self.query.shape) {
                true => (self.with_sizes(&listing, &sql), fields),
                false => (sql, fields),
            },
        ))
    }

    fn listed(&mut self, listing: &Listing) -> (String, Vec<Field>) {
        self.listed_as(listing, Parameter::Value(listing.json().into()))
    }

    fn listed_as(&mut self, listing: &Listing, rows: Parameter) -> (String, Vec<Field>) {
        let bound = self.bind(rows);
        let fields = listing.columns.iter().map(|(name, class)| {
            Field::new(
                name,
                Type {
                    derivation: Derivation::of_catalogue(),
                    ..Type::of(*class)
                },
            )
        });
        (listing.select(&bound.to_string()), fields.collect())
    }
}

/// A SHOW that needs the engine, for its WHERE or for sizes.
pub fn filtered(
    listing: &Listing,
    condition: Option<&Expr>,
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let mut translator = Translator::new(context, Input::NONE, Site::READ);
    let (mut sql, fields) = translator.listed(listing);
    if listing.has_sizes() {
        sql = translator.with_sizes(listing, &sql);
    }
    let sources = vec![Source {
        alias: "shown".into(),
        table: String::new(),
        fields,
    }];
    translator.scopes.push(Scope {
        sources,
        ..Scope::default()
    });
    if let Some(condition) = translator.filter(Within::Where, condition)? {
        sql = format!("SELECT * FROM ({sql}) AS \"shown\" WHERE {}", condition.sql);
    }
    let step = translator.step(sql, Answers::Rows(listing.wire_columns()));
    Ok(Plan::Run(vec![step]))
}
