//! Tries every view and every statement of every stored program, once the dump is loaded (ADR 459).
//!
//! Each statement runs alone, as the body of a procedure of its own and over empty tables. So the node itself decides
//! what it refuses, and no branch or handler hides a statement.

use std::collections::{BTreeSet, HashMap};

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error};
use tidegate_mysql_schema::column_type::{quote_name, quote_text};
use tidegate_mysql_schema::definitions::Definitions;
use tidegate_mysql_schema::program::Kind;
use tidegate_shell::meter::Meter;

use super::bodies::{Bodies, Part, Routine};
use super::findings::Findings;
use super::node::{PrivateNode, refusal_on};
use super::outline::Outline;
use super::script::Statement;
use super::warnings::Warning;
use crate::Failure;

const TRIAL: &str = "PROCEDURE tidegate_trial";
/// A function may never return for the values of a trial.
const SECONDS_MAX: u8 = 3;

/// These errors follow from the text of a statement and from the schema. Others can follow from the values of a trial.
const REFUSALS: [u16; 17] = [
    1044, 1049, 1052, 1054, 1064, 1105, 1111, 1115, 1136, 1146, 1191, 1193, 1227, 1235, 1238, 1273,
    1305,
];
/// These errors refuse the value of a system variable. They count if the statement reads no variable.
const WRONG_VALUES: [u16; 2] = [1231, 1298];

/// For each database, the line on which each view or program ends. Its key is the kind and the name in lower case.
#[derive(Default)]
pub(super) struct Defined(HashMap<String, Ends>);

type Ends = HashMap<(String, String), usize>;

impl Defined {
    /// Notes a statement that has succeeded.
    pub async fn note(
        &mut self,
        node: &mut PrivateNode,
        statement: &Statement,
        outline: &Outline,
    ) -> Result<(), Error> {
        let kinds = ["VIEW", "TRIGGER", "PROCEDURE", "FUNCTION"];
        if let Some(kind) = kinds.into_iter().find(|kind| outline.creates(kind)) {
            let database = match &outline.database {
                Some(named) => named.clone(),
                None => node.database().await?,
            };
            let end = statement.line + breaks_in(statement.text.trim_ascii_end());
            let key = (kind.to_owned(), outline.name.to_lowercase());
            self.0.entry(database).or_default().insert(key, end);
        }
        Ok(())
    }

    /// A failure here leaves the verdict on the load as it is.
    pub async fn try_all(
        &self,
        node: &PrivateNode,
        is_of_mariadb: bool,
        meter: &mut Meter,
        findings: &mut Findings,
    ) {
        for (database, ends) in &self.0 {
            let mut trials = Trials {
                node,
                database,
                ends,
                is_of_mariadb,
                findings,
            };
            if let Err(failure) = Box::pin(trials.run(meter)).await {
                let object = format!("database {database}");
                findings.warn(Warning::untried(0, &object, "", &failure.message));
            }
        }
    }
}

/// The trials of one database.
struct Trials<'a> {
    node: &'a PrivateNode,
    database: &'a str,
    ends: &'a Ends,
    is_of_mariadb: bool,
    findings: &'a mut Findings,
}

