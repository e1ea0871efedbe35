//! What the statement gate must know of the schema, shared and kept current.
//!
//! Reading the schema costs a scan of it and parsing; inspecting a statement costs a parse.
//! Both are done once: the facts are shared until the schema changes, and with them a table
//! of the statements inspected under them, so that a statement sent again is not parsed
//! again. When the schema changes, both are replaced together.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::{Mutex, RwLock};
use rustc_hash::FxHashMap;
use tidegate_sql::shared_map::SharedMap;
use tokio::sync::watch;

use crate::adapter::Connection;
use crate::budget::PlanShare;
use crate::error::{Error, Result};
use crate::log::meta;
use crate::opaque::Opaque;
use crate::protocol::Protocol;
use crate::statement_gate::alike::Alike;
use crate::statement_gate::{self, Limits, Objection, Quoting, SchemaFacts};
use crate::statement_options::{Hint, PlanOptions};
use crate::threads::access::Catalog;
use crate::threads::known::Known;
use crate::threads::own_words::OwnWords;
use crate::threads::plans::Plans;
use crate::threads::stored_strings::Orphaned;

/// Statements remembered. When full, the memory starts anew: rare, and cheaper than order.
const REMEMBERED_MAX: usize = 2_048;
/// The same for the bytes of their texts.
const REMEMBERED_BYTES_MAX: usize = 8 << 20;
/// The estimated memory of an inspected statement: for each byte of its text, and beside that.
const KNOWN_BYTES_PER_BYTE: usize = 4;
const KNOWN_BYTES: usize = 1 << 10;
/// Longer texts are parsed each time. An INSERT with places for a thousand rows is shorter.
const REMEMBERED_SQL_BYTES_MAX: usize = 64 << 10;

/// The facts of one version of the schema.
pub(crate) struct Facts {
    version: i64,
    facts: Arc<Opaque<SchemaFacts>>,
    remembered: Mutex<Remembered>,
    pub(super) catalog: Catalog,
    /// Of tables and columns, in lower case, with how many have each.
    names: SharedMap<String, i64>,
    /// All versions of the schema share it.
    pub(super) orphaned: Arc<Orphaned>,
}

type Texts = FxHashMap<String, Arc<Known>>;

#[derive(Default)]
struct Remembered {
    /// Nearly all statements have no options, and are found by their text alone.
    plain: Texts,
    with_options: FxHashMap<PlanOptions, Texts>,
    count: usize,
    bytes: usize,
    share: PlanShare,
}

impl Remembered {
    fn get(&self, sql: &str, options: &PlanOptions) -> Option<&Arc<Known>> {
        match options.is_plain() {
            true => self.plain.get(sql),
            false => self.with_options.get(options)?.get(sql),
        }
    }

    fn insert(&mut self, sql: &str, known: Arc<Known>) {
        let bytes = sql.len() + known.options.size_bytes();
        if self.count >= REMEMBERED_MAX
            || self.bytes >= REMEMBERED_BYTES_MAX
            || !self.share.allows(self.memory_with(bytes))
        {
            (self.plain, self.with_options, self.count, self.bytes) = Default::default();
        }
        self.share.set(self.memory_with(bytes));
        (self.count, self.bytes) = (self.count + 1, self.bytes + bytes);
        let texts = match known.options.is_plain() {
            true => &mut self.plain,
            false => self.with_options.entry(known.options.clone()).or_default(),
        };
        texts.insert(sql.to_owned(), known);
    }

    fn memory_with(&self, bytes: usize) -> usize {
        (self.bytes + bytes) * KNOWN_BYTES_PER_BYTE + (self.count + 1) * KNOWN_BYTES
    }
}

/// The facts of the newest committed schema.
pub(crate) struct CurrentFacts {
    current: RwLock<Arc<Facts>>,
    needed_protocol: AtomicU32,
    /// This changes after `current` has.
    pub(crate) replaced: watch::Sender<()>,
}

impl Facts {
    /// Reads the schema as the connection sees it, inside a transaction or not.
    pub(crate) fn read(connection: &mut Connection) -> Result<Self> {
        Self::none(connection).read_again(connection)
    }

    fn none(connection: &mut Connection) -> Self {
        let share = connection.plan_share().sibling();
        Self::new(SchemaFacts::default(), SharedMap::default(), share)
    }

    /// The same, parsing only what differs from these facts.
    pub(crate) fn read_again(&self, connection: &mut Connection) -> Result<Self> {
        Ok(self.followed_by(self.facts.read_again(connection)?))
    }

    fn followed_by(&self, facts: SchemaFacts) -> Self {
        let mut names = self.names.clone();
        for [old, new] in facts.tables_replaced_since(&self.facts) {
            for (table, more) in [(new, 1), (old, -1)] {
                for name in table
                    .iter()
                    .flat_map(|it| it.columns.iter().chain([&it.name]))
                {
                    let name = name.to_ascii_lowercase();
                    match names.get(&name).unwrap_or(&0) + more {
                        0 => _ = names.remove(&name),
                        count => names.insert(name, count),
                    }
                }
            }
        }
        Self {
            orphaned: self.orphaned.clone(),
            ..Self::new(facts, names, self.lock().share.sibling())
        }
    }

