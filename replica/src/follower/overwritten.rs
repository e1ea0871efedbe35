//! What a repair overwrites is kept in the quarantine first.
//!
//! It has a folder of its own there, because the files directly in the quarantine stand for writes that a failover has
//! lost, and raise an alert.

use std::fs::{File, OpenOptions};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use tidegate_engine::change::Touched;
use tidegate_engine::damage::{self, Damage, Kind};
use tidegate_engine::disk::{self, DATABASE_FILE};
use tidegate_engine::exits::Purpose;
use tidegate_engine::schema::table_shape;
use tidegate_engine::snapshot::inert;
use tidegate_engine::{Engine, Error, ReadView, Result, ValueRef, clock, names, reals};

use crate::proof::repair::KEPT_DIR;

/// Writes these rows down durably, as SQL. Blocks.
pub(super) fn keep_rows(engine: &Engine, rows: &Touched) -> Result<()> {
    let mut connection = engine.store().reader_for(Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
    let fill = |folder: &Path| {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let mut file = BufWriter::new(options.open(folder.join("rows.sql"))?);
        writeln!(
            file,
            "{}\n-- These rows were overwritten by a repair at position {}. DELETE stands for a row that was missing.",
            inert::HEAD,
            view.head()
        )?;
        for (table, keys) in rows {
            write_rows(&mut view, &mut file, table, keys)?;
        }
        file.flush()?;
        Ok(file.get_ref().sync_all()?)
    };
    keep(engine.store().dir(), fill)
}

/// Keeps the files of a closed database that is about to be replaced. Blocks.
pub(super) fn keep_files(dir: &Path, is_diverged: bool) -> Result<()> {
    // A rebuild quarantines an edited file, and deletes any other. But rows that differ may be the right ones.
    let is_left_to_rebuild = |it: Damage| !is_diverged || it.kind == Kind::Edited;
    if damage::recorded(dir).is_some_and(is_left_to_rebuild) || !dir.join(DATABASE_FILE).exists() {
        return Ok(());
    }
    keep(dir, |folder| {
        for name in [DATABASE_FILE, &format!("{DATABASE_FILE}-wal")] {
            let (from, to) = (dir.join(name), folder.join(name));
            let has_content = from.metadata().is_ok_and(|it| it.len() > 0);
            if has_content && std::fs::hard_link(&from, &to).is_err() {
                std::fs::copy(&from, &to)?;
                File::open(&to)?.sync_all()?;
            }
        }
        Ok(())
    })
}

fn keep(dir: &Path, fill: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
    let folder = dir.join(KEPT_DIR).join(clock::now_ms().to_string());
    disk::create_dir(&folder)?;
    fill(&folder).inspect_err(|_| drop(std::fs::remove_dir_all(&folder)))?;
    let mut parents = folder.ancestors().take_while(|it| it.starts_with(dir));
    parents.try_for_each(disk::sync_dir)?;
    tracing::warn!(folder = %folder.display(), "what the repair overwrites is kept");
    Ok(())
}

fn write_rows(
    view: &mut ReadView<'_>,
    file: &mut impl Write,
    table: &str,
    keys: &[i64],
) -> Result<()> {
    let gone = || Error::SnapshotRequired(format!("table {table} no longer exists"));
    let shape = table_shape(view, table)?.ok_or_else(gone)?;
    let (table, rowid) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
    let columns = match shape.integer_primary_key {
        Some(_) => shape.column_list(),
        None => format!("{rowid}, {}", shape.column_list()),
    };
    let sql = format!("SELECT {columns} FROM {table} WHERE {rowid} = ?");
    for key in keys {
        let mut line = format!("DELETE FROM {table} WHERE {rowid} = {key};");
        view.query(&sql, &[(*key).into()], |row| {
            let values = Vec::from_iter(row.values().map(literal)).join(", ");
            line = format!("INSERT OR REPLACE INTO {table}({columns}) VALUES ({values});");
            Ok(())
        })?;
        writeln!(file, "{}", inert::comment_out(&line))?;
    }
    Ok(())
}

fn literal(value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Null => "NULL".to_owned(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(number) => reals::exact_sql(number),
        ValueRef::Text(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) if !text.contains(char::is_control) => names::literal(text),
            _ => format!("CAST(X'{}' AS TEXT)", hex::encode(bytes)),
        },
        ValueRef::Blob(bytes) => format!("X'{}'", hex::encode(bytes)),
    }
}
