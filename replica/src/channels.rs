//! One channel for each peer address, replaced when the certificates have been renewed.
//!
//! Each user keeps an instance of its own, so that leases never wait behind rows.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tonic::transport::Channel;

use crate::dial;
use crate::error::Result;
use crate::settings::Settings;

/// Channels by peer address.
pub struct Channels {
    settings: Settings,
    state: Mutex<State>,
}

/// A channel that [`Channels`] has handed out.
#[derive(Clone)]
pub struct Cached {
    channel: Channel,
    url: Arc<str>,
    /// The number tells the channel from a later one to the same address.
    number: u64,
    /// See [`Settings::generation`].
    generation: u64,
}

#[derive(Default)]
struct State {
    by_url: HashMap<String, Cached>,
    made: u64,
}

impl Channels {
    /// An empty cache.
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            state: Mutex::default(),
        }
    }

    /// The channel to a peer address. A new one connects at its first call.
    pub fn get(&self, url: &str) -> Result<Cached> {
        let (generation, mut state) = (self.settings.generation(), self.state.lock());
        if let Some(known) = state
            .by_url
            .get(url)
            .filter(|it| it.generation == generation)
        {
            return Ok(known.clone());
        }
        let channel = dial::connect_lazy(&dial::endpoint(url, &self.settings)?, &self.settings);
        state.made += 1;
        let cached = Cached {
            channel,
            url: url.into(),
            number: state.made,
            generation,
        };
        state.by_url.insert(url.to_owned(), cached.clone());
        Ok(cached)
    }

    /// Gives up a channel on which a call got no answer: after a partition, a new connection is quicker than TCP's
    /// next attempt. Calls under way on it go on, and a channel that has already replaced it stays.
    pub fn forget(&self, failed: &Cached) {
        let (url, mut state) = (failed.url(), self.state.lock());
        if state
            .by_url
            .get(url)
            .is_some_and(|it| it.number == failed.number)
        {
            state.by_url.remove(url);
        }
    }
}

impl Cached {
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The channel, for a gRPC client.
    pub fn channel(&self) -> Channel {
        self.channel.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::pin::Pin;
    use std::sync::atomic::{AtomicU64, Ordering};

    use tonic::codegen::http::Uri;

    use super::*;
    use crate::link::{Connect, Link};

    /// A way to other nodes whose certificates are renewed now and then.
    #[derive(Debug, Default)]
    struct Renewed(AtomicU64);

    impl Connect for Renewed {
        fn connect(
            &'static self,
            _: Uri,
        ) -> Pin<Box<dyn Future<Output = io::Result<Link>> + Send>> {
            Box::pin(async { Err(io::Error::other("nobody is there")) })
        }

        fn generation(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }
    }

    const URL: &str = "http://127.0.0.1:9070";

    #[tokio::test]
    async fn calls_move_to_a_new_connection_when_certificates_were_renewed() {
        let way: &Renewed = Box::leak(Box::default());
        let channels = Channels::new(Settings {
            connect: Some(way),
            ..Settings::default()
        });
        let number = || channels.get(URL).unwrap().number;
        let before = number();
        assert_eq!(number(), before);
        way.0.store(1, Ordering::Relaxed);
        assert!(number() > before, "it would be cut under a call");
        assert_eq!(number(), before + 1);
    }

    #[tokio::test]
    async fn a_late_failure_does_not_remove_the_channel_that_has_replaced_its_own() {
        let way: &Renewed = Box::leak(Box::default());
        let channels = Channels::new(Settings {
            connect: Some(way),
            ..Settings::default()
        });
        let first = channels.get(URL).unwrap();
        channels.forget(&first);
        let second = channels.get(URL).unwrap();
        assert_ne!(second.number, first.number);
        channels.forget(&first);
        assert_eq!(channels.get(URL).unwrap().number, second.number);
    }
}
