//! Signals in commands that make a temporary copy of a database: they remove it before they end.
//!
//! Such commands block their only thread for long, so a thread of its own listens.

use std::sync::OnceLock;
use std::task::Poll;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use super::Failure;
use crate::backup::scratch;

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
        let (mut signals, ignored) = (Vec::new(), ignored_signals());
        for kind in [
            SignalKind::interrupt(),
            SignalKind::terminate(),
            SignalKind::hangup(),
        ] {
            let (number, _entered) = (kind.as_raw_value(), runtime.enter());
            if ignored & (1 << (number - 1)) == 0 {
                signals.push((number, signal(kind).map_err(Failure::failed)?));
            }
        }
        let interrupted = watch::Sender::new(false);
        let sender = interrupted.clone();
        let listening = async move {
            let number = std::future::poll_fn(|context| {
                let mut all = signals.iter_mut();
                let came = all.find_map(|(number, signal)| {
                    signal.poll_recv(context).is_ready().then_some(*number)
                });
                came.map_or(Poll::Pending, Poll::Ready)
            });
            let code = 128 + number.await;
            CODE.get_or_init(|| code);
            sender.send_replace(true);
            if sender.receiver_count() > 0 {
                tokio::time::sleep(ROLLBACK_MAX).await;
            }
            code
        };
        std::thread::spawn(move || scratch::exit(runtime.block_on(listening)));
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

/// The mask of the signals that the parent wants ignored, as `nohup` does.
fn ignored_signals() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or(0)
}
