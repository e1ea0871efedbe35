//! The trial behind ADR 476: can each open transaction run on a private copy of the database?
//!
//! A copy is a second database of the bare engine. Its storage reads the pages of a snapshot of the real one, and its
//! writes stay in its cache. Sixteen copies run statements of TPC-C by turns, each for a warehouse of its own, and the real
//! connection then repeats their writes and locking reads and commits. The same transactions also run one after another on
//! one connection. Nothing is synced, checkpoints are not timed, and no copy ever needs a newer snapshot, so this is the best case for copies.

use std::collections::HashMap;
use std::num::NonZero;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use turso_core::io::FileSyncType;
use turso_core::{
    Buffer, Completion, ConnectOpts, Connection, Database, DatabaseStorage, IOContext, LimboError,
    MemoryIO, OpenOptions, PlatformIO, SqliteDialect, Statement, Value,
};

const COPIES: i64 = 16;
const ROUNDS: usize = 300;
const CUSTOMERS: i64 = 300;
const ITEMS: i64 = 10_000;
const PAGE_BYTES: usize = 4096;
const CAPTURE: &str = "PRAGMA capture_data_changes_conn('id')";
const CHECKPOINT: &str = "PRAGMA wal_checkpoint(TRUNCATE)";

const SCHEMA: &str = "
    CREATE TABLE warehouse (w INT PRIMARY KEY, ytd INT, address TEXT);
    CREATE TABLE district (w INT, d INT, ytd INT, next INT, address TEXT, PRIMARY KEY (w, d));
    CREATE TABLE customer (w INT, d INT, c INT, last INT, balance INT, data TEXT, PRIMARY KEY (w, d, c));
    CREATE INDEX by_name ON customer (w, d, last);
    CREATE TABLE history (w INT, d INT, c INT, amount INT, data TEXT);
    CREATE TABLE new_order (w INT, d INT, o INT, PRIMARY KEY (w, d, o));
    CREATE TABLE orders (w INT, d INT, o INT, c INT, carrier INT, PRIMARY KEY (w, d, o));
    CREATE INDEX by_customer ON orders (w, d, c, o);
    CREATE TABLE line (w INT, d INT, o INT, n INT, i INT, delivered INT, info TEXT, PRIMARY KEY (w, d, o, n));
    CREATE TABLE item (i INTEGER PRIMARY KEY, price INT, data TEXT);
    CREATE TABLE stock (w INT, i INT, quantity INT, data TEXT, PRIMARY KEY (w, i));";

/// A statement with its parameters.
struct Step {
    sql: &'static str,
    values: Vec<i64>,
    /// COMMIT repeats it, because it writes or locks.
    is_replayed: bool,
}

/// A connection with its prepared statements.
struct Session {
    connection: Arc<Connection>,
    prepared: HashMap<&'static str, Statement>,
}

/// The pages that a connection to the real database sees in its open transaction.
struct Snapshot(Arc<Connection>);

/// Generates the transactions of all warehouses.
struct Load {
    seed: u64,
    /// The oldest undelivered order and the next new one, by warehouse and district.
    orders: HashMap<(i64, i64), (i64, i64)>,
}

impl Session {
    fn of(database: &Arc<Database>) -> Result<Self> {
        let (connection, prepared) = (database.connect(ConnectOpts::new())?, HashMap::new());
        Ok(Self {
            connection,
            prepared,
        })
    }

    fn run(&mut self, sql: &'static str, values: &[i64]) -> Result<Vec<Vec<Value>>> {
        if !self.prepared.contains_key(sql) {
            self.prepared.insert(sql, self.connection.prepare(sql)?);
        }
        let statement = self.prepared.get_mut(sql).context("prepared above")?;
        for (at, value) in values.iter().enumerate() {
            let place = NonZero::<usize>::MIN.saturating_add(at);
            statement.bind_at(place, Value::from_i64(*value))?;
        }
        let rows = statement.run_collect_rows()?;
        statement.reset()?;
        Ok(rows)
    }

    fn take_snapshot(&mut self) -> Result<()> {
        self.run("BEGIN", &[])?;
        self.run("SELECT 1 FROM item LIMIT 1", &[]).map(drop)
    }

