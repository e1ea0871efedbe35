//! What tells a node to stop.
//!
//! SIGHUP has two meanings. It asks for a look at renewed files, which [`reload`](tidegate_access::reload) hears too; and it
//! is the last that a program hears from a terminal that was closed, whose node would else go on where nobody sees it.

use std::io::IsTerminal;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// SIGTERM, SIGINT, the end of the terminal, and that of standard input where it counts.
pub struct Signals {
    terminate: Signal,
    interrupt: Signal,
    hangup: Signal,
    /// Of a terminal that is open.
    in_terminal: bool,
    stdin: Option<tokio::task::JoinHandle<()>>,
}

impl Signals {
    /// Listens from now on.
    pub fn new(until_stdin_closes: bool) -> std::io::Result<Self> {
        // Blocks a thread to the process's end, which does not wait for it.
        let stdin = || drop(std::io::copy(&mut std::io::stdin(), &mut std::io::sink()));
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: signal(SignalKind::hangup())?,
            in_terminal: std::io::stdin().is_terminal(),
            stdin: until_stdin_closes.then(|| tokio::task::spawn_blocking(stdin)),
        })
    }

    /// Waits for the next one; terminal and standard input close only once.
    pub async fn any(&mut self) {
        let stdin = async {
            match &mut self.stdin {
                Some(stdin) => stdin.await.ok(),
                None => std::future::pending().await,
            }
        };
        let closed = async {
            loop {
                self.hangup.recv().await;
                if self.in_terminal && !std::io::stdin().is_terminal() {
                    // The shell says it once more.
                    self.in_terminal = false;
                    return;
                }
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
            () = closed => {}
            _ = stdin => self.stdin = None,
        }
    }
}
