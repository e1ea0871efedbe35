//! The options of a forwarded statement, and the report in its result.

use tidegate_engine::StatementOptions;
use tidegate_engine::functions::errors::Code;
use tidegate_engine::functions::report::{Counts, Report};
use tidegate_engine::functions::warnings::{KEPT_MAX, Level, Warnings};
use tidegate_engine::statement_options::{
    Extent, Hint, LockMode, OnLocked, OnWarning, Piece, PlanOptions, ReadLocks, Repeatable,
    Switches,
};
use tidegate_proto::peer::v1 as pb;

use crate::error::{Error, Result};

/// Each value of an enumeration has its number on the wire. Zero stands for none.
const ON_WARNING: [(OnWarning, i32); 2] = [
    (OnWarning::Continue, pb::SessionOnWarning::Continue as i32),
    (OnWarning::Fail, pb::SessionOnWarning::Fail as i32),
];
const PIECES: [(Piece, i32); 2] = [
    (Piece::First, pb::SessionPiece::First as i32),
    (Piece::Next, pb::SessionPiece::Next as i32),
];
const EXTENTS: [(Extent, i32); 4] = [
    (Extent::Everything, pb::SessionExtent::Everything as i32),
    (Extent::WholeTables, pb::SessionExtent::WholeTables as i32),
    (Extent::OuterQuery, pb::SessionExtent::OuterQuery as i32),
    (Extent::NextIds, pb::SessionExtent::NextIds as i32),
];
const ON_LOCKED: [(OnLocked, i32); 2] = [
    (OnLocked::Fail, pb::SessionOnLocked::Fail as i32),
    (OnLocked::Skip, pb::SessionOnLocked::Skip as i32),
];

/// An ordinary statement has no options on the wire.
pub(super) fn put_options(options: &StatementOptions) -> Option<pb::SessionOptions> {
    let (plan, switches, locks) = (&options.plan, options.plan.switches, options.locks);
    let (earlier_position, earlier_digest) = match options.repeatable {
        Some(Repeatable::Earlier { position, digest }) => (Some(position), digest),
        _ => (None, None),
    };
    (options != StatementOptions::NONE).then(|| pb::SessionOptions {
        legacy_alter_table: switches.legacy_alter_table,
        recursive_triggers: switches.recursive_triggers,
        case_sensitive_like: switches.case_sensitive_like,
        foreign_keys: plan.foreign_keys,
        index_hints: plan.hints().iter().map(put_hint).collect(),
        report: put(&ON_WARNING, options.report),
        locks: put(&EXTENTS, locks.map(|it| it.extent)),
        locks_exclusively: locks.is_some_and(|it| it.mode == LockMode::Exclusive),
        on_locked: put(&ON_LOCKED, Some(options.on_locked())),
        piece: put(&PIECES, options.piece),
        is_lasting: options.is_lasting,
        is_untimed: options.is_untimed,
        is_repeatable: options.repeatable.is_some(),
        earlier_position,
        earlier_digest,
    })
}

pub(super) fn take_options(options: Option<pb::SessionOptions>) -> Result<StatementOptions> {
    let Some(options) = options else {
        return Ok(StatementOptions::default());
    };
    let mut plan = PlanOptions {
        switches: Switches {
            legacy_alter_table: options.legacy_alter_table,
            recursive_triggers: options.recursive_triggers,
            case_sensitive_like: options.case_sensitive_like,
        },
        foreign_keys: options.foreign_keys,
        index_hints: None,
    };
    plan.set_hints(options.index_hints.into_iter().map(take_hint));
    let on_locked = take("on_locked", &ON_LOCKED, options.on_locked)?;
    let locks = take("locks", &EXTENTS, options.locks)?.map(|extent| ReadLocks {
        extent,
        mode: match options.locks_exclusively {
            true => LockMode::Exclusive,
            false => LockMode::Shared,
        },
        on_locked: on_locked.unwrap_or(OnLocked::Wait),
    });
    let repeatable = match (options.earlier_position, options.earlier_digest) {
        (Some(position), digest) => Repeatable::Earlier { position, digest },
        (None, _) => Repeatable::Now,
    };
    Ok(StatementOptions {
        plan,
        repeatable: options.is_repeatable.then_some(repeatable),
        report: take("report", &ON_WARNING, options.report)?,
        locks,
        piece: take("piece", &PIECES, options.piece)?,
        is_lasting: options.is_lasting,
        is_untimed: options.is_untimed,
    })
}

