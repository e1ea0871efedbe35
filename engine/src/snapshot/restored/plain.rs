//! A restored copy as a plain SQLite file, for any program.
//!
//! Our tables go, and triggers wake. What the engine folded is spelled as it was declared: SQLite finds a counter
//! of AUTOINCREMENT only under the name that its table has in the schema. The file needs no log beside it any more.
//! What our tables and the deletes of the replayed log have left in its pages is zeroed.

use std::path::Path;

use tidegate_sql::builtins::DEFINITIONS_TABLE;
use tidegate_sql::markers;
use turso_parser::ast::Expr;

use super::super::close_checked;
use super::Restoring;
use crate::adapter::Connection;
use crate::batch::finals;
use crate::ddl::parse_one;
use crate::disk;
use crate::error::{Error, Result};
use crate::known_names::Names;
use crate::migrate::corrections;
use crate::names;
use crate::schema::texts::{self, Texts};
use crate::schema::triggers;
use crate::sqlite_file::{Pages, Record, SCHEMA_ROOT, rewrite, schema_row, tree};
use crate::statement_gate::search::SearchTable;
use crate::statement_gate::{SchemaFacts, is_without_rowid, view_of_table};
use crate::stored_text::{layout, own_name, print};

/// Where the header says twice whether there is a write-ahead log, and how it says no.
const JOURNAL_AT: usize = 18;
const NO_LOG: u8 = 1;

impl Restoring {
    /// Puts it there as a file of its own. Nothing may be there yet.
    pub fn into_file(self, path: &Path) -> Result<()> {
        let Self {
            store,
            staging,
            progress,
            ..
        } = self;
        let mut connection = store.internal()?;
        corrections::export(&mut connection)?;
        let defaults = take_defaults(&mut connection)?;
        triggers::wake(&mut connection)?;
        let (names, texts) = (Names::read(&mut connection)?, Texts::read(&mut connection)?);
        let on_views = triggers_on_views(&mut connection, &names, &texts)?;
        make_plain(&mut connection, &names)?;
        close_checked(store, connection, &staging, &progress)?;
        spell(
            &staging.database_path(),
            &names,
            (&texts, &defaults),
            on_views,
        )?;
        Pages::open(&staging.database_path())?.scrub()?;
        let taken = |error| Error::Io(format!("{}: {error}", path.display()));
        std::fs::hard_link(staging.database_path(), path).map_err(taken)?;
        match path.parent() {
            Some(dir) if !dir.as_os_str().is_empty() => disk::sync_dir(dir),
            _ => disk::sync_dir(Path::new(".")),
        }
    }
}

/// The records of INSTEAD OF triggers as SQLite stores them. The stored ones go with their auxiliary tables.
fn triggers_on_views(
    connection: &mut Connection,
    names: &Names,
    declared: &Texts,
) -> Result<Vec<Vec<u8>>> {
    /// Five columns: NULL, but for the root page 0.
    const EMPTY_RECORD: [u8; 6] = [6, 0, 0, 0, 8, 0];
    let mut records = Vec::new();
    for object in texts::objects(connection, None)? {
        if let Some(view) =
            view_of_table(&object.table).filter(|_| !names::is_auxiliary(&object.name))
        {
            let sql = declared.shown(&object.kind, &object.name, &object.sql, names);
            let name = own_name(&sql).unwrap_or_default();
            let texts = [
                (0, "trigger"),
                (1, &name),
                (2, names.table(view)),
                (4, &sql),
            ];
            records.push(Record::parse(&EMPTY_RECORD)?.with_texts(&texts));
        }
    }
    Ok(records)
}

/// A default that a MySQL client has changed in place.
struct NewDefault {
    table: String,
    column: String,
    value: Expr,
}

/// Drops their markers, and writes the rows out: those that are older than the column lack its value, and would take
/// the new default for it. Triggers must be dormant.
fn take_defaults(connection: &mut Connection) -> Result<Vec<NewDefault>> {
    let mut defaults: Vec<NewDefault> = Vec::new();
    for index in texts::objects(connection, None)?
        .into_iter()
        .filter(|it| it.kind == "index")
    {
        let Some((column, value)) = markers::default(&parse_one(&index.sql)?) else {
            continue;
        };
        connection.execute(&format!("DROP INDEX {}", names::quote(&index.name)), &[])?;
        if defaults.iter().all(|known| known.table != index.table) {
            let (table, column) = (names::quote(&index.table), names::quote(&column));
            let fill = format!("UPDATE {table} SET {column} = {column}");
            connection.without_foreign_keys(|connection| connection.execute(&fill, &[]))?;
        }
        let table = index.table;
        defaults.push(NewDefault {
            table,
            column,
            value,
        });
    }
    Ok(defaults)
}

