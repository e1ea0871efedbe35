//! A mirror: a SQLite file that has only ever held the users' rows. All of this blocks.
//!
//! SQLite itself writes it, so its indexes are those that clients would compute. Each step is one transaction in its
//! write-ahead log, and leads to the state of one read view. All work is repeated in the mirror's [twin](crate::twins).

mod counters;
mod rows;
mod sqlite;

use std::collections::BTreeMap;
use std::fs::File;

use tidegate_engine::ddl::fold;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::mirror::{Contents, Generations, Table};
use tidegate_engine::{Error, ReadView, Result, Seq, disk};

use crate::columns::Columns;
use crate::node::{Job, check_space};
use crate::pages::{Files, State};
use crate::twins::BASE_FILES;
use rows::{Copying, Range, Rows};
use sqlite::{Sqlite, failed};

/// The page cache of each file while it is built, and afterwards.
const BUILDING_CACHE_BYTES: usize = 4 << 20;
const CACHE_BYTES: usize = 256 << 10;

/// It is replaced when its log has outgrown both this, 64 MiB, and the base.
const LOG_FRAMES_MIN: u32 = 16_384;

/// More changes than this are a long read, and far more are not worth a step.
const SHORT_STEP_MAX: u64 = 10_000;
const STEP_MAX: u64 = 2_000_000;

/// See the module's head.
pub(crate) struct Mirror {
    /// Closed while it is idle.
    sqlite: Option<[Sqlite; 2]>,
    /// The newest, which may not be acknowledged yet.
    pub state: State,
    pub position: Seq,
    contents: Contents,
    schema_version: i64,
    /// By folded name.
    tables: BTreeMap<String, Rows>,
}

impl Mirror {
    /// Its position lies behind the commit of its generation.
    pub fn build(
        Job {
            engine,
            settings,
            shows_searches,
            may_go_on,
        }: Job<'_>,
        generations: Generations,
    ) -> Result<Self> {
        disk::create_dir(&settings.dir)?;
        check_space(
            settings,
            2 * engine.stats().database_bytes.min(settings.bytes_max),
        )?;

        // An erasure recognises the mirrors of a database by this prefix.
        let id = meta::cluster_id(&mut *engine.store().kept_reader_for(Purpose::Local)?)?;
        let prefix = id.map(|id| format!("{id}-")).unwrap_or_default();
        let dir = tempfile::Builder::new()
            .prefix(&prefix)
            .rand_bytes(16)
            .tempdir_in(&settings.dir)?;
        for name in BASE_FILES {
            File::create(dir.path().join(name))?;
        }
        let both = Sqlite::open_both(dir.path(), settings, BUILDING_CACHE_BYTES)?;
        let [own, twin] = both.each_ref().map(|it| &it.connection);

        let mut reader = engine.store().reader_for(Purpose::Client)?;
        let mut view = ReadView::begin_long(&mut reader, engine.store().gate())?;
        let (position, schema_version, contents) = (
            view.head(),
            view.schema_version()?,
            Contents::read(&mut view, shows_searches)?,
        );
        let tables = add_tables(Copying::new(&mut view, own, may_go_on), &contents)?;
        add_tables(Copying::new(&mut view, twin, may_go_on), &contents)?;
        // A change of role waits for these, and an index cannot be interrupted.
        drop(view);
        drop((reader, engine));

        // With the cookie of its former file, an open client would keep that one's schema.
        let last = format!(
            "PRAGMA schema_version = {}; PRAGMA journal_mode = WAL",
            generations.current
        );
        for to in [own, twin] {
            add_others(to, &contents, may_go_on)?;
            to.execute_batch(&last).map_err(failed)?;
        }
        let columns = read_columns(own, &contents).map_err(failed)?;
        drop(both);
        let state = State {
            files: Files::new(dir, generations, columns, !contents.searches.is_empty())?,
            frames: 0,
        };
        Ok(Self {
            sqlite: None,
            state,
            position,
            contents,
            schema_version,
            tables,
        })
    }

    /// Takes it to the head, and if asked compares all its rows there. [`Error::SnapshotRequired`] says that it is due to be
    /// replaced.
    pub fn advance(
        mut self,
        Job {
            engine,
            settings,
            shows_searches,
            may_go_on,
        }: Job<'_>,
        compares: bool,
    ) -> Result<Self> {
        let (mut reader, gate) = (
            engine.store().kept_reader_for(Purpose::Client)?,
            engine.store().gate(),
        );
        let is_long =
            compares || engine.head().borrow().seq.get() > self.position.get() + SHORT_STEP_MAX;
        let mut view = if is_long {
            ReadView::begin_long(&mut reader, gate)
        } else {
            ReadView::begin(&mut reader, gate)
        }?;
        if let Some(why) = self.outdated(&mut view, shows_searches)? {
            return Err(Error::SnapshotRequired(why.to_owned()));
        }
        let touched = view.touched(self.position, view.head())?;
        let mut changed: BTreeMap<_, _> = touched
            .into_iter()
            .map(|(name, keys)| (name, rows::ranges(&keys)))
            .collect();
        changed.extend(
            view.redefined(self.position)?
                .into_iter()
                .map(|name| (name, vec![None])),
        );

        if compares {
            // Clients get the files, not the page cache.
            self.rest();
        }
        let open = || Sqlite::open_both(self.state.files.dir(), settings, CACHE_BYTES);
        let mut both = self.sqlite.take().map_or_else(open, Ok)?;
        for (sqlite, compares) in both.iter_mut().zip([compares, false]) {
            let transaction = sqlite.connection.transaction().map_err(failed)?;
            self.copy_changes(
                Copying::new(&mut view, &transaction, may_go_on),
                &changed,
                compares,
            )?;
            transaction.commit().map_err(failed)?;
        }
        self.state.follow_log()?;
        (self.position, self.sqlite) = (view.head(), Some(both));
        Ok(self)
    }

