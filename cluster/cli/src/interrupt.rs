//! Signals in commands that make a temporary copy of a database: they remove it before they end.
//!
//! Such commands block their only thread for long, so a thread of its own listens.

use std::sync::OnceLock;
use std::time::Duration;

use tidegate_shell::signals::EndSignals;
use tokio::sync::watch;

use super::Failure;
use tidegate_backup::scratch;

/// Work that has subscribed gets so long to roll back. After that the node does, when the connection closes.
const ROLLBACK_MAX: Duration = Duration::from_secs(2);

/// The exit code after a signal, as a shell reports it.
static CODE: OnceLock<i32> = OnceLock::new();

/// See the module's head.
pub struct Interrupt(watch::Sender<bool>);

impl Interrupt {
    /// From now on SIGINT, SIGTERM and SIGHUP remove the scratch directories and end the process.
    pub fn listen() -> Result<Self, Failure> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        let runtime = runtime.map_err(Failure::failed)?;
        let mut signals = {
            let _entered = runtime.enter();
            EndSignals::listen()?
        };
        let interrupted = watch::Sender::new(false);
        let sender = interrupted.clone();
        let listening = async move {
            let code = 128 + signals.recv().await;
            CODE.get_or_init(|| code);
            sender.send_replace(true);
            if sender.receiver_count() > 0 {
                tokio::time::sleep(ROLLBACK_MAX).await;
            }
            code
        };
        tidegate_node::threads::spawn(move || scratch::exit(runtime.block_on(listening)))
            .map_err(Failure::failed)?;
        Ok(Self(interrupted))
    }

    /// Becomes true at a signal. While it is held, the process gets a moment to end by itself.
    pub fn subscribe(&self) -> watch::Receiver<bool> {
        self.0.subscribe()
    }
}

/// Ends the process if a signal has come.
pub fn exit_if_interrupted() {
    if let Some(code) = CODE.get() {
        scratch::exit(*code);
    }
}
