//! What the statement gate must know of the schema, shared and kept current.
//!
//! Reading the schema costs a scan of it and parsing; inspecting a statement costs a parse.
//! Both are done once: the facts are shared until the schema changes, and with them a table
//! of the statements inspected under them, so that a statement sent again is not parsed
//! again. When the schema changes, both are replaced together.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use rustc_hash::FxHashMap;
use tidegate_sql::hints::Hint;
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
use crate::threads::access::Catalog;
use crate::threads::known::Known;
use crate::threads::plans::Plans;
use crate::threads::quoted_strings::OwnWords;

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
}

#[derive(Default)]
struct Remembered {
    texts: FxHashMap<String, Arc<Known>>,
    bytes: usize,
    share: PlanShare,
}

impl Remembered {
    fn memory_with(&self, sql: &str) -> usize {
        (self.bytes + sql.len()) * KNOWN_BYTES_PER_BYTE + (self.texts.len() + 1) * KNOWN_BYTES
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
        Self::new(facts, names, self.lock().share.sibling())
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

    /// Inspects one statement.
    pub(crate) fn inspect(&self, sql: &str, limits: &Limits) -> Result<Arc<Known>> {
        if sql.len() > REMEMBERED_SQL_BYTES_MAX {
            return statement_gate::inspect_with_outline(sql, &self.facts, limits)
                .map(|inspected| Arc::new(Known::of_text(inspected, sql, self)));
        }
        if let Some(known) = self.remembered(sql) {
            return Ok(known);
        }
        let inspected = statement_gate::inspect_with_outline(sql, &self.facts, limits)?;
        let known = Arc::new(Known::of_text(inspected, sql, self));
        let mut remembered = self.lock();
        if remembered.texts.len() >= REMEMBERED_MAX
            || remembered.bytes >= REMEMBERED_BYTES_MAX
            || !remembered.share.allows(remembered.memory_with(sql))
        {
            (remembered.texts, remembered.bytes) = Default::default();
        }
        let memory = remembered.memory_with(sql);
        remembered.share.set(memory);
        remembered.bytes += sql.len();
        remembered.texts.insert(sql.to_owned(), known.clone());
        Ok(known)
    }

    /// The same for a statement that was inspected before.
    pub(crate) fn remembered(&self, sql: &str) -> Option<Arc<Known>> {
        let known = self.lock().texts.get(sql).cloned()?;
        known.note_again(|inspected| statement_gate::is_light(inspected, &self.facts));
        Some(known)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Remembered> {
        self.remembered
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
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
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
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
            true => Facts::new(
                nearest.of_gate().clone(),
                nearest.names.clone(),
                connection.plan_share().sibling(),
            ),
            false => nearest.read_again(connection)?,
        });
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = fresh;
        self.note_protocol(connection);
        self.replaced.send_replace(());
        Ok(())
    }
}
