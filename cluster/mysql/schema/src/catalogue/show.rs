//! SHOW and DESCRIBE, read word by word: the parser takes them and loses parts.

use std::collections::BTreeMap;

use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::patterns::matches_like;

use super::super::definition::{Table, session_zone};
use super::super::definitions::{Definitions, View};
use super::super::mark::{called, is_temporary};
use super::super::types::{
    Answers, Context, MysqlError, Parameter, Place, Plan, Step, unknown_database, unknown_table,
};
use super::{Listing, columns, description, keys, lists, log_tables, programs, tables};
use crate::program::{Kind, unknown};
use crate::quoting::with_ansi_quotes;
use crate::reader::Reader;

/// The first words of the statements that [`read`] takes.
pub const VERBS: [&str; 4] = ["SHOW", "DESCRIBE", "DESC", "EXPLAIN"];

/// The answer, before a condition has been applied.
pub enum Shown {
    /// Ready.
    Plan(Plan),
    /// To be read by a query, and filtered by the expression that these tokens are, if there are any.
    Where(Listing, Vec<Token>),
}

impl Reader {
    /// The answer, unless words are left over.
    fn ended(&self, shown: Shown) -> Result<Shown, MysqlError> {
        match self.is_at_end() {
            true => Ok(shown),
            false => Err(MysqlError::unsupported("this form of SHOW")),
        }
    }

    /// `t`, `db.t`, `t FROM db`
    fn table(&mut self, context: &Context<'_>) -> Result<String, MysqlError> {
        let (database, name) = self.qualified()?;
        if let Some(database) = database {
            check_database(&database, context)?;
        }
        self.database(context)?;
        Ok(name)
    }

    /// `FROM db`, or nothing.
    fn database(&mut self, context: &Context<'_>) -> Result<(), MysqlError> {
        if self.take_one(&["FROM", "IN"])
            && let Some(name) = self.text()
        {
            check_database(&name, context)?;
        }
        Ok(())
    }

    /// Takes `FROM information_schema`, if that follows.
    fn take_catalogue(&mut self) -> bool {
        let is_named = matches!(&self.parser.peek_nth_token_ref(1).token,
            Token::Word(word) if word.value.eq_ignore_ascii_case("information_schema"));
        is_named && self.take_one(&["FROM", "IN"]) && self.text().is_some()
    }

    /// The tables that a LIKE names, or all.
    fn named(&mut self, context: &Context<'_>) -> Definitions {
        match self.take("LIKE") {
            true => context
                .definitions
                .only_like(&self.text().unwrap_or_default()),
            false => context.definitions.clone(),
        }
    }

    /// LIKE and WHERE.
    fn filter(&mut self, listing: Listing, by: usize) -> Result<Shown, MysqlError> {
        if self.take("WHERE") && !self.is_at_end() {
            let condition = self.rest().into_iter().map(|it| it.token).collect();
            return Ok(Shown::Where(listing, condition));
        }
        let mut listing = listing;
        if self.take("LIKE") {
            let pattern = self.text().unwrap_or_default();
            listing.rows.retain(|row| {
                row[by]
                    .as_text()
                    .is_some_and(|text| matches_like(text, &pattern))
            });
        }
        Ok(match listing.has_sizes() {
            true => Shown::Where(listing, Vec::new()),
            false => Shown::Plan(plan(&listing)),
        })
    }
}

fn check_database(name: &str, context: &Context<'_>) -> Result<(), MysqlError> {
    if name.eq_ignore_ascii_case(context.database) {
        Ok(())
    } else {
        Err(unknown_database(name))
    }
}

fn plan(listing: &Listing) -> Plan {
    Plan::Rows {
        columns: listing.wire_columns(),
        rows: listing.rows.clone(),
    }
}

/// Reads a statement that begins with SHOW, DESCRIBE, DESC or EXPLAIN. `None` for what is none of these.
pub fn read(tokens: &[TokenWithSpan], context: &Context<'_>) -> Option<Result<Shown, MysqlError>> {
    let mut words = Reader::beginning(tokens, &VERBS, context.modes)?;
    if words.take("SHOW") {
        return Some(show(&mut words, context).and_then(|shown| words.ended(shown)));
    }
    if words.take_one(&["DESCRIBE", "DESC", "EXPLAIN"]) {
        let is_plan = matches!(
            words.peek().as_str(),
            "SELECT"
                | "UPDATE"
                | "DELETE"
                | "INSERT"
                | "REPLACE"
                | "ANALYZE"
                | "FORMAT"
                | "EXTENDED"
                | "WITH"
                | "TABLE"
        );
        if is_plan {
            return Some(Err(MysqlError::unsupported("this form of EXPLAIN")));
        }
        return Some(describe(&mut words, context).and_then(|shown| words.ended(shown)));
    }
    None
}

