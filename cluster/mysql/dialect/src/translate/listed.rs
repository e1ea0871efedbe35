//! Small tables of values inside of a statement: `information_schema`, and SHOW with a WHERE.

use sqlparser::ast::{Expr, ObjectName};
use tidegate_mysql_schema::catalogue::processes::ProcessList;
use tidegate_mysql_schema::catalogue::{Listing, schema};
use tidegate_mysql_schema::column_type::kind_of;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::{Answers, Context, MysqlError, Parameter, Plan, unknown_table};

use super::Translator;
use super::scope::{Field, Scope, Source};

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
        let listing = schema::table(&table, self.context);
        let listing = listing.ok_or_else(|| unknown_table("information_schema", &table))?;
        if table.eq_ignore_ascii_case("PROCESSLIST") {
            return Ok(Some(self.listed_as(&listing, ProcessList::PARAMETER)));
        }
        Ok(Some(self.listed(&listing)))
    }

    fn listed(&mut self, listing: &Listing) -> (String, Vec<Field>) {
        self.listed_as(listing, Parameter::Value(listing.json().into()))
    }

    fn listed_as(&mut self, listing: &Listing, rows: Parameter) -> (String, Vec<Field>) {
        let bound = self.bind(rows);
        let fields = listing.columns.iter().map(|(name, class)| Field {
            name: name.clone(),
            class: *class,
            kind: kind_of(*class),
            binary: false,
            origin: None,
            merged: false,
            shared: false,
        });
        (listing.select(&bound), fields.collect())
    }
}

/// `SHOW … WHERE …`
pub fn filtered(
    listing: &Listing,
    condition: &Expr,
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let mut translator = Translator::new(context, Vec::new());
    let (sql, fields) = translator.listed(listing);
    let sources = vec![Source {
        alias: "shown".into(),
        table: String::new(),
        fields,
    }];
    translator.scopes.push(Scope {
        sources,
        ..Scope::default()
    });
    let condition = translator.in_clause("where clause", |this| this.condition(condition))?;
    let sql = format!("SELECT * FROM ({sql}) AS \"shown\" WHERE {}", condition.sql);
    let step = translator.step(sql, Answers::Rows(listing.wire_columns()));
    Ok(Plan::Run(vec![step]))
}