    fn copy_changes(
        &self,
        mut copying: Copying<'_, '_>,
        changed: &BTreeMap<String, Vec<Range>>,
        compares: bool,
    ) -> Result<()> {
        for (table, ranges) in changed
            .iter()
            .filter_map(|(name, ranges)| Some((self.tables.get(name)?, ranges)))
        {
            match copying.replace(table, ranges) {
                // A new mirror does without the expression or the index that objects.
                Err(Error::Diverging(why)) => return Err(Error::SnapshotRequired(why)),
                replaced => replaced?,
            }
        }
        counters::copy(&mut copying, &self.tables)?;
        if compares {
            self.tables
                .values()
                .try_for_each(|table| copying.compare(table))?;
        }
        Ok(())
    }

    /// Gives its memory and its open files back until the next step.
    pub fn rest(&mut self) {
        self.sqlite = None;
    }

    fn outdated(
        &mut self,
        view: &mut ReadView<'_>,
        shows_searches: bool,
    ) -> Result<Option<&'static str>> {
        let (version, behind) = (
            view.schema_version()?,
            view.head().get().checked_sub(self.position.get()),
        );
        Ok(
            if self.state.frames > self.state.files.base_pages.max(LOG_FRAMES_MIN) {
                Some("its write-ahead log is long")
            } else if behind.is_none_or(|it| it > STEP_MAX) || meta::floor(view)? > self.position {
                Some("it is too far behind")
            } else if std::mem::replace(&mut self.schema_version, version) != version
                && Contents::read(view, shows_searches)? != self.contents
            {
                Some("the schema has changed")
            } else {
                None
            },
        )
    }
}

/// Creates and fills the tables of an empty file. Returns them by folded name.
fn add_tables(mut copying: Copying<'_, '_>, contents: &Contents) -> Result<BTreeMap<String, Rows>> {
    copying
        .to
        .execute_batch("PRAGMA journal_mode = MEMORY")
        .map_err(failed)?;
    let tables = contents.schema.tables.iter();
    let tables = tables.map(|it| Ok((fold(&it.name), add_table(&mut copying, it)?)));
    let tables = tables.collect::<Result<_>>()?;
    counters::copy(&mut copying, &tables)?;
    Ok(tables)
}

/// Adds the indexes, the views and the FTS5 tables.
fn add_others(
    to: &rusqlite::Connection,
    contents: &Contents,
    may_go_on: &dyn Fn() -> Result<()>,
) -> Result<()> {
    for sql in &contents.schema.others {
        may_go_on()?;
        match to.execute(sql, []).map_err(failed) {
            Err(Error::Diverging(why)) => {
                tracing::debug!(why, "the mirror omits an index or a view")
            }
            made => drop(made?),
        }
    }
    // Running the statement would create shadow tables, which the mirror already has, and without row ids.
    to.pragma_update(None, "writable_schema", true)
        .map_err(failed)?;
    for (name, sql) in &contents.searches {
        to.execute(
            "INSERT INTO sqlite_schema VALUES ('table', ?1, ?1, 0, ?2)",
            [name, sql],
        )
        .map_err(failed)?;
    }
    to.pragma_update(None, "writable_schema", false)
        .map_err(failed)
}

/// With the generated ones.
fn read_columns(mirror: &rusqlite::Connection, contents: &Contents) -> rusqlite::Result<Columns> {
    let mut select = mirror.prepare("SELECT name FROM pragma_table_xinfo(?) ORDER BY cid")?;
    let mut columns = Columns::default();
    for table in &contents.schema.tables {
        let names = select.query_map([&table.name], |row| row.get(0))?;
        columns.add_table(&table.name, names.collect::<Result<_, _>>()?, |it| {
            contents.origin(&table.name, it)
        });
    }
    Ok(columns)
}

/// Creates and fills a table, with the first definition under which SQLite holds exactly its rows.
fn add_table(copying: &mut Copying<'_, '_>, table: &Table) -> Result<Rows> {
    let mut objection = String::new();
    for definition in &table.definitions {
        let (transaction, rows) = (
            copying.to.unchecked_transaction().map_err(failed)?,
            Rows::new(table, definition),
        );
        let created = transaction.execute(&definition.sql, []).map_err(failed);
        match created.and_then(|_| copying.replace(&rows, &[None])) {
            Ok(()) => return transaction.commit().map(|()| rows).map_err(failed),
            Err(Error::Diverging(why)) => objection = why,
            Err(error) => return Err(error),
        }
    }
    let message = format!(
        "an embedded replica cannot hold the table {}: {objection}. Change or drop that table",
        table.name
    );
    Err(Error::refused("sync", message))
}