fn describe(words: &mut Reader, context: &Context<'_>) -> Result<Shown, MysqlError> {
    let name = words.table(context)?;
    let mut listing = columns::shown(table(&name, context)?, false, &session_zone(context));
    if let Some(column) = words.text() {
        listing.rows.retain(|row| {
            row[0]
                .as_text()
                .is_some_and(|text| matches_like(text, &column))
        });
    }
    Ok(Shown::Plan(plan(&listing)))
}

fn table<'c>(name: &str, context: &Context<'c>) -> Result<&'c Table, MysqlError> {
    let table = context.definitions.table_or_view(name);
    table
        .or_else(|| log_tables::of(context).iter().find(|it| it.name == name))
        .ok_or_else(|| unknown_table(context.database, name))
}

fn show(words: &mut Reader, context: &Context<'_>) -> Result<Shown, MysqlError> {
    words.take_one(&["GLOBAL", "SESSION", "LOCAL", "EXTENDED"]);
    let full = words.take("FULL");
    let word = words.peek();
    words.skip();
    match word.as_str() {
        "TABLES" if words.take_catalogue() => words.filter(tables::shown_of_catalogue(full), 0),
        "TABLES" => {
            words.database(context)?;
            let title = format!("Tables_in_{}", context.database);
            let named = words.named(context);
            words.filter(tables::shown(&title, full, named.tables_and_views()), 0)
        }
        "TABLE" if words.take("STATUS") => {
            words.database(context)?;
            let named = words.named(context);
            words.filter(tables::status(named.tables_and_views()), 0)
        }
        "COLUMNS" | "FIELDS" => {
            words.take_one(&["FROM", "IN"]);
            let name = words.table(context)?;
            words.filter(
                columns::shown(table(&name, context)?, full, &session_zone(context)),
                0,
            )
        }
        "INDEX" | "INDEXES" | "KEYS" => {
            words.take_one(&["FROM", "IN"]);
            let name = words.table(context)?;
            words.filter(keys::shown(table(&name, context)?), 2)
        }
        "TRIGGERS" => {
            words.database(context)?;
            words.filter(programs::shown_triggers(context), 2)
        }
        "PROCEDURE" if words.take("STATUS") => {
            words.filter(programs::status(Kind::Procedure, context), 1)
        }
        "FUNCTION" if words.take("STATUS") => {
            words.filter(programs::status(Kind::Function, context), 1)
        }
        "CREATE" => create(words, context),
        "DATABASES" | "SCHEMAS" => {
            let mut listing = Listing::new("Database");
            listing.rows = vec![
                vec!["information_schema".into()],
                vec![context.database.into()],
            ];
            words.filter(listing, 0)
        }
        "VARIABLES" | "STATUS" => words.filter(variables(word == "STATUS", context), 0),
        "BINARY" if words.take("LOG") => other("MASTER", words, context),
        "ENGINES" => words.filter(lists::engines(), 0),
        "STORAGE" if words.take("ENGINES") => words.filter(lists::engines(), 0),
        "CHARSET" => words.filter(lists::charsets(), 0),
        "CHARACTER" if words.take("SET") => words.filter(lists::charsets(), 0),
        "COLLATION" => words.filter(lists::collations(), 0),
        "GRANTS" => {
            // Any user: the answer is that for the session.
            if words.take("FOR") {
                words.rest();
            }
            let mut listing = Listing::new("Grants");
            listing.push(vec![
                format!(
                    "GRANT ALL PRIVILEGES ON `{}`.* TO CURRENT_USER",
                    context.database
                )
                .into(),
            ]);
            // Percona's tools look for this before they ask for the process list, which any session may do.
            listing.push(vec!["GRANT PROCESS ON *.* TO CURRENT_USER".into()]);
            Ok(Shown::Plan(plan(&listing)))
        }
        _ => other(&word, words, context),
    }
}

/// Lists the variables or the status values. A status that the server does not count has a neutral value.
fn variables(wants_status: bool, context: &Context<'_>) -> Listing {
    let mut all: BTreeMap<&str, &str> = BTreeMap::new();
    for (name, value) in context.variables {
        if name.starts_with(|c: char| c.is_ascii_uppercase()) == wants_status {
            all.insert(name, value);
        }
    }
    for (name, neutral) in description::entries("status").filter(|_| wants_status) {
        all.entry(name).or_insert(neutral);
    }
    let mut listing = Listing::new("Variable_name Value");
    for (name, value) in all {
        listing.push(vec![name.into(), value.into()]);
    }
    listing
}