    fn commit<'s>(&mut self, steps: impl Iterator<Item = &'s Step>) -> Result<()> {
        self.run("BEGIN IMMEDIATE", &[])?;
        for step in steps {
            self.run(step.sql, &step.values)?;
        }
        self.run("COMMIT", &[]).map(drop)
    }
}

impl Snapshot {
    fn read(&self, number: usize, done: Completion) -> turso_core::Result<Completion> {
        let mut page = [0; PAGE_BYTES];
        let exists = (self.0).try_wal_watermark_read_page(number as u32, &mut page, None)?;
        let wanted = done.as_read().buf().as_mut_slice();
        let length = if exists { wanted.len() } else { 0 };
        wanted[..length].copy_from_slice(&page[..length]);
        done.complete(length as i32);
        Ok(done)
    }
}

impl DatabaseStorage for Snapshot {
    fn read_header(&self, done: Completion) -> turso_core::Result<Completion> {
        self.read(1, done)
    }

    fn read_page(
        &self,
        number: usize,
        _: &IOContext,
        done: Completion,
    ) -> turso_core::Result<Completion> {
        self.read(number, done)
    }

    fn write_page(
        &self,
        _: usize,
        _: Arc<Buffer>,
        _: &IOContext,
        _: Completion,
    ) -> turso_core::Result<Completion> {
        Err(LimboError::ReadOnly)
    }

    fn write_pages(
        &self,
        _: usize,
        _: usize,
        _: Vec<Arc<Buffer>>,
        _: &IOContext,
        _: Completion,
    ) -> turso_core::Result<Completion> {
        Err(LimboError::ReadOnly)
    }

    fn sync(&self, _: Completion, _: FileSyncType) -> turso_core::Result<Completion> {
        Err(LimboError::ReadOnly)
    }

    fn size(&self) -> turso_core::Result<u64> {
        let mut page = [0; PAGE_BYTES];
        self.0.try_wal_watermark_read_page(1, &mut page, None)?;
        let pages = u32::from_be_bytes([page[28], page[29], page[30], page[31]]);
        Ok(u64::from(pages) * PAGE_BYTES as u64)
    }

    fn truncate(&self, _: usize, _: Completion) -> turso_core::Result<Completion> {
        Err(LimboError::ReadOnly)
    }
}

impl Load {
    /// Draws a number from 1 to `most`.
    fn draw(&mut self, most: i64) -> i64 {
        self.seed = (self.seed.wrapping_mul(6_364_136_223_846_793_005)).wrapping_add(1);
        (self.seed >> 33).cast_signed() % most + 1
    }

