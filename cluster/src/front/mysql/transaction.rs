//! When transactions begin and end.
//!
//! BEGIN takes the write permit at once. PHP reads, then writes, and does not expect to be told that its
//! snapshot is stale. `LOCK TABLES … WRITE` is such a transaction too and `UNLOCK TABLES` its COMMIT, so that
//! a dump is read in with one commit a table. Definitions of tables commit what is open.
//!
//! A transaction that this server has rolled back ends with 1213. Everything up to the client's next ROLLBACK
//! or BEGIN is then refused, because the rest of it must not run on its own.

use tidegate_engine::Rights;
use tidegate_engine::session::SessionState;

use super::error::ends_transaction;
use super::orders::Begin;
use super::session::Session;
use super::sql::Refusal;

/// Whether the client has heard that its transaction is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lost {
    Untold,
    Told,
}

impl Session {
    /// The engine has a transaction open for it.
    pub(super) fn is_in_transaction(&self) -> bool {
        self.rows.as_ref().is_some_and(|rows| !rows.is_autocommit())
    }

    /// Begins a transaction where none is open.
    pub(super) async fn begin(&mut self, kind: Begin) -> Result<(), Refusal> {
        let only_reads = self.client.who.role.rights() == Rights::Read
            || self.variables.is_on("transaction_read_only");
        let words = match kind {
            Begin::Read => "BEGIN READONLY",
            Begin::Write | Begin::Snapshot if only_reads => "BEGIN READONLY",
            Begin::Write => "BEGIN IMMEDIATE",
            Begin::Snapshot => {
                // Waits while the database is closed.
                self.definitions().await?;
                let state = self.rows()?.state();
                let plain = SessionState {
                    begin_immediate: false,
                    ..state
                };
                self.rows()?.restore(plain);
                let begun = self.run("BEGIN").await;
                self.rows()?.restore(SessionState {
                    begin_immediate: true,
                    ..plain
                });
                return begun;
            }
        };
        self.run(words).await
    }

    /// Commits what is open, as many statements do before they run.
    pub(super) async fn commit_open(&mut self) -> Result<(), Refusal> {
        // One that was told begins anew; any other expects a commit.
        self.lost.take_if(|lost| *lost == Lost::Told);
        self.end(true).await
    }

    /// Ends the transaction, if one is open.
    pub(super) async fn end(&mut self, keeps: bool) -> Result<(), Refusal> {
        self.is_locked = false;
        if self.lost.take().is_some() {
            return if keeps { Err(lost()) } else { Ok(()) };
        }
        if !self.is_in_transaction() {
            return Ok(());
        }
        let ended = self.run(if keeps { "COMMIT" } else { "ROLLBACK" }).await;
        if ended.as_ref().is_err_and(ends_transaction) || !keeps {
            // It is gone, and so is what was left of it.
            self.forget_transaction().await;
        }
        match keeps {
            true => ended,
            false => Ok(()),
        }
    }

    /// After this no transaction is open.
    async fn forget_transaction(&mut self) {
        if self.is_in_transaction() {
            self.run("ROLLBACK").await.ok();
        }
        if self.is_in_transaction() {
            self.rows = None;
        }
    }

    /// Only `LOCK TABLES` keeps a transaction open: its client takes each statement for committed.
    pub(super) fn only_locks(&self) -> bool {
        self.is_locked && self.variables.usual().autocommit
    }

    /// The client is gone, or begins anew.
    pub(super) async fn leave(&mut self) {
        if self.only_locks()
            && !self.is_half_way
            && let Err(refusal) = self.end(true).await
        {
            tracing::warn!(
                error = refusal.number,
                "a client left without UNLOCK TABLES, and what it wrote was not committed"
            );
        }
    }

    /// Takes the lock again behind a statement that had to commit.
    pub(super) async fn lock_again(&mut self) -> Result<(), Refusal> {
        self.begin(Begin::Write).await?;
        self.is_locked = true;
        Ok(())
    }

    /// Outside a transaction a savepoint would begin one, and ends with its statement in MySQL.
    pub(super) async fn savepoint(&mut self, words: &str, name: &str) -> Result<(), Refusal> {
        if self.lost.is_some() {
            return Err(lost());
        }
        if !self.is_in_transaction() {
            return match words {
                "SAVEPOINT" if self.variables.usual().autocommit => Ok(()),
                "SAVEPOINT" => {
                    self.begin(Begin::Write).await?;
                    self.run(&format!("SAVEPOINT {}", quoted(name))).await
                }
                _ => Err(no_savepoint(name)),
            };
        }
        let ran = self.run(&format!("{words} {}", quoted(name))).await;
        ran.map_err(
            |refusal| match refusal.message.contains("no such savepoint") {
                true => no_savepoint(name),
                false => refusal,
            },
        )
    }

    /// The client hears that its transaction is gone. What the engine has left of it ends now.
    pub(super) async fn lose(&mut self) {
        if self.is_in_transaction() || self.lost.is_some() {
            self.lost = Some(Lost::Told);
            self.forget_transaction().await;
        }
    }
}

/// A name of a savepoint as the engine reads it.
fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn no_savepoint(name: &str) -> Refusal {
    Refusal::new(1305, "42000", format!("SAVEPOINT {name} does not exist"))
}

/// What it hears until it says ROLLBACK.
pub(super) fn lost() -> Refusal {
    let message = "Deadlock found when trying to get lock; try restarting transaction (the transaction was rolled \
                   back, after an earlier error, a time limit, or because this node closed its database)";
    Refusal::new(1213, "40001", message)
}