    fn new(facts: SchemaFacts, names: SharedMap<String, i64>, share: PlanShare) -> Self {
        Self {
            version: facts.version(),
            facts: Arc::new(Opaque::new(facts)),
            remembered: Mutex::new(Remembered {
                share,
                ..Remembered::default()
            }),
            catalog: Catalog::default(),
            names,
            orphaned: Arc::default(),
        }
    }

    /// True when a table or a column has this name.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        match name.bytes().any(|byte| byte.is_ascii_uppercase()) {
            true => self.names.contains_key(&name.to_ascii_lowercase()),
            false => self.names.contains_key(name),
        }
    }

    /// True while the connection still sees the schema that these facts were read from.
    pub(crate) fn are_of(&self, connection: &mut Connection) -> Result<bool> {
        Ok(connection.schema_version()? == self.version)
    }

    /// The version of the schema that they were read from.
    pub(crate) fn version(&self) -> i64 {
        self.version
    }

    /// As the gate takes them.
    pub(crate) fn of_gate(&self) -> &SchemaFacts {
        &self.facts
    }

    /// Returns the place for the plans of a statement under this schema.
    pub(super) fn plans(&self, hints: Vec<Hint>) -> Plans {
        Plans::new(&self.facts, hints)
    }

    /// Returns the place for what is learned of a statement's words in double quotes under this schema.
    pub(super) fn own_words(&self, sql: &str, quoting: Quoting) -> Option<OwnWords> {
        OwnWords::new(sql, quoting, &self.facts)
    }

    /// What in the schema would not replicate.
    pub(crate) fn objections(&self) -> &[Objection] {
        self.facts.objections()
    }

    /// The error of a statement as SQLite words it, or the refusal that it stands for.
    pub(crate) fn explain(&self, sql: &str, error: Error) -> Error {
        let refusal = self.facts.unapplied_conflict_clause(sql, &error);
        refusal.unwrap_or_else(|| self.facts.explain(error))
    }

    /// Inspects one statement that has no options.
    pub(crate) fn inspect(&self, sql: &str, limits: &Limits) -> Result<Arc<Known>> {
        self.inspect_with(sql, &PlanOptions::PLAIN, limits)
    }

    /// Inspects one statement under its options.
    pub(crate) fn inspect_with(
        &self,
        sql: &str,
        options: &PlanOptions,
        limits: &Limits,
    ) -> Result<Arc<Known>> {
        let is_kept = sql.len() <= REMEMBERED_SQL_BYTES_MAX;
        if is_kept && let Some(known) = self.remembered(sql, options) {
            return Ok(known);
        }
        let inspected =
            statement_gate::inspect_with_outline(sql, options.switches, &self.facts, limits)?;
        let known = Arc::new(Known::of_text(inspected, sql, options, self));
        if is_kept {
            self.lock().insert(sql, known.clone());
        }
        Ok(known)
    }

    /// Returns a statement that was inspected before under these options.
    pub(crate) fn remembered(&self, sql: &str, options: &PlanOptions) -> Option<Arc<Known>> {
        let known = self.lock().get(sql, options).cloned()?;
        known.note_again(|inspected| statement_gate::is_light(inspected, &self.facts));
        Some(known)
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Remembered> {
        self.remembered.lock()
    }
}

impl CurrentFacts {
    /// Reads them for the first time. Named databases with equal schemas share the parsing.
    pub(crate) fn read(connection: &mut Connection, is_named: bool) -> Result<Self> {
        static ALIKE: Alike = Alike::new();
        let first = match is_named {
            true => Facts::none(connection).followed_by(ALIKE.read(connection)?),
            false => Facts::read(connection)?,
        };
        let facts = Self {
            current: RwLock::new(Arc::new(first)),
            needed_protocol: AtomicU32::new(Protocol::FLOOR.get()),
            replaced: watch::Sender::default(),
        };
        facts.note_protocol(connection);
        Ok(facts)
    }

    /// Returns the protocol that the database needs.
    pub(crate) fn needed_protocol(&self) -> Protocol {
        Protocol::new(self.needed_protocol.load(Ordering::Acquire))
    }

    fn note_protocol(&self, connection: &mut Connection) {
        if let Ok(needed) = meta::needed_protocol(connection) {
            self.needed_protocol
                .fetch_max(needed.get(), Ordering::AcqRel);
        }
    }

    /// The facts in force.
    pub(crate) fn get(&self) -> Arc<Facts> {
        let current = self.current.read();
        current.clone()
    }

    /// Reads them again if the schema moved. Call it outside a transaction.
    pub(crate) fn refresh(&self, connection: &mut Connection) -> Result<()> {
        self.refresh_from(&self.get(), connection)
    }

    /// The same, parsing only what differs from `nearest`, which are of a committed schema.
    pub(crate) fn refresh_from(&self, nearest: &Facts, connection: &mut Connection) -> Result<()> {
        if self.get().are_of(connection)? {
            return Ok(());
        }
        let fresh = Arc::new(match nearest.are_of(connection)? {
            true => Facts {
                orphaned: nearest.orphaned.clone(),
                ..Facts::new(
                    nearest.of_gate().clone(),
                    nearest.names.clone(),
                    connection.plan_share().sibling(),
                )
            },
            false => nearest.read_again(connection)?,
        });
        *self.current.write() = fresh;
        self.note_protocol(connection);
        self.replaced.send_replace(());
        Ok(())
    }
}
