//! What a source tells of its copy beside its description, and what it withholds while that copy is damaged.
//!
//! Both directions use metadata of Describe.

use tidegate_engine::adapter::Connection;
use tidegate_engine::batch::rejoin;
use tidegate_engine::damage::Kind;
use tidegate_engine::exits::{Purpose, Ruling};
use tidegate_engine::{Engine, ReadView, Role, Seq, names};
use tonic::metadata::{MetadataMap, MetadataValue};

use crate::dial;
use crate::error::Result;
use crate::ids::NodeId;
use crate::settings::Settings;
use crate::wire::{Asking, Description};

/// An answer names its [`Condition`] under this key.
const CONDITION_METADATA: &str = "tidegate-copy";
/// A request with this key asks the source to check its indexes.
const SUSPECT_METADATA: &str = "tidegate-suspect";

/// How far a follower can rely on a source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    /// It is sound and the primary, so it holds every acknowledged write.
    Leads,
    /// It knows of no damage, but it is not the primary, or has no lease.
    Follows,
    /// Some of its reads fail. The rows that it does send are right.
    Damaged,
    /// It is damaged in a way that lets it send wrong rows.
    Misleading,
}

/// A source as it has described itself.
pub(crate) struct Examined {
    pub description: Description,
    pub condition: Condition,
}

impl Condition {
    const WORDS: [(Self, &str); 4] = [
        (Self::Leads, "leads"),
        (Self::Follows, "follows"),
        (Self::Damaged, "damaged"),
        (Self::Misleading, "misleading"),
    ];

    pub(crate) fn of(engine: &Engine) -> Self {
        let leads = engine.role() == Role::Primary && engine.options().lease.is_valid();
        match engine.damage().map(|damage| damage.kind) {
            Some(Kind::Index | Kind::Edited) => Self::Misleading,
            Some(_) => Self::Damaged,
            None if leads => Self::Leads,
            None => Self::Follows,
        }
    }

    pub(crate) fn is_damaged(self) -> bool {
        matches!(self, Self::Damaged | Self::Misleading)
    }

    pub(crate) fn put(self, answer: &mut MetadataMap) {
        let word = MetadataValue::from_static(Self::WORDS[self as usize].1);
        answer.insert(CONDITION_METADATA, word);
    }
}

/// Asks a source for its description and condition. If this node `suspects` it, the source checks its indexes.
pub(crate) async fn examine(
    url: &str,
    asking: &NodeId,
    settings: &Settings,
    suspects: bool,
) -> Result<Examined> {
    let mut request = dial::request(Asking::named(asking.as_str()).encode());
    if suspects {
        let yes = MetadataValue::from_static("1");
        request.metadata_mut().insert(SUSPECT_METADATA, yes);
    }
    let (metadata, reply, _) = dial::send(url, request, settings).await?.into_parts();
    let description = Description::decode(reply)?;
    let condition = match metadata.get(CONDITION_METADATA) {
        Some(told) => (Condition::WORDS.iter())
            .find(|(_, word)| told.as_bytes() == word.as_bytes())
            .map_or(Condition::Damaged, |(condition, _)| *condition),
        None if description.role == "primary" => Condition::Leads,
        None => Condition::Follows,
    };
    Ok(Examined {
        description,
        condition,
    })
}

pub(crate) fn is_suspicion(request: &MetadataMap) -> bool {
    request.contains_key(SUSPECT_METADATA)
}

/// Says why this copy gives no stream from this position, if it gives none. Blocks.
pub(crate) fn against_stream(
    engine: &Engine,
    connection: &mut Connection,
    from: Seq,
) -> Option<String> {
    let store = engine.store();
    let refusal = store.condition(Purpose::Stream, Ruling::No).or_else(|| {
        let condition = store.condition(Purpose::Stream, Ruling::Check)?;
        let view = ReadView::begin(connection, store.gate());
        let touched = view.and_then(|mut view| rejoin::tail(&mut view, from));
        let has_all_rows = touched.is_ok_and(|it| !it.keys().any(|table| names::is_user(table)));
        (!has_all_rows).then_some(condition)
    });
    refusal.map(|it| format!("the source {}", it.words()))
}
