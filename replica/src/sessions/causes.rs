//! How the [`Cause`] of a failure travels from the primary to the replica that has forwarded the call.

use tidegate_engine::{Cause, Session};
use tidegate_proto::peer::v1::{SessionCause, SessionReplyExtension};

use crate::previous_release;
use crate::wire::Answer;

const ON_THE_WIRE: [(Cause, SessionCause); 3] = [
    (Cause::Handover, SessionCause::Handover),
    (Cause::Killed, SessionCause::Killed),
    (Cause::TimeLimit, SessionCause::TimeLimit),
];

/// Adds the cause to an answer that reports a failure: as a value if the replica has asked for that, or else as words.
pub(super) fn attach(
    session: &Session,
    answer: &mut Answer,
    reply: &mut SessionReplyExtension,
    wants_value: bool,
) {
    let (Answer::Failed(failure) | Answer::Results(_, Some(failure))) = answer else {
        return;
    };
    let cause = session.cause_of(&failure.code);
    if wants_value {
        reply.result_not_held = Some(cause == Some(Cause::ResultNotHeld));
        let known = ON_THE_WIRE.iter().find(|(own, _)| Some(*own) == cause);
        reply.set_cause(known.map_or(SessionCause::Unspecified, |(_, sent)| *sent));
    } else {
        previous_release::spell_out(cause, &failure.code, &mut failure.message);
    }
}

/// The cause of the failure that an answer reports. The message counts only if the primary has sent no value.
pub(super) fn read(answer: &Answer, reply: &SessionReplyExtension) -> Option<Cause> {
    let (Answer::Failed(failure) | Answer::Results(_, Some(failure))) = answer else {
        return None;
    };
    let guess = || previous_release::result_not_held(&failure.code, &failure.message);
    if reply.result_not_held.unwrap_or_else(guess) {
        return Some(Cause::ResultNotHeld);
    }
    if reply.cause.is_none() {
        return previous_release::cause_of(&failure.code, &failure.message);
    }
    let known = ON_THE_WIRE.iter().find(|(_, sent)| *sent == reply.cause());
    known.map(|(own, _)| *own)
}
