//! The signals that end a command.

use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::Failure;

/// SIGINT, SIGTERM and SIGHUP, unless the parent process wants them ignored.
pub struct EndSignals(Vec<(i32, Signal)>);

impl EndSignals {
    /// From now on they do not end the process by themselves. Needs a runtime.
    pub fn listen() -> Result<Self, Failure> {
        let (mut signals, ignored) = (Vec::new(), ignored_signals());
        for kind in [
            SignalKind::interrupt(),
            SignalKind::terminate(),
            SignalKind::hangup(),
        ] {
            let number = kind.as_raw_value();
            if ignored & (1 << (number - 1)) == 0 {
                signals.push((number, signal(kind).map_err(Failure::failed)?));
            }
        }
        Ok(Self(signals))
    }

    /// Waits for one, and gives its number.
    pub async fn recv(&mut self) -> i32 {
        std::future::poll_fn(|context| {
            let came = (self.0.iter_mut()).find_map(|(number, signal)| {
                signal.poll_recv(context).is_ready().then_some(*number)
            });
            came.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// The mask of the signals that the parent wants ignored, as `nohup` does.
fn ignored_signals() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .unwrap_or(0)
}
