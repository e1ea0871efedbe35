//! The change feed: `GET /v1/changes`, as server-sent events.
//!
//! The change log holds keys, not rows, so every event states what a row or a table *is* in the view that was just
//! read. A subscriber gets such events in bounded steps, each from a short view of its own, and a `position` once
//! nothing is left to send. At that moment it holds exactly the state of that view. Nothing is spooled, and no view
//! stays open while a subscriber reads.
//!
//! | module | contents |
//! |---|---|
//! | `route`, `request`, `filter` | the HTTP route, its parameters, and the tables that a subscriber wants |
//! | `position`, `start` | positions, and where a stream begins on this node's history |
//! | `cursor`, `blocks`, `rows`, `columns`, `events` | one step: from the log to rows, and from rows to events |
//! | `reader`, `held`, `health` | read views; when a state may be sent; when this node may send at all |
//! | `subscriber`, `outbox`, `hub` | one stream, its buffer, and the shared reader of streams that are caught up |
//! | `named` | a named database, which a subscriber lets go of while it has nothing to read |
//! | `retention` | keeping the log for subscribers that are away |
//! | [`counts`] | metrics |
//!
//! Internal to Tidegate.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod blocks;
mod columns;
pub mod counts;
mod cursor;
mod events;
mod filter;
mod health;
mod held;
mod hub;
mod named;
mod outbox;
mod parts;
mod position;
mod reader;
mod request;
mod retention;
mod route;
mod rows;
mod start;
mod subscriber;

pub use events::end as end_event;
pub use named::Named;
pub use parts::Parts;
pub use position::START;
pub use retention::Retention;
pub use route::{Feed, refusal, router};
