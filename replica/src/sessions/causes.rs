//! How the [`Cause`] of a failure travels from the primary to the replica that has forwarded the call.

use tidegate_engine::{Cause, Session};
use tidegate_proto::peer::v1::{SessionCause, SessionReplyExtension};

use crate::wire::Answer;

const ON_THE_WIRE: [(Cause, SessionCause); 3] = [
    (Cause::Handover, SessionCause::Handover),
    (Cause::Killed, SessionCause::Killed),
    (Cause::TimeLimit, SessionCause::TimeLimit),
];

/// Adds the cause to an answer that reports a failure.
pub(super) fn attach(session: &Session, answer: &Answer, reply: &mut SessionReplyExtension) {
    let (Answer::Failed(failure) | Answer::Results(_, Some(failure))) = answer else {
        return;
    };
    let cause = session.cause_of(&failure.code);
    reply.result_not_held = Some(cause == Some(Cause::ResultNotHeld));
    let known = ON_THE_WIRE.iter().find(|(own, _)| Some(*own) == cause);
    reply.set_cause(known.map_or(SessionCause::Unspecified, |(_, sent)| *sent));
}

/// The cause of the failure that a reply reports, if it reports one.
pub(super) fn read(reply: &SessionReplyExtension) -> Option<Cause> {
    if reply.result_not_held() {
        return Some(Cause::ResultNotHeld);
    }
    let known = ON_THE_WIRE.iter().find(|(_, sent)| *sent == reply.cause());
    known.map(|(own, _)| *own)
}
