//! A signal wakes its listeners and carries no value, so a lower owner can raise it for a higher one.

use tokio::sync::watch;

#[derive(Default)]
pub(crate) struct Signal(watch::Sender<()>);

impl Signal {
    pub fn raise(&self) {
        self.0.send_replace(());
    }

    /// The receiver changes when the signal is next raised.
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.0.subscribe()
    }
}
