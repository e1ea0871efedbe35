//! Small tables of values inside of a statement: `information_schema`, and SHOW with a WHERE.

use sqlparser::ast::{Expr, ObjectName};
use tidegate_mysql_schema::catalogue::processes::ProcessList;
use tidegate_mysql_schema::catalogue::{Listing, schema, tables};
use tidegate_mysql_schema::spelling::listed_name;
use tidegate_mysql_schema::types::{Answers, Context, MysqlError, Parameter, Plan, unknown_table};
use tidegate_sql::names;

use super::derivation::Derivation;
use super::lookups::Lookups;
use super::naming::operand;
use super::scope::{Field, Naming, Scope, Source};
use super::sizes::MEASURED;
use super::ties::column_name;
use super::value_type::Type;
use super::views::current;
use super::{Input, Site, Translator, Within};

impl Translator<'_> {
    /// The SELECT that stands for a table of `information_schema`, with its columns.
    pub(super) fn information_schema(
        &mut self,
        name: &ObjectName,
        alias: &str,
    ) -> Result<Option<(String, Vec<Field>)>, MysqlError> {
        let Some(table) = listed_name(name) else {
            return Ok(None);
        };
        let (sql, mut fields) = self.catalogue_table(&table, alias)?;
        let keeps_names = schema::is_view(&table) && self.scope().naming != Naming::Stored;
        fields.iter_mut().for_each(|it| it.keeps_name = keeps_names);
        Ok(Some((sql, fields)))
    }

    fn catalogue_table(
        &mut self,
        table: &str,
        alias: &str,
    ) -> Result<(String, Vec<Field>), MysqlError> {
        let all = self.context.definitions;
        let named = self
            .scope()
            .looked_up
            .iter()
            .find(|(known, _)| known == alias);
        let definitions = named.map_or_else(|| all.clone(), |(_, tables)| all.only(tables));
        // A view may read this table itself.
        let has_types = table.eq_ignore_ascii_case("COLUMNS") && self.query.views == 0;
        let views = definitions.views().filter(|_| has_types);
        let context = Context {
            definitions: &definitions.with_views(views.filter_map(|it| current(it, self.context))),
            ..*self.context
        };
        let listing = schema::table(table, &context);
        let mut listing = listing.ok_or_else(|| unknown_table("information_schema", table))?;
        if table.eq_ignore_ascii_case("PROCESSLIST") {
            return Ok(self.listed_as(&listing, ProcessList::PARAMETER));
        }
        let gathered = self.statement.lookups.and_then(|it| it.gathered.as_ref());
        let gathered = gathered.and_then(|it| it.get(&table.to_ascii_uppercase()));
        if let Some(rows) = gathered {
            listing.rows.clone_from(rows);
        }
        // Programs ask so whether the server has a view. Other queries want only the tables of their users.
        if table.eq_ignore_ascii_case("TABLES")
            && self.statement.lookups.is_some_and(Lookups::names_catalogue)
        {
            listing.rows.extend(tables::of_catalogue());
        }
        if gathered.is_some() {
            return Ok(self.listed(&listing));
        }
        let demand = self.scope().sizes.clone();
        if listing.has_sizes() && demand.is_none() {
            return Ok(self.listed_with_sizes(listing));
        }
        let (sql, mut fields) = self.listed(&listing);
        for field in fields
            .iter_mut()
            .filter(|it| MEASURED.contains(&it.name.as_str()))
        {
            field.demand.clone_from(&demand);
        }
        Ok((sql, fields))
    }

    /// Returns the declared name of the column that an item of a select list is, if results have that name. A view keeps
    /// the names with which it was created.
    pub(super) fn kept_name(&self, item: &Expr) -> Option<String> {
        let written = column_name(operand(item)).filter(|_| self.query.view.is_none())?;
        let mut fields = self.sources().iter().flat_map(|it| &it.fields);
        let is_it = |it: &&Field| it.keeps_name && names::same(&it.name, &written.value);
        fields.find(is_it).map(|it| it.name.clone())
    }

    pub(super) fn listed(&mut self, listing: &Listing) -> (String, Vec<Field>) {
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
    mut listing: Listing,
    condition: Option<&Expr>,
    context: &Context<'_>,
    Input { lookups, .. }: Input<'_>,
) -> Result<Plan, MysqlError> {
    let mut translator = Translator::new(
        context,
        Input {
            lookups,
            ..Input::NONE
        },
        Site::READ,
    );
    let columns = listing.wire_columns();
    let (mut sql, fields) = if listing.has_sizes() {
        if let Some(named) =
            condition.and_then(|it| translator.admitted(it, ["shown", "Name"], &Vec::new()))
        {
            let named = context.definitions.only(&named);
            listing
                .rows
                .retain(|row| row[0].as_text().is_some_and(|name| named.is_taken(name)));
        }
        translator.listed_with_sizes(listing)
    } else {
        translator.listed(&listing)
    };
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
    let step = translator.step(sql, Answers::Rows(columns));
    Ok(Plan::Run(vec![step]))
}
