//! Request bodies, bounded one by one and all together.
//!
//! Without a common bound a few dozen clients that each send the largest body allowed would
//! take all memory. Memory is taken from the budget as bytes arrive and given back when the
//! request is done; when there is none left the request is turned away at once.
//! A large body also waits until the process has room for it, and claims the memory for decoding it.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, header};
use http_body_util::BodyExt;
use tidegate_engine::ErrorCode;
use tidegate_engine::parsing::aside;
use tidegate_engine::request_cost::{self, Admission, SCAN_SPEEDUP, STEP_BYTES};
use tidegate_replica::rounds;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::WireError;
use crate::retained::Retained;

/// The semaphore counts kibibytes: its permits are 32-bit numbers.
pub(super) const UNIT: u64 = 1_024;

/// JSON of at most this size is decoded without a claim.
pub(crate) const UNCLAIMED_JSON_BYTES: usize = 32 << 10;

/// Runs `parse`, which decodes this JSON, once the node has the memory for that. Large JSON does not hold up a worker.
pub async fn decode<T>(json: &[u8], parse: impl FnOnce() -> T) -> Result<T, WireError> {
    let _claim = claim_to_decode(json).await?;
    Ok(aside(json.len() / SCAN_SPEEDUP, parse))
}

pub(crate) async fn claim_to_decode(json: &[u8]) -> Result<Admission, WireError> {
    if json.len() <= UNCLAIMED_JSON_BYTES {
        return Ok(Admission::default());
    }
    let bytes = aside(json.len() / SCAN_SPEEDUP, || request_cost::of_json(json));
    // The stream is not known yet, and may hold locks.
    Ok(request_cost::admit_beside(json.len(), bytes, true).await?)
}

/// Waits until the process has room for a body of this length, and for the decoded copy without which none is served.
pub async fn room_for_body(bytes: usize) -> Result<(), WireError> {
    if bytes > STEP_BYTES {
        request_cost::room_for(bytes.saturating_mul(2)).await?;
    }
    Ok(())
}

/// Memory for bodies.
pub struct BodyBudget {
    units: Arc<Semaphore>,
    /// Those of them that may be [retained](Retained).
    retainable: Arc<Semaphore>,
    /// Of a named database: its part of each of the two.
    own: Option<[Arc<Semaphore>; 2]>,
    /// Further units, which only small requests get, so that large ones cannot keep out a COMMIT.
    spare: Arc<Semaphore>,
    all_max: u64,
    one_max: u64,
    time_max: Duration,
}

/// A share of the budget for bytes that are held elsewhere; given back when dropped.
pub struct Held {
    permit: Option<OwnedSemaphorePermit>,
    spare: Option<OwnedSemaphorePermit>,
    own: Option<OwnedSemaphorePermit>,
}

/// A body in memory; its share of the budget is given back when dropped.
pub struct HeldBody {
    bytes: Bytes,
    permit: Option<Held>,
}

impl BodyBudget {
    /// So many bytes for all bodies, for one, and so long for one to arrive.
    pub fn new(all_max: u64, one_max: u64, time_max: Duration) -> Self {
        let units = usize::try_from(all_max / UNIT).unwrap_or(usize::MAX);
        let units = units.clamp(1, Semaphore::MAX_PERMITS);
        Self {
            units: Arc::new(Semaphore::new(units)),
            retainable: Arc::new(Semaphore::new(units - units / 4)),
            own: None,
            spare: Arc::new(Semaphore::new(units / 16)),
            all_max,
            one_max,
            time_max,
        }
    }

    /// For a named database: it takes up to half of the same memory, or what the largest body needs.
    pub fn share(&self) -> Self {
        let bytes = (self.all_max / 2).max(self.one_max.saturating_add(UNIT - 1));
        let own = Self::new(bytes, self.one_max, self.time_max);
        Self {
            own: Some([own.units, own.retainable]),
            units: self.units.clone(),
            retainable: self.retainable.clone(),
            spare: self.spare.clone(),
            ..*self
        }
    }

    /// Counts bytes that have arrived and are kept for a while.
    pub fn hold(&self, bytes: usize) -> Result<Held, WireError> {
        self.hold_part(bytes, bytes)
    }

    /// Does the same for a part of a request that has at least `request_bytes`.
    pub fn hold_part(&self, bytes: usize, request_bytes: usize) -> Result<Held, WireError> {
        self.take((bytes as u64).div_ceil(UNIT), request_bytes)
    }

    /// Counts a body of this length that is about to arrive.
    pub fn hold_body(&self, bytes: usize) -> Result<Held, WireError> {
        if bytes as u64 > self.one_max {
            return Err(self.too_large());
        }
        self.hold(bytes)
    }

    /// An empty share, for what a connection keeps between its requests.
    pub fn retained(&self) -> Retained {
        Retained::new(
            [self.units.clone(), self.retainable.clone()],
            self.own.clone(),
        )
    }

    /// Reads a body to its end.
    pub async fn read(&self, headers: &HeaderMap, body: Body) -> Result<HeldBody, WireError> {
        let announced = headers
            .get(header::CONTENT_LENGTH)
            .and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        if announced.is_some_and(|length| length > self.one_max) {
            return Err(self.too_large());
        }
        let announced = announced.unwrap_or(0) as usize;
        room_for_body(announced).await?;
        match tokio::time::timeout(self.time_max, self.collect(body, announced)).await {
            Ok(read) => {
                let body = read?;
                rounds::enter(body.len()).await;
                Ok(body)
            }
            Err(_) => Err(WireError::new(
                ErrorCode::Malformed,
                format!("the body did not arrive within {:?}", self.time_max),
            )),
        }
    }