    /// Returns one of the five transactions, with the shares of TPC-C.
    #[rustfmt::skip]
    fn transaction(&mut self, w: i64) -> Vec<Step> {
        let (kind, d, c) = (self.draw(100), self.draw(10), self.draw(CUSTOMERS));
        let items = Vec::from_iter((0..4 + self.draw(11)).map(|_| self.draw(ITEMS)));
        let mut steps = Vec::new();
        let mut add = |is_replayed, sql, values: &[i64]| steps.push(Step { sql, values: values.to_vec(), is_replayed });
        let o = self.orders.entry((w, d)).or_insert((1, 1)).1;
        match kind {
            ..=45 => {
                self.orders.entry((w, d)).and_modify(|it| it.1 += 1);
                add(false, "SELECT c.last, w.ytd FROM customer c JOIN warehouse w ON w.w = c.w WHERE c.w = ? AND d = ? AND c = ?", &[w, d, c]);
                add(true, "SELECT next FROM district WHERE w = ? AND d = ?", &[w, d]);
                add(true, "UPDATE district SET next = next + 1 WHERE w = ? AND d = ?", &[w, d]);
                add(true, "INSERT INTO orders VALUES (?, ?, ?, ?, NULL)", &[w, d, o, c]);
                add(true, "INSERT INTO new_order VALUES (?, ?, ?)", &[w, d, o]);
                for (n, i) in (1..).zip(items) {
                    add(false, "SELECT price, data FROM item WHERE i = ?", &[i]);
                    add(true, "SELECT quantity, data FROM stock WHERE w = ? AND i = ?", &[w, i]);
                    add(true, "UPDATE stock SET quantity = (quantity + 7) % 100 WHERE w = ? AND i = ?", &[w, i]);
                    add(true, "INSERT INTO line VALUES (?, ?, ?, ?, ?, NULL, hex(zeroblob(12)))", &[w, d, o, n, i]);
                }
            }
            46..=88 => {
                add(true, "UPDATE warehouse SET ytd = ytd + 5 WHERE w = ?", &[w]);
                add(false, "SELECT address FROM warehouse WHERE w = ?", &[w]);
                add(true, "UPDATE district SET ytd = ytd + 5 WHERE w = ? AND d = ?", &[w, d]);
                add(false, "SELECT address FROM district WHERE w = ? AND d = ?", &[w, d]);
                add(false, "SELECT c FROM customer INDEXED BY by_name WHERE w = ? AND d = ? AND last = ?", &[w, d, c / 3]);
                add(true, "SELECT * FROM customer WHERE w = ? AND d = ? AND c = ?", &[w, d, c]);
                add(true, "UPDATE customer SET balance = balance - 5 WHERE w = ? AND d = ? AND c = ?", &[w, d, c]);
                add(true, "INSERT INTO history VALUES (?, ?, ?, 5, hex(zeroblob(12)))", &[w, d, c]);
            }
            89..=92 => {
                add(false, "SELECT * FROM customer WHERE w = ? AND d = ? AND c = ?", &[w, d, c]);
                add(false, "SELECT o FROM orders INDEXED BY by_customer WHERE w = ? AND d = ? AND c = ? ORDER BY o DESC LIMIT 1", &[w, d, c]);
                add(false, "SELECT * FROM line WHERE w = ? AND d = ? AND o = ?", &[w, d, o - 1]);
            }
            93..=96 => for d in 1..=10 {
                let (oldest, next) = self.orders.entry((w, d)).or_insert((1, 1));
                let o = *oldest;
                *oldest += i64::from(o < *next);
                add(true, "SELECT o FROM new_order WHERE w = ? AND d = ? ORDER BY o LIMIT 1", &[w, d]);
                add(true, "DELETE FROM new_order WHERE w = ? AND d = ? AND o = ?", &[w, d, o]);
                add(true, "UPDATE orders SET carrier = 1 WHERE w = ? AND d = ? AND o = ?", &[w, d, o]);
                add(true, "UPDATE line SET delivered = 1 WHERE w = ? AND d = ? AND o = ?", &[w, d, o]);
                add(false, "SELECT sum(i) FROM line WHERE w = ? AND d = ? AND o = ?", &[w, d, o]);
                add(true, "UPDATE customer SET balance = balance + 5 WHERE w = ? AND d = ? AND c = ?", &[w, d, c]);
            },
            _ => {
                add(false, "SELECT next FROM district WHERE w = ? AND d = ?", &[w, d]);
                add(false, "SELECT count(DISTINCT s.i) FROM line l CROSS JOIN stock s WHERE l.w = ?1 AND d = ?2 AND o >= ?3 AND s.w = ?1 AND s.i = l.i AND quantity < 15", &[w, d, o - 20]);
            }
        }
        steps
    }
}

fn options() -> OpenOptions {
    OpenOptions::new(Arc::new(SqliteDialect))
}

/// Creates a database, and returns it with the connection that writes.
fn populate(path: &Path) -> Result<(Arc<Database>, Session)> {
    let path = path.to_str().context("the path is not UTF-8")?;
    let database = Database::open(Arc::new(PlatformIO::new()?), path, options())?;
    let writer = Session::of(&database)?;
    // As in a node, a commit never checkpoints.
    writer.connection.wal_auto_actions_disable();
    let numbers = |name: &str, last: i64| format!("generate_series(1, {last}) {name}");
    let (w, d) = (numbers("w", COPIES), numbers("d", 10));
    let (c, i) = (numbers("c", CUSTOMERS), numbers("i", ITEMS));
    writer.connection.execute(format!(
        "PRAGMA synchronous = OFF; {SCHEMA}
         INSERT INTO warehouse SELECT w.value, 0, hex(zeroblob(40)) FROM {w};
         INSERT INTO district SELECT w.value, d.value, 0, 1, hex(zeroblob(40)) FROM {w}, {d};
         INSERT INTO customer SELECT w.value, d.value, c.value, c.value / 3, 0, hex(zeroblob(280)) FROM {w}, {d}, {c};
         INSERT INTO item SELECT i.value, 5, hex(zeroblob(35)) FROM {i};
         INSERT INTO stock SELECT w.value, i.value, 50, hex(zeroblob(145)) FROM {w}, {i};
         {CAPTURE}; {CHECKPOINT}"
    ))?;
    Ok((database, writer))
}

