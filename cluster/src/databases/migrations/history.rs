//! The files that a database has recorded, in Tidegate's table and in those of other tools.

use std::collections::BTreeSet;

use tidegate_databases::bodies::MigrationRecord;
use tidegate_databases::migration_text::{Format, digits_of};
use tidegate_engine::names::quote;
use tidegate_engine::{Params, Value};
use tidegate_front::session::Session;

use super::file::File;
use super::{Order, Result, refused};

pub(super) const CREATE: &str = "CREATE TABLE IF NOT EXISTS tidegate_migrations (name TEXT PRIMARY KEY, \
    checksum TEXT NOT NULL, state TEXT NOT NULL, statements INTEGER NOT NULL, at TEXT NOT NULL)";

/// This follows the checksum of a file whose removal is accepted. The table must keep the columns that 0.4.0 writes.
pub(super) const REMOVED: &str = " removed";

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

#[derive(Default)]
pub(super) struct History {
    pub records: Vec<MigrationRecord>,
    /// These are times with names, which are empty before Drizzle 1.0.
    drizzle: Vec<(Option<i64>, String)>,
    drizzle_hashes: Vec<String>,
    /// golang-migrate records only its last version.
    golang: Option<i64>,
    dbmate: Vec<String>,
    prisma: Vec<String>,
    /// npm's `sqlite` records a number and a title, which are joined here with a hyphen.
    npm: Vec<String>,
    /// This table of a known migrator has rows, and Tidegate has no records.
    pub unreadable: Option<String>,
    pub has_tables: bool,
    /// Some table is neither a history that was read nor an empty one.
    pub has_schema: bool,
    /// The texts of the stored programs and triggers are read only if a file is unfinished.
    pub programs: String,
}

pub(super) async fn query(session: &mut Session, sql: &str) -> Result<Vec<Vec<Value>>> {
    let result = Box::pin(session.execute(sql, Params::default(), true)).await;
    drop(session.take_result_memory());
    Ok(result?.rows)
}

pub(super) fn text(value: &Value) -> String {
    value.as_text().unwrap_or_default().to_owned()
}

pub(super) async fn texts(session: &mut Session, sql: &str) -> Result<Vec<String>> {
    Ok(query(session, sql)
        .await?
        .iter()
        .flatten()
        .map(text)
        .collect())
}

fn is_named_like_history(table: &str) -> bool {
    let name = table.replace('_', "");
    let endings = [
        "migration",
        "migrationhistory",
        "migrationshistory",
        "migrationlog",
        "schemaversion",
        "dbversion",
        "evolution",
    ];
    endings
        .iter()
        .any(|it| name.trim_end_matches('s').ends_with(it))
}

/// Returns the name of a file in the form of [`History::npm`].
fn npm_name(file: &File) -> Option<String> {
    let title = String::from_iter(file.name.chars().skip(digits_of(&file.name).len() + 1));
    Some(format!("{}-{title}", file.number()?))
}

impl History {
    pub async fn read(session: &mut Session, files: &[File]) -> Result<Self> {
        let mut history = Self::default();
        let tables = "SELECT lower(name) FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite!_%' ESCAPE '!'";
        let tables = texts(session, tables).await?;
        if tables.iter().any(|it| it == "tidegate_migrations") {
            let sql = "SELECT name, checksum, state, statements, at FROM tidegate_migrations ORDER BY rowid";
            for row in query(session, sql).await? {
                history.records.push(MigrationRecord {
                    name: text(&row[0]),
                    checksum: text(&row[1]).replace(REMOVED, ""),
                    is_removed: text(&row[1]).ends_with(REMOVED),
                    state: text(&row[2]),
                    statements: row[3].as_integer().unwrap_or(0) as usize,
                    at: text(&row[4]),
                });
            }
        }
        for table in tables
            .iter()
            .filter(|it| *it != "tidegate_migrations" && !files.is_empty())
        {
            history.has_tables = true;
            if is_named_like_history(table) || UNREADABLE.contains(&table.as_str()) {
                history.read_other(session, table, files).await?;
            } else {
                history.has_schema = true;
            }
        }
        if history.has_tables && history.records.iter().any(|it| it.state != "applied") {
            let mut all = texts(
                session,
                "SELECT sql FROM sqlite_schema WHERE type = 'trigger'",
            )
            .await?;
            if tables.iter().any(|it| it == "mysql_schema") {
                all.extend(
                    texts(
                        session,
                        "SELECT * FROM mysql_schema WHERE name LIKE 'sqlite_program %'",
                    )
                    .await?,
                );
            }
            history.programs = all.join(";");
        }
        Ok(history)
    }