fn make_plain(connection: &mut Connection, names: &Names) -> Result<()> {
    let mut sequences = finals::read_sequences(connection)?;
    for sequence in &mut sequences {
        sequence.name = names.table(&sequence.name).to_owned();
    }
    sequences.sort_by(|a, b| a.name.cmp(&b.name));
    finals::write_sequences(connection, &sequences)?;
    let counter = [names::CAPTURE_TABLE.into()];
    connection.execute("DELETE FROM sqlite_sequence WHERE name = ?", &counter)?;
    // Vector indexes call functions that SQLite lacks, and libSQL would miss its shadow tables.
    for index in SchemaFacts::read(connection)?.vector_indexes() {
        connection.execute(&format!("DROP INDEX {}", names::quote(index)), &[])?;
    }
    let sql = "SELECT type, name FROM sqlite_schema WHERE type IN ('index', 'trigger')";
    for row in connection.query_all(sql, &[])? {
        let [kind, name] = [0, 1].map(|at| row[at].as_text().unwrap_or_default());
        if names::is_auxiliary(name) {
            connection.execute(&format!("DROP {kind} {}", names::quote(name)), &[])?;
        }
    }
    let sql = "SELECT name FROM sqlite_schema WHERE type = 'table'";
    for row in connection.query_all(sql, &[])? {
        let name = row[0].as_text().unwrap_or_default();
        if names::is_temporary(name) || (names::is_internal(name) && !name.starts_with("__turso_"))
        {
            connection.execute(&format!("DROP TABLE {}", names::quote(name)), &[])?;
        }
        if names::is_mysql_temporary(name) && connection.has_column(DEFINITIONS_TABLE, "name") {
            let forget = format!("DELETE FROM {DEFINITIONS_TABLE} WHERE name = ? COLLATE NOCASE");
            connection.execute(&forget, &[name.into()])?;
        }
    }
    Ok(())
}

/// Names and texts of objects as they were declared. Nobody may have the file open.
fn spell(
    path: &Path,
    names: &Names,
    (declared, defaults): (&Texts, &[NewDefault]),
    more: Vec<Vec<u8>>,
) -> Result<()> {
    let mut pages = Pages::open(path)?;
    rewrite::drop_sequence_tables(&mut pages)?;
    let mut spelled = Vec::new();
    for (rowid, record) in tree::rows(&pages, SCHEMA_ROOT)? {
        let row = schema_row(&record)?;
        let shown = |stored: &str| declared.shown(&row.kind, &row.name, stored, names);
        // No row holds the value of a generated column. With STORED, SQLite would read the next column as it.
        let sql = row.sql.as_deref().map(|stored| match row.kind.as_str() {
            // Its rows have ids. SQLite would misread them under its declared text.
            "table" if is_without_rowid(stored) => layout::as_virtual(&print::as_kept(stored)),
            "table" => layout::as_virtual(&shown(stored)),
            _ => shown(stored),
        });
        let mut own = defaults
            .iter()
            .filter(|it| row.kind == "table" && names::same(&it.table, &row.name));
        let sql = sql
            .map(|sql| {
                own.try_fold(sql, |sql, it| {
                    markers::with_default(&sql, &it.column, &it.value)
                })
            })
            .transpose()?;
        let name = match row.kind.as_str() {
            "index" => names.index(&row.name, &row.table),
            "trigger" => sql.as_deref().and_then(own_name).unwrap_or(row.name),
            _ => names.table(&row.name).to_owned(),
        };
        if let Some(declared) = sql.as_deref().and_then(SearchTable::declared) {
            pages.free(rewrite::root_of(&record)?)?;
            spelled.push((rowid, rewrite::table_record(&name, 0, &declared)));
            continue;
        }
        let mut texts = vec![(1, name.as_str()), (2, names.table(&row.table))];
        texts.extend(sql.as_deref().map(|sql| (4, sql)));
        spelled.push((rowid, Record::parse(&record)?.with_texts(&texts)));
    }
    let next = spelled.last().map_or(1, |(rowid, _)| rowid + 1);
    spelled.extend((next..).zip(more));
    rewrite::replace(&mut pages, SCHEMA_ROOT, &spelled)?;
    let mut first = pages.read(1)?;
    first[JOURNAL_AT..JOURNAL_AT + 2].fill(NO_LOG);
    pages.write(1, first);
    pages.commit()
}
