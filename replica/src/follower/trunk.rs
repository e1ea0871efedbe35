//! The streams of a node's named databases share their connections to the primary (ADR 463).
//!
//! A connection has a window for all of its streams at once, so a follower that stops reading holds up no other.

use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tonic::transport::{Channel, Endpoint};

use crate::dial::{self, STREAM_WINDOW};
use crate::error::Result;
use crate::settings::Settings;
use crate::source::service::STALLED_STREAMS_MAX;

/// A connection takes so many streams in all. HTTP/2 closes it after 1,024 that have ended with frames under way.
const STREAMS_IN_ALL_MAX: u32 = 512;

/// The connections that take further streams. One that leaves this list closes with its last stream.
#[derive(Default)]
pub struct Trunk(Mutex<Vec<Line>>);

struct Line {
    endpoint: Endpoint,
    /// See [`Settings::generation`].
    generation: u64,
    channel: Channel,
    /// Each open stream holds a clone.
    seat: Seat,
    streams_in_all: u32,
}

/// A stream keeps this for as long as it lasts.
#[derive(Clone, Default)]
pub struct Seat(Arc<()>);

impl Trunk {
    /// Has later streams use new connections. After a partition, that is quicker than TCP's next attempt.
    pub fn clear(&self) {
        self.0.lock().clear();
    }

    /// Does the same for the connection of a stream that got no answer.
    pub(super) fn forget(&self, seat: &Seat) {
        self.0
            .lock()
            .retain(|line| !Arc::ptr_eq(&line.seat.0, &seat.0));
    }

    /// Returns a client for one stream of the database at `url`. A new connection is made at its first call.
    pub fn client(
        &self,
        url: &str,
        settings: &Settings,
    ) -> Result<(ReplicationClient<Channel>, Seat)> {
        let endpoint = dial::endpoint(url, settings)?
            .initial_connection_window_size((STALLED_STREAMS_MAX + 1) * STREAM_WINDOW);
        let (generation, mut lines) = (settings.generation(), self.0.lock());
        let mut has_spare = false;
        lines.retain(|line| {
            line.leads_to(&endpoint)
                && line.generation == generation
                && line.streams_in_all < STREAMS_IN_ALL_MAX
                && (line.streams() > 0 || !std::mem::replace(&mut has_spare, true))
        });
        let free = lines
            .iter()
            .position(|line| line.streams() < STALLED_STREAMS_MAX as usize);
        let at = free.unwrap_or_else(|| {
            lines.push(Line {
                channel: dial::connect_lazy(&endpoint, settings),
                endpoint: endpoint.clone(),
                generation,
                seat: Seat::default(),
                streams_in_all: 0,
            });
            lines.len() - 1
        });
        let line = &mut lines[at];
        line.streams_in_all += 1;
        let client = dial::client_of(&endpoint, line.channel.clone());
        Ok((client, line.seat.clone()))
    }
}

impl Line {
    fn streams(&self) -> usize {
        Arc::strong_count(&self.seat.0) - 1
    }

    fn leads_to(&self, other: &Endpoint) -> bool {
        let (own, other) = (self.endpoint.uri(), other.uri());
        own.scheme() == other.scheme() && own.authority() == other.authority()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seat(trunk: &Trunk, port: u16) -> Seat {
        let url = format!("http://127.0.0.1:{port}/databases/{}", "1".repeat(32));
        trunk.client(&url, &Settings::default()).unwrap().1
    }

    fn share(a: &Seat, b: &Seat) -> bool {
        Arc::ptr_eq(&a.0, &b.0)
    }

    #[tokio::test]
    async fn a_connection_has_no_more_streams_than_may_stall() {
        let trunk = Trunk::default();
        let mut seats: Vec<Seat> = (0..STALLED_STREAMS_MAX).map(|_| seat(&trunk, 1)).collect();
        assert!(seats.iter().all(|it| share(it, &seats[0])));
        assert!(!share(&seat(&trunk, 1), &seats[0]));
        seats.pop();
        assert!(share(&seat(&trunk, 1), &seats[0]));
    }

    #[tokio::test]
    async fn another_primary_a_silence_and_long_use_each_bring_a_new_connection() {
        let trunk = Trunk::default();
        let first = seat(&trunk, 1);
        let second = seat(&trunk, 2);
        assert!(!share(&first, &second));
        trunk.forget(&first);
        assert!(share(&seat(&trunk, 2), &second));
        trunk.forget(&second);
        let third = seat(&trunk, 2);
        assert!(!share(&second, &third));
        let more = (0..1024).take_while(|_| share(&seat(&trunk, 2), &third));
        assert_eq!(more.count(), STREAMS_IN_ALL_MAX as usize - 1);
    }
}
