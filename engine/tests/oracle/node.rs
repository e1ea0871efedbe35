//! Tidegate as clients meet it: an engine that takes writes, and a session of it.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::store::Synchronous;
use tidegate_engine::testing::{Copies, patient_options};
use tidegate_engine::{Engine, Error, Params, Session, Value};
use tokio::runtime::Runtime;

use crate::answer::{Answer, Named};
use crate::script::Question;

/// Longest statement; SQLite gives up much earlier.
const TIME_MAX: Duration = Duration::from_secs(3);

/// A node in a directory of its own.
pub struct Node {
    runtime: Runtime,
    session: Session,
    /// A panic was seen. Another node is made: after several of them this one would end itself.
    pub is_spent: bool,
    copies: Copies,
    /// Dropped before its directory.
    engine: Arc<Engine>,
    _dir: tempfile::TempDir,
}

impl Node {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let mut options = patient_options(dir.path().join("d"));
        options.synchronous = Synchronous::Normal;
        options.readers = 1;
        options.limits.query_rewrites =
            std::env::var_os("TIDEGATE_TEST_ORACLE_AS_WRITTEN").is_none();
        options.statement_time_max = TIME_MAX;
        let engine = Engine::open(options).expect("an empty directory");
        engine.start_primary("n1", "oracle").expect("it may write");
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        Self {
            runtime: runtime.expect("a runtime"),
            session: engine.session(),
            is_spent: false,
            copies: Copies::of(engine.store(), dir.path()).expect("copies"),
            engine,
            _dir: dir,
        }
    }

    pub fn ask(&mut self, question: &Question) -> Answer {
        self.ask_named(question).0
    }

    pub fn ask_named(&mut self, question: &Question) -> Named {
        question.run(|sql, values| self.execute(sql, values))
    }

    pub fn ask_with(&mut self, sql: &str, values: Vec<Value>) -> Answer {
        self.execute(sql, values).0
    }

    fn execute(&mut self, sql: &str, values: Vec<Value>) -> Named {
        let asked = self.session.execute(sql, Params::positional(values), true);
        let failure = match self.runtime.block_on(asked) {
            Ok(result) => {
                let names = result.columns.into_iter().map(|column| column.name);
                return (Answer::Rows(result.rows), names.collect());
            }
            Err(Error::Refused { reason, .. }) => Answer::Refused(reason),
            Err(Error::Interrupted) => Answer::Late,
            Err(error) if error.to_string().contains("at its time limit") => Answer::Late,
            Err(error) => {
                self.is_spent |=
                    matches!(error, Error::Panicked(_) | Error::Closed | Error::Fatal(_));
                Answer::Failed(error.to_string())
            }
        };
        (failure, Vec::new())
    }

    /// Has the replica apply the writes so far.
    pub fn feed_replica(&mut self) -> Result<(), Error> {
        self.copies.feed(self.engine.store())
    }

    /// Checks the replica, the indexes and a restore. A node that has panicked has been reported already.
    pub fn check_copies(&mut self) -> Result<(), Error> {
        match self.is_spent {
            true => Ok(()),
            false => self.copies.check(self.engine.store()),
        }
    }

    pub fn enforce_foreign_keys(&mut self, on: bool) {
        self.ask(&Question::plain(format!(
            "PRAGMA foreign_keys = {}",
            u8::from(on)
        )));
    }

    /// Drops everything. False if something stays: then only a new node helps.
    pub fn clear(&mut self) -> bool {
        self.enforce_foreign_keys(false);
        // An FTS5 table goes before its shadow tables, and takes them along.
        let objects = "SELECT type, name FROM sqlite_schema WHERE type IN ('view', 'table') \
                       AND name NOT LIKE 'sqlite_%' ORDER BY type DESC, rootpage > 0";
        let Answer::Rows(objects) = self.ask(&Question::plain(objects)) else {
            return false;
        };
        objects.iter().all(|object| {
            let [Value::Text(kind), Value::Text(name)] = &object[..] else {
                return false;
            };
            self.ask(&Question::plain(format!(
                "DROP {kind} IF EXISTS \"{name}\""
            )))
            .is_ok()
        })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.check_copies().expect("sound copies");
        }
    }
}