/// Opens a copy, and returns it with the connection whose snapshot it reads.
fn open_copy(real: &Arc<Database>, number: i64) -> Result<(Session, Session)> {
    let mut reader = Session::of(real)?;
    reader.take_snapshot()?;
    let storage = Arc::new(Snapshot(reader.connection.clone()));
    let (io, name) = (Arc::new(MemoryIO::new()), format!("copy-{number}"));
    let copy = Session::of(&Database::do_open(io, &name, options().storage(storage))?)?;
    // The engine allows no smaller cache.
    copy.connection.execute("PRAGMA cache_size = 200")?;
    copy.connection.execute(CAPTURE)?;
    reader.run("COMMIT", &[])?;
    Ok((copy, reader))
}

/// Runs one transaction on each copy, statement by statement in turn, and commits them all.
fn interleave(
    copies: &mut [(Session, Session)],
    writer: &mut Session,
    transactions: &[Vec<Step>],
) -> Result<()> {
    for (copy, reader) in &mut *copies {
        reader.take_snapshot()?;
        copy.connection.get_pager().clear_page_cache(true);
        copy.run("BEGIN IMMEDIATE", &[])?;
    }
    for at in 0..transactions.iter().map(Vec::len).max().unwrap_or(0) {
        for ((copy, _), steps) in copies.iter_mut().zip(transactions) {
            if let Some(step) = steps.get(at) {
                copy.run(step.sql, &step.values)?;
            }
        }
    }
    for ((copy, reader), steps) in copies.iter_mut().zip(transactions) {
        copy.run("ROLLBACK", &[])?;
        reader.run("COMMIT", &[])?;
        if steps.iter().any(|step| step.is_replayed) {
            writer.commit(steps.iter().filter(|step| step.is_replayed))?;
        }
    }
    Ok(())
}

fn resident_mib() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|it| it.strip_prefix("RssAnon:"));
    let kib = line.and_then(|it| it.split_whitespace().next());
    Ok(kib.context("no RssAnon")?.parse::<f64>()? / 1024.0)
}

fn main() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let (_, mut alone) = populate(&directory.path().join("alone.db"))?;
    let (real, mut writer) = populate(&directory.path().join("real.db"))?;
    let copies = (1..=COPIES).map(|number| open_copy(&real, number));
    let mut copies = copies.collect::<Result<Vec<_>>>()?;
    let mut load = Load {
        seed: 1,
        orders: HashMap::new(),
    };
    let (mut consecutive, mut interleaved) = (Duration::ZERO, Duration::ZERO);
    for _ in 0..ROUNDS {
        let transactions = Vec::from_iter((1..=COPIES).map(|w| load.transaction(w)));
        let began = Instant::now();
        (transactions.iter()).try_for_each(|steps| alone.commit(steps.iter()))?;
        consecutive += began.elapsed();
        let began = Instant::now();
        interleave(&mut copies, &mut writer, &transactions)?;
        interleaved += began.elapsed();
        alone.run(CHECKPOINT, &[])?;
        writer.run(CHECKPOINT, &[])?;
    }
    let sums = "SELECT (SELECT sum(quantity) FROM stock), (SELECT count(*) FROM line)";
    ensure!(alone.run(sums, &[])? == writer.run(sums, &[])?);
    // Sixteen further copies show what one takes, since the caches of the two writers are full by now.
    let before = resident_mib()?;
    let more = (1..=COPIES).map(|number| open_copy(&real, COPIES + number));
    let mut more = more.collect::<Result<Vec<_>>>()?;
    for _ in 0..ROUNDS / 4 {
        let transactions = Vec::from_iter((1..=COPIES).map(|w| load.transaction(w)));
        interleave(&mut more, &mut writer, &transactions)?;
        writer.run(CHECKPOINT, &[])?;
    }
    let each = |time: Duration| time.as_secs_f64() * 1e3 / (ROUNDS as f64 * COPIES as f64);
    println!(
        "one connection {:.3} ms, copies {:.3} ms, ratio {:.2}, {:.2} MiB for each copy",
        each(consecutive),
        each(interleaved),
        each(interleaved) / each(consecutive),
        (resident_mib()? - before) / COPIES as f64
    );
    Ok(())
}
