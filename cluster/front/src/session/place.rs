//! Where a statement runs, and what is lost with the connection. Pure.

use tidegate_engine::statement_gate::{BeginKind, Kind};

/// Where a statement runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Here,
    There(Stake),
}

/// What is at stake when the connection is lost in the middle; of several the greatest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stake {
    /// Nothing is committed by it.
    Nothing,
    /// Something may be, or the transaction goes on: RELEASE of a savepoint.
    Release,
    /// Something may be.
    Commit,
}

/// Where a statement outside a transaction runs on a replica.
pub(super) fn place_outside(kind: &Kind, reads_there: bool) -> Place {
    match kind {
        Kind::Read | Kind::Begin(BeginKind::ReadOnly) if reads_there => {
            Place::There(Stake::Nothing)
        }
        Kind::Begin(BeginKind::Deferred | BeginKind::Immediate) | Kind::Savepoint(_) => {
            Place::There(Stake::Nothing)
        }
        Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. } => Place::There(Stake::Commit),
        Kind::Empty
        | Kind::Read
        | Kind::Begin(BeginKind::ReadOnly)
        | Kind::ForeignKeys(_)
        | Kind::Commit
        | Kind::Rollback
        | Kind::Release(_)
        | Kind::RollbackTo(_) => Place::Here,
    }
}

/// What a statement inside a forwarded transaction puts at stake. One that is not known here, because
/// it is about the transaction's own tables, commits nothing.
pub(super) fn stake_inside(kind: Option<&Kind>) -> Stake {
    match kind {
        Some(Kind::Commit) => Stake::Commit,
        Some(Kind::Release(_)) => Stake::Release,
        _ => Stake::Nothing,
    }
}

/// True for what may end a transaction, or change what the statements behind it mean. One that is not known
/// here does not.
pub(super) fn may_end_transaction(kind: Option<&Kind>) -> bool {
    !matches!(
        kind,
        None | Some(Kind::Read | Kind::Write(_) | Kind::Ddl(_) | Kind::Empty)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_run_here_unless_this_node_is_behind_its_session() {
        assert_eq!(place_outside(&Kind::Read, false), Place::Here);
        let there = Place::There(Stake::Nothing);
        assert_eq!(place_outside(&Kind::Read, true), there);
    }

    #[test]
    fn transactions_run_on_the_primary_unless_they_only_read() {
        let begin = |kind| place_outside(&Kind::Begin(kind), false);
        assert_eq!(begin(BeginKind::ReadOnly), Place::Here);
        for kind in [BeginKind::Deferred, BeginKind::Immediate] {
            assert_eq!(begin(kind), Place::There(Stake::Nothing));
        }
        let savepoint = Kind::Savepoint("a".into());
        assert_eq!(
            place_outside(&savepoint, false),
            Place::There(Stake::Nothing)
        );
    }

    #[test]
    fn only_what_can_commit_is_indeterminate_when_lost() {
        assert_eq!(stake_inside(Some(&Kind::Commit)), Stake::Commit);
        let release = Kind::Release("a".into());
        assert_eq!(stake_inside(Some(&release)), Stake::Release);
        assert_eq!(stake_inside(None), Stake::Nothing);
        assert_eq!(stake_inside(Some(&Kind::Read)), Stake::Nothing);
        assert_eq!(stake_inside(Some(&Kind::Rollback)), Stake::Nothing);
    }
}
