//! The files that a database has recorded, in Tidegate's table and in those of other tools.

use serde::Serialize;
use tidegate_engine::{Params, Value};
use tidegate_front::session::Session;

use super::file::File;
use super::{Result, refused};

pub(super) const CREATE: &str = "CREATE TABLE IF NOT EXISTS tidegate_migrations (name TEXT PRIMARY KEY, \
    checksum TEXT NOT NULL, state TEXT NOT NULL, statements INTEGER NOT NULL, at TEXT NOT NULL)";

/// Other migrators keep histories in these tables, which Tidegate cannot match with files.
const UNREADABLE: [&str; 8] = [
    "flyway_schema_history",
    "goose_db_version",
    "gorp_migrations",
    "databasechangelog",
    "_sqlx_migrations",
    "__diesel_schema_migrations",
    "atlas_schema_revisions",
    "d1_migrations",
];

#[derive(Serialize)]
pub(super) struct Record {
    name: String,
    /// It covers the file once that is applied, and until then the statements that have run.
    pub checksum: String,
    pub state: String,
    pub statements: usize,
    at: String,
}

#[derive(Default)]
pub(super) struct History {
    pub records: Vec<Record>,
    /// These are times with names, which are empty before Drizzle 1.0.
    drizzle: Vec<(Option<i64>, String)>,
    drizzle_hashes: Vec<String>,
    /// golang-migrate records only its last version.
    golang: Option<i64>,
    dbmate: Vec<String>,
    prisma: Vec<String>,
}

pub(super) async fn query(session: &mut Session, sql: &str) -> Result<Vec<Vec<Value>>> {
    let result = Box::pin(session.execute(sql, Params::default(), true)).await;
    drop(session.take_result_memory());
    Ok(result?.rows)
}

fn text(value: &Value) -> String {
    value.as_text().unwrap_or_default().to_owned()
}

async fn texts(session: &mut Session, sql: &str) -> Result<Vec<String>> {
    Ok(query(session, sql)
        .await?
        .iter()
        .flatten()
        .map(text)
        .collect())
}

impl History {
    pub async fn read(session: &mut Session, files: &[File]) -> Result<Self> {
        let mut history = Self::default();
        let has_dbmate = files.iter().any(|it| it.dbmate_version().is_some());
        let tables =
            "SELECT lower(name), sql LIKE '%dirty%' FROM sqlite_schema WHERE type = 'table'";
        let mut unreadable = None;
        for found in query(session, tables).await? {
            let (table, has_dirty) = (text(&found[0]), found[1].as_integer() == Some(1));
            match table.as_str() {
                "tidegate_migrations" => {
                    let sql = "SELECT name, checksum, state, statements, at FROM tidegate_migrations ORDER BY rowid";
                    for row in query(session, sql).await? {
                        history.records.push(Record {
                            name: text(&row[0]),
                            checksum: text(&row[1]),
                            state: text(&row[2]),
                            statements: row[3].as_integer().unwrap_or(0) as usize,
                            at: text(&row[4]),
                        });
                    }
                }
                "__drizzle_migrations" => {
                    let sql = "SELECT CAST(created_at AS INTEGER), * FROM __drizzle_migrations";
                    for row in query(session, sql).await? {
                        let name = row.get(4).map(text).unwrap_or_default();
                        history.drizzle_hashes.extend(row.get(2).map(text));
                        history.drizzle.push((row[0].as_integer(), name));
                    }
                }
                "schema_migrations" if has_dirty && !files.is_empty() => {
                    let sql = "SELECT CAST(version AS INTEGER), dirty IN (0, '0', 'false') FROM schema_migrations";
                    for row in query(session, sql).await? {
                        if row[1].as_integer() != Some(1) {
                            return Err(refused(
                                "schema_migrations is dirty: repair the failed migration, then run golang-migrate's `force`",
                            ));
                        }
                        history.golang = history.golang.max(row[0].as_integer());
                    }
                }
                "schema_migrations" if has_dbmate => {
                    history.dbmate = texts(
                        session,
                        "SELECT CAST(version AS TEXT) FROM schema_migrations",
                    )
                    .await?;
                }
                "_prisma_migrations" => {
                    let sql = "SELECT migration_name FROM _prisma_migrations WHERE finished_at IS NOT NULL";
                    history.prisma = texts(session, sql).await?;
                }
                name if name == "schema_migrations" || UNREADABLE.contains(&name) => {
                    let sql = format!("SELECT 1 FROM {name} LIMIT 1");
                    let rows = query(session, &sql).await?;
                    unreadable = unreadable.or(rows.first().map(|_| name.to_owned()));
                }
                _ => {}
            }
        }
        if let Some(table) = unreadable
            && history.records.is_empty()
            && !files.is_empty()
        {
            return Err(refused(format!(
                "`{table}` holds another tool's history, so files could run twice: run that tool with \
                 `tidegate db each`, or remove the applied files from the folder and rename the table"
            )));
        }
        Ok(history)
    }

    pub fn record(&self, file: &File) -> Option<&Record> {
        self.records.iter().find(|it| it.name == file.name)
    }

    /// Tells whether a file is applied. A file that has changed or was interrupted is an error.
    pub fn has(&self, file: &File) -> Result<bool> {
        let Some(record) = self.record(file) else {
            return Ok(self.is_applied_by_tool(file) || self.is_applied_by_time(file)?);
        };
        match record.state.as_str() {
            "applied" if record.checksum == file.checksum() => Ok(true),
            "applied" => Err(refused(
                "the file has changed since it was applied: restore it, and put the change in a new file",
            )),
            "paused" | "ran" => Ok(false),
            _ => Err(refused(format!(
                "statement {} is still running, or was interrupted. Once it has ended, set the file's `state` in \
                 tidegate_migrations to 'ran' if it took effect, or else to 'paused'",
                record.statements.saturating_add(1)
            ))),
        }
    }

    /// Fails if an applied file has come back under another name, and would so run twice.
    pub fn check_not_renamed(&self, file: &File, files: &[File]) -> Result<()> {
        let checksum = file.checksum();
        for record in &self.records {
            if record.state == "applied"
                && record.checksum == checksum
                && files.iter().all(|it| it.name != record.name)
            {
                return Err(refused(format!(
                    "the file was applied as `{}`: give it that name again",
                    record.name
                )));
            }
        }
        Ok(())
    }

    /// Drizzle before 1.0 passes over a file that is older than its last record, even if it never ran.
    fn is_applied_by_time(&self, file: &File) -> Result<bool> {
        let Some(time) = file.drizzle_time else {
            return Ok(false);
        };
        let unnamed = self.drizzle.iter().filter(|it| it.1.is_empty());
        let Some(next) = unnamed.filter_map(|it| it.0).filter(|it| *it >= time).min() else {
            return Ok(false);
        };
        // The name of a folder has only whole seconds.
        if next == time
            || next - next % 1000 == time
            || file
                .drizzle_hashes()
                .iter()
                .any(|it| self.drizzle_hashes.contains(it))
        {
            return Ok(true);
        }
        Err(refused(format!(
            "__drizzle_migrations has later files, but not this one: to run it, give it the latest time (`when` in \
             the journal); if it has run, add a row with created_at = {time}"
        )))
    }

    fn is_applied_by_tool(&self, file: &File) -> bool {
        self.drizzle.iter().any(|it| it.1 == file.name)
            || file.number().is_some_and(|it| Some(it) <= self.golang)
            || self.prisma.contains(&file.name)
            || file
                .dbmate_version()
                .is_some_and(|version| self.dbmate.iter().any(|it| it == version))
    }
}