    async fn collect(&self, mut body: Body, announced: usize) -> Result<HeldBody, WireError> {
        let mut permit: Option<Held> = None;
        let mut held = 0;
        let mut first = Bytes::new();
        let mut rest: Vec<u8> = Vec::new();
        let mut length = 0;
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|e| {
                WireError::new(
                    ErrorCode::Malformed,
                    format!("the request body was cut off: {e}"),
                )
            })?;
            let Ok(data) = frame.into_data() else {
                continue;
            };
            length += data.len() as u64;
            if length > self.one_max {
                return Err(self.too_large());
            }
            let wanted = length.div_ceil(UNIT);
            if wanted > held {
                let more = self.take(wanted - held, announced.max(length as usize))?;
                held = wanted;
                match &mut permit {
                    Some(permit) => permit.merge(more),
                    None => permit = Some(more),
                }
            }
            // Nearly all bodies are one frame and need no copy.
            if first.is_empty() && rest.is_empty() {
                first = data;
            } else {
                if rest.is_empty() {
                    rest.reserve_exact(announced);
                    rest.extend_from_slice(&std::mem::take(&mut first));
                }
                let after = rest.len() + data.len();
                if after / STEP_BYTES > rest.len() / STEP_BYTES {
                    // A body of unknown length is copied when it grows.
                    let bytes = if after > rest.capacity() {
                        after
                    } else {
                        STEP_BYTES
                    };
                    request_cost::room_for(bytes).await?;
                }
                rest.extend_from_slice(&data);
            }
        }
        let bytes = if rest.is_empty() { first } else { rest.into() };
        Ok(HeldBody { bytes, permit })
    }

    fn take(&self, units: u64, request_bytes: usize) -> Result<Held, WireError> {
        if request_bytes as u64 > self.all_max {
            let message = format!(
                "the request is larger than the {} bytes of memory for all requests: send less at a time, or raise \
                 http.request_memory and the node's memory (node.memory). Nothing was run",
                self.all_max
            );
            return Err(WireError::new(ErrorCode::TooLarge, message));
        }
        let units = u32::try_from(units).unwrap_or(u32::MAX);
        let take = |budget: &Arc<Semaphore>| {
            budget.clone().try_acquire_many_owned(units).map_err(|_| {
                WireError::new(
                    ErrorCode::Overloaded,
                    "no memory left for request bodies (http.request_memory); nothing was run",
                )
            })
        };
        let own = self.own.as_ref().map(|[own, _]| take(own)).transpose();
        match own.and_then(|own| take(&self.units).map(|permit| (own, permit))) {
            Ok((own, permit)) => Ok(Held {
                permit: Some(permit),
                spare: None,
                own,
            }),
            Err(_) if request_bytes <= UNCLAIMED_JSON_BYTES => Ok(Held {
                permit: None,
                spare: Some(take(&self.spare)?),
                own: None,
            }),
            Err(error) => Err(error),
        }
    }

    fn too_large(&self) -> WireError {
        WireError::new(
            ErrorCode::TooLarge,
            format!(
                "the body is larger than {} bytes (http.request_bytes_max): send less at a time, or raise that setting",
                self.one_max
            ),
        )
    }
}

impl Held {
    fn merge(&mut self, more: Self) {
        for (held, more) in [
            (&mut self.permit, more.permit),
            (&mut self.spare, more.spare),
            (&mut self.own, more.own),
        ] {
            let Some(mut more) = more else { continue };
            if let Some(before) = held.take() {
                more.merge(before);
            }
            *held = Some(more);
        }
    }
}

/// A body that keeps its share until it is read, and thereby counted anew.
pub fn held_until_read(bytes: Bytes, mut held: Option<Held>) -> Body {
    Body::new(http_body_util::Full::new(bytes).map_frame(move |frame| {
        held.take();
        frame
    }))
}

impl HeldBody {
    /// The bytes and their share.
    pub fn into_parts(self) -> (Bytes, Option<Held>) {
        (self.bytes, self.permit)
    }

    /// Lets go of the bytes, and keeps their share for what was made of them.
    pub fn decoded(self) -> Option<Held> {
        self.permit
    }
}

impl std::ops::Deref for HeldBody {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_requests_have_a_bounded_reserve() {
        let budget = BodyBudget::new(1 << 20, 1 << 20, Duration::ZERO);
        let _all = budget.hold(1 << 20).expect("fits");
        assert!(budget.hold(33 << 10).is_err());
        let _small = [budget.hold(32 << 10), budget.hold(32 << 10)].map(|it| it.expect("fits"));
        assert!(budget.hold(1).is_err());
    }

    #[test]
    fn a_request_that_exceeds_the_whole_budget_is_not_asked_to_retry() {
        let budget = BodyBudget::new(1 << 20, 2 << 20, Duration::ZERO);
        let _first = budget.hold(1 << 20).expect("fits");
        let status = |request_bytes| {
            budget
                .hold_part(1 << 19, request_bytes)
                .err()
                .map(|it| it.status())
        };
        assert_eq!([1 << 19, 3 << 19].map(status), [Some(503), Some(413)]);
    }

    #[tokio::test]
    async fn bodies_are_bounded_one_by_one_and_together() {
        let budget = BodyBudget::new(4_096, 3_000, Duration::from_secs(10));
        let headers = HeaderMap::new();
        let read = |size: usize| budget.read(&headers, Body::from(vec![7u8; size]));
        assert_eq!(read(3_001).await.err().map(|e| e.status()), Some(413));
        let held = read(3_000).await.expect("fits");
        assert_eq!(held.len(), 3_000);
        assert_eq!(read(2_000).await.err().map(|e| e.status()), Some(503));
        drop(held);
        assert!(read(2_000).await.is_ok());
    }
}