/// Lists that are empty, with one or two words for a name.
fn other(word: &str, words: &mut Reader, context: &Context<'_>) -> Result<Shown, MysqlError> {
    let both = format!("{word} {}", words.peek());
    let listing = match (lists::empty(&both), lists::empty(word)) {
        (Some(listing), _) => {
            words.skip();
            listing
        }
        (None, Some(listing)) => listing,
        (None, None) => return Err(MysqlError::unsupported(&format!("SHOW {word}"))),
    };
    words.database(context)?;
    words.filter(listing, 0)
}

fn create(words: &mut Reader, context: &Context<'_>) -> Result<Shown, MysqlError> {
    if words.take_one(&["DATABASE", "SCHEMA"]) {
        let mut condition = "";
        if words.take("IF") {
            words.take("NOT");
            words.take("EXISTS");
            condition = "/*!32312 IF NOT EXISTS*/ ";
        }
        let name = words.text().unwrap_or_default();
        check_database(&name, context)?;
        let mut listing = Listing::new("Database _");
        listing.columns[1].0 = "Create Database".into();
        let default = context.definitions.charset();
        let collate = default
            .collation
            .as_ref()
            .map(|name| format!(" COLLATE {name}"));
        let text = format!(
            "CREATE DATABASE {condition}`{}` /*!40100 DEFAULT CHARACTER SET {}{} */",
            context.database,
            default.resolved().0,
            collate.unwrap_or_default()
        );
        listing.push(vec![context.database.into(), text.into()]);
        return Ok(Shown::Plan(plan(&listing)));
    }
    if let Some(kind) = Kind::of(&words.peek()) {
        words.skip();
        let name = words.table(context)?;
        let program = context.definitions.program(kind, &name);
        let program = program.ok_or_else(|| unknown(kind, context.database, &name))?;
        return Ok(Shown::Plan(plan(&programs::create(program))));
    }
    let wants_view = words.take("VIEW");
    if !wants_view && !words.take("TABLE") {
        return Err(MysqlError::unsupported("this SHOW CREATE"));
    }
    let name = words.table(context)?;
    let table = table(&name, context)?;
    if let Some(view) = context.definitions.view(&name).filter(|_| table.is_view) {
        return Ok(Shown::Plan(plan(&create_view(view, context.definitions))));
    }
    if wants_view {
        let message = format!("'{}.{name}' is not VIEW", context.database);
        return Err(MysqlError::of(errors::WRONG_OBJECT, message));
    }
    let mut listing = Listing::new("Table _");
    listing.columns[1].0 = "Create Table".into();
    let name = called(&table.name);
    let mut shown = Table {
        name: name.to_owned(),
        ..table.clone()
    };
    let zone = session_zone(context);
    for column in &mut shown.columns {
        column.default = column.default_in(&zone);
    }
    let mut text = shown.shown_to_client();
    if context.modes.ansi_quotes {
        text = with_ansi_quotes(&text);
    }
    if table.has_loose_rules() || table.constrains_spaces() {
        let attribute = crate::definition::LOOSE_ATTRIBUTE;
        text += &format!(" /*!80021 SECONDARY_ENGINE_ATTRIBUTE='{attribute}' */");
    }
    if is_temporary(&table.name) {
        text.insert_str("CREATE ".len(), "TEMPORARY ");
    }
    if table.auto_increment().is_none() {
        listing.push(vec![name.into(), text.into()]);
        return Ok(Shown::Plan(plan(&listing)));
    }
    // Only the engine knows the number that comes next.
    let engine = format!(" ENGINE={}", table.engine);
    let at = text
        .rfind(&engine)
        .map_or(text.len(), |at| at + engine.len());
    let sql = "SELECT ?1 AS \"Table\", ?2 || coalesce((SELECT ' AUTO_INCREMENT=' || (seq + 1) \
               FROM sqlite_sequence WHERE name = ?4 AND seq > 0), '') || ?3 AS \"Create Table\"";
    let values = [name, &text[..at], &text[at..], &table.name];
    Ok(Shown::Plan(Plan::Run(vec![Step {
        sql: sql.into(),
        parameters: values.map(|text| Parameter::Value(text.into())).into(),
        answers: Answers::Rows(listing.wire_columns()),
        ignores_errors: false,
        is_ddl: false,
        must_be_empty: false,
        place: Place::Inside,
        role: None,
        options: Default::default(),
    }])))
}

fn create_view(view: &View, definitions: &Definitions) -> Listing {
    let mut listing = Listing::new("View _ character_set_client collation_connection");
    listing.columns[1].0 = "Create View".into();
    let text = view.shown(definitions);
    let row: [&str; 4] = [&view.table.name, &text, "utf8mb4", "utf8mb4_general_ci"];
    listing.push(row.map(Into::into).into());
    listing
}