impl Trials<'_> {
    async fn run(&mut self, meter: &mut Meter) -> Result<(), Failure> {
        let Some(definitions) = self.node.definitions(self.database).await? else {
            return Ok(());
        };
        self.empty_tables_and_try_views(&definitions)
            .await
            .map_err(Failure::failed)?;
        let bodies = Bodies::read(&definitions).map_err(|it| Failure::failed(it.message))?;
        for (done, routine) in bodies.all.iter().enumerate() {
            meter.show(&format!(
                "Checking program {} of {}",
                done + 1,
                bodies.all.len()
            ));
            let (end, object) = (self.end_of(routine), routine.title());
            for error in bodies.refused_calls(routine, self.database) {
                let line = routine.line_of(0, end);
                self.findings.warn(Warning::refused(
                    line,
                    &object,
                    "",
                    error.number,
                    error.message,
                ));
            }
            if self.is_of_mariadb {
                self.warn_of_null_timestamps(routine, &definitions);
            }
            if routine.program.kind == Kind::Procedure && bodies.changes_schema(routine) {
                self.findings
                    .needs_schema_role
                    .push(routine.program.name.clone());
            }
            if let Err(error) = self.try_routine(&bodies, routine).await {
                let line = routine.line_of(0, end);
                self.findings
                    .warn(Warning::untried(line, &object, "", &error.to_string()));
            }
        }
        self.findings.programs += bodies.all.len() as u64;
        Ok(())
    }

    /// MariaDB stores the current time for a NULL in a TIMESTAMP NOT NULL, where MySQL 8 fails.
    fn warn_of_null_timestamps(&mut self, routine: &Routine<'_>, definitions: &Definitions) {
        let (end, object) = (self.end_of(routine), routine.title());
        for part in &routine.parts {
            let (line, text) = (routine.line_of(part.trial.at, end), &part.trial.text);
            for (column, name) in routine.timestamps_of_parameters(part, definitions) {
                let message = format!(
                    "Column '{column}' cannot be null, whenever {name} is NULL. MariaDB stores the current time \
                     then: write IFNULL({name}, NOW())"
                );
                (self.findings).warn(Warning::refused(line, &object, text, 1048, message));
            }
        }
    }

    fn end_of(&self, routine: &Routine<'_>) -> usize {
        self.end(routine.program.kind.word(), &routine.program.name)
    }

    fn end(&self, kind: &str, name: &str) -> usize {
        let key = (kind.to_owned(), name.to_lowercase());
        self.ends.get(&key).copied().unwrap_or_default()
    }

    async fn empty_tables_and_try_views(&mut self, definitions: &Definitions) -> Result<(), Error> {
        let mut connection = self.node.connect_to(self.database).await?;
        connection.query_drop("SET foreign_key_checks = 0").await?;
        for table in definitions.tables() {
            let sql = format!("TRUNCATE {}", quote_name(&table.name));
            refusal_on(&mut connection, sql.as_bytes()).await?;
        }
        connection
            .query_drop(format!("SET max_statement_time = {SECONDS_MAX}"))
            .await?;
        for view in definitions.views() {
            let name = &view.table.name;
            let sql = format!("SELECT * FROM {} LIMIT 1", quote_name(name));
            let refusal = refusal_on(&mut connection, sql.as_bytes()).await?;
            // Error 1356 says that the view names something which does not exist.
            if let Some(error) = refusal.filter(|it| REFUSALS.contains(&it.code) || it.code == 1356)
            {
                let (line, object) = (self.end("VIEW", name), format!("view {name}"));
                self.findings.warn(Warning::refused(
                    line,
                    &object,
                    "",
                    error.code,
                    error.message,
                ));
            }
            self.findings.views += 1;
        }
        connection.disconnect().await
    }

    /// Each program has a session of its own, in which its statements run in the order of their text.
    async fn try_routine(
        &mut self,
        bodies: &Bodies<'_>,
        routine: &Routine<'_>,
    ) -> Result<(), Error> {
        let mut connection = self.node.connect_to(self.database).await?;
        let (end, object) = (self.end_of(routine), routine.title());
        let mut made = BTreeSet::new();
        for part in &routine.parts {
            let (line, text) = (routine.line_of(part.trial.at, end), &part.trial.text);
            if part.is_dynamic {
                let why = "its text is made when the program runs";
                self.findings
                    .warn(Warning::untried(line, &object, text, why));
                continue;
            }
            for (other, creation) in bodies.needed_by(routine, part, &mut made) {
                attempt(&mut connection, other, creation).await?;
            }
            if let Some(error) = attempt(&mut connection, routine, part).await?
                && (REFUSALS.contains(&error.code)
                    || (WRONG_VALUES.contains(&error.code) && !part.reads_variables))
            {
                self.findings.warn(Warning::refused(
                    line,
                    &object,
                    text,
                    error.code,
                    error.message,
                ));
            }
        }
        connection.disconnect().await
    }
}

/// Runs a statement, and returns its error.
async fn attempt(
    connection: &mut Conn,
    routine: &Routine<'_>,
    part: &Part,
) -> Result<Option<mysql_async::ServerError>, Error> {
    // Other statements may need what it would drop.
    if part.drops {
        return Ok(None);
    }
    let (program, trial) = (routine.program, &part.trial);
    let settings = format!(
        "SET sql_mode = {}, collation_connection = {}, max_statement_time = 0, foreign_key_checks = 0",
        quote_text(&program.sql_mode),
        quote_text(&program.collation),
    );
    connection.query_drop(settings).await?;
    if let Some((name, is_temporary)) = &part.creates {
        let kind = if *is_temporary {
            "TEMPORARY TABLE"
        } else {
            "TABLE"
        };
        connection
            .query_drop(format!("DROP {kind} IF EXISTS {}", quote_name(name)))
            .await?;
    }
    let body = format!("BEGIN {}{}\n; END", trial.declarations, trial.text);
    connection
        .query_drop(format!("CREATE OR REPLACE {TRIAL}() {body}"))
        .await?;
    connection
        .query_drop(format!("SET max_statement_time = {SECONDS_MAX}"))
        .await?;
    refusal_on(connection, b"CALL tidegate_trial()").await
}

fn breaks_in(text: &[u8]) -> usize {
    text.split(|byte| *byte == b'\n').count() - 1
}