pub(super) fn put_report(Report { warnings, counts }: Report) -> pb::SessionReport {
    let warning = |(level, code, message): (Level, Code, String)| pb::SessionWarning {
        is_note: level == Level::Note,
        number: code.number().into(),
        message,
    };
    pb::SessionReport {
        warning_count: warnings.count,
        note_count: warnings.notes,
        warnings: warnings.kept.into_iter().map(warning).collect(),
        rows: counts.rows,
        unchanged: counts.unchanged,
        updated: counts.updated,
        replaced: counts.replaced,
    }
}

pub(super) fn take_report(report: pb::SessionReport) -> Report {
    let warning = |it: pb::SessionWarning| {
        let level = match it.is_note {
            true => Level::Note,
            false => Level::Warning,
        };
        Some((level, Code::of(it.number.try_into().ok()?), it.message))
    };
    let kept = report.warnings.into_iter().take(KEPT_MAX);
    Report {
        warnings: Warnings {
            count: report.warning_count,
            notes: report.note_count,
            kept: kept.filter_map(warning).collect(),
        },
        counts: Counts {
            rows: report.rows,
            unchanged: report.unchanged,
            updated: report.updated,
            replaced: report.replaced,
        },
    }
}

fn put<T: PartialEq>(all: &[(T, i32)], value: Option<T>) -> i32 {
    let found = all.iter().find(|it| Some(&it.0) == value.as_ref());
    found.map_or(0, |it| it.1)
}

/// A statement must not run without an option that it was sent with, so an unknown value is an error.
fn take<T: Copy>(field: &'static str, all: &[(T, i32)], number: i32) -> Result<Option<T>> {
    match all.iter().find(|it| it.1 == number) {
        None if number != 0 => Err(Error::invalid(field, "has an unknown value")),
        found => Ok(found.map(|it| it.0)),
    }
}

fn put_hint(hint: &Hint) -> pb::SessionIndexHint {
    let keys = hint.keys.iter().cloned();
    pb::SessionIndexHint {
        alias: hint.alias.clone(),
        excludes: hint.excludes,
        keys: keys.map(|columns| pb::SessionKey { columns }).collect(),
    }
}

fn take_hint(hint: pb::SessionIndexHint) -> Hint {
    Hint {
        alias: hint.alias,
        excludes: hint.excludes,
        keys: hint.keys.into_iter().map(|key| key.columns).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_option_comes_back_as_it_was() {
        let changes: [fn(&mut StatementOptions); 10] = [
            |it| it.plan.switches.legacy_alter_table = true,
            |it| it.plan.switches.recursive_triggers = true,
            |it| it.plan.switches.case_sensitive_like = true,
            |it| it.plan.foreign_keys = Some(false),
            |it| it.report = Some(OnWarning::Fail),
            |it| it.piece = Some(Piece::Next),
            |it| it.is_lasting = true,
            |it| it.is_untimed = true,
            |it| it.repeatable = Some(Repeatable::Now),
            |it| {
                let (position, digest) = (0, Some(7));
                it.repeatable = Some(Repeatable::Earlier { position, digest });
            },
        ];
        for (change, (extent, _)) in changes.into_iter().zip(EXTENTS.into_iter().cycle()) {
            let mut options = StatementOptions::locking(extent, LockMode::Shared, OnLocked::Skip);
            change(&mut options);
            assert_eq!(take_options(put_options(&options)).unwrap(), options);
        }
        assert_eq!(put_options(StatementOptions::NONE), None);
    }

    #[test]
    fn an_unknown_value_is_not_taken_for_none() {
        let options = pb::SessionOptions {
            locks: 99,
            ..Default::default()
        };
        assert!(take_options(Some(options)).is_err());
    }
}
