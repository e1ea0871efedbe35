//! What a session may do. Pure.

use crate::error::{Error, Result};
use crate::names;
use crate::statement_gate::{BeginKind, Kind, SchemaFacts, can_reach};

pub use tidegate_sql::builtins::DEFINITIONS_TABLE;

/// What a session may do. Each includes what stands before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Rights {
    /// Read rows.
    Read,
    /// Change rows.
    Write,
    /// Change the schema.
    #[default]
    Schema,
}

impl Rights {
    /// The role that has them.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Schema => "schema",
        }
    }

    /// What a statement asks for.
    pub fn needed(kind: &Kind) -> Self {
        match kind {
            Kind::Write(info) if names::same(&info.table, DEFINITIONS_TABLE) => Self::Schema,
            Kind::Write(_) | Kind::Begin(BeginKind::Immediate) => Self::Write,
            Kind::Ddl(_) | Kind::HeaderPragma { .. } => Self::Schema,
            Kind::Empty
            | Kind::Read
            | Kind::Begin(BeginKind::Deferred | BeginKind::ReadOnly)
            | Kind::Commit
            | Kind::Rollback
            | Kind::Savepoint(_)
            | Kind::Release(_)
            | Kind::RollbackTo(_)
            | Kind::ForeignKeys(_) => Self::Read,
        }
    }

    /// Refuses what goes beyond them.
    pub fn check(self, kind: &Kind) -> Result<()> {
        self.require(Self::needed(kind))
    }

    /// The same, also for what the statement sets off under this schema.
    pub(crate) fn check_under(self, kind: &Kind, facts: &SchemaFacts) -> Result<()> {
        self.check(kind)?;
        match kind {
            Kind::Write(info)
                if info.sets_off_more && can_reach(facts, &info.table, DEFINITIONS_TABLE) =>
            {
                self.require(Self::Schema)
            }
            _ => Ok(()),
        }
    }

    /// Refuses what needs more.
    pub(crate) fn require(self, needed: Self) -> Result<()> {
        if needed <= self {
            return Ok(());
        }
        let what = match needed {
            Self::Schema => "changes the schema",
            _ => "writes",
        };
        Err(Error::refused(
            "role",
            format!(
                "this statement {what}, which needs the role `{}`; the token has `{}`. It was not run",
                needed.as_str(),
                self.as_str()
            ),
        ))
    }
}