    async fn read_other(
        &mut self,
        session: &mut Session,
        table: &str,
        files: &[File],
    ) -> Result<()> {
        let name = quote(table);
        let columns = query(session, &format!("PRAGMA table_info({name})")).await?;
        let columns = Vec::from_iter(columns.iter().map(|it| text(&it[1]).to_lowercase()));
        match table {
            "__drizzle_migrations" => {
                let sql = "SELECT CAST(created_at AS INTEGER), * FROM __drizzle_migrations";
                for row in query(session, sql).await? {
                    let name = row.get(4).map(text).unwrap_or_default();
                    self.drizzle_hashes.extend(row.get(2).map(text));
                    self.drizzle.push((row[0].as_integer(), name));
                }
            }
            "schema_migrations" if columns.iter().any(|it| it == "dirty") => {
                let sql = "SELECT CAST(version AS INTEGER), dirty IN (0, '0', 'false') FROM schema_migrations";
                for row in query(session, sql).await? {
                    if row[1].as_integer() != Some(1) {
                        return Err(refused(
                            "schema_migrations is dirty: repair the failed migration, then run golang-migrate's `force`",
                        ));
                    }
                    self.golang = self.golang.max(row[0].as_integer());
                }
            }
            "schema_migrations" if files.iter().any(|it| it.dbmate_version().is_some()) => {
                self.dbmate = texts(
                    session,
                    "SELECT CAST(version AS TEXT) FROM schema_migrations",
                )
                .await?;
            }
            "_prisma_migrations" => {
                let sql =
                    "SELECT migration_name FROM _prisma_migrations WHERE finished_at IS NOT NULL";
                self.prisma = texts(session, sql).await?;
            }
            _ if columns == ["id", "name", "up", "down"] => {
                self.npm.extend(
                    texts(session, &format!("SELECT id || '-' || name FROM {name}")).await?,
                );
            }
            _ if !self.records.is_empty() => {}
            _ => {
                let rows = query(session, &format!("SELECT 1 FROM {name} LIMIT 1")).await?;
                self.has_schema |= !rows.is_empty();
                if !rows.is_empty() && (table == "schema_migrations" || UNREADABLE.contains(&table))
                {
                    self.unreadable = Some(table.to_owned());
                }
            }
        }
        Ok(())
    }

    /// Returns what other tools have recorded and the folder lacks. Once Tidegate has records, only the folder's tool counts.
    pub fn missing_of_tools(&self, order: &Order) -> Vec<&str> {
        let named = self
            .drizzle
            .iter()
            .map(|it| &it.1)
            .filter(|it| !it.is_empty());
        let mut missing = Vec::new();
        for (format, recorded) in [
            (Format::Dbmate, Vec::from_iter(&self.dbmate)),
            (Format::Prisma, Vec::from_iter(&self.prisma)),
            (Format::NpmSqlite, Vec::from_iter(&self.npm)),
            (Format::Drizzle, Vec::from_iter(named)),
        ] {
            if order.format == Some(format) || self.records.is_empty() {
                let present =
                    BTreeSet::from_iter(order.files.iter().filter_map(|file| match format {
                        Format::Dbmate => file.dbmate_version().map(str::to_owned),
                        Format::NpmSqlite => npm_name(file),
                        _ => Some(file.name.clone()),
                    }));
                missing.extend(
                    recorded
                        .into_iter()
                        .filter(|it| !present.contains(*it))
                        .map(String::as_str),
                );
            }
        }
        missing
    }

    pub fn record(&self, file: &File) -> Option<&MigrationRecord> {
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

    /// Fails if files count as applied only because they precede a version that no file has, as after a renumbering.
    pub fn check_golang_version(&self, files: &[File]) -> Result<()> {
        let Some(version) = self.golang else {
            return Ok(());
        };
        let is_assumed =
            |it: &&File| it.number().is_some_and(|it| it < version) && self.record(it).is_none();
        match files.iter().rfind(is_assumed) {
            Some(file) if files.iter().all(|it| it.number() != Some(version)) => {
                Err(refused(format!(
                    "schema_migrations has version {version}, which no file has, so `{}` may not have run: put that file \
                 back, or set `version` there to that of the last file whose changes the database has",
                    file.name
                )))
            }
            _ => Ok(()),
        }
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
            || npm_name(file).is_some_and(|it| self.npm.contains(&it))
            || self.prisma.contains(&file.name)
            || file
                .dbmate_version()
                .is_some_and(|version| self.dbmate.iter().any(|it| it == version))
    }
}
