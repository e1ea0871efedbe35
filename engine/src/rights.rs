//! What a session may do.

use crate::error::{Error, Result};
use crate::names;
use crate::options::Options;
use crate::statement_gate::{BeginKind, Kind, SchemaFacts, can_reach};

pub use tidegate_sql::builtins::DEFINITIONS_TABLE;

/// Returns the tables whose rows count as a part of the schema.
fn protected_tables(options: &Options) -> impl Iterator<Item = &'static str> {
    let is_protected = options.protects_migrations;
    std::iter::once(DEFINITIONS_TABLE).chain(is_protected.then_some("tidegate_migrations"))
}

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
    fn needed(kind: &Kind, options: &Options) -> Self {
        match kind {
            Kind::Write(info)
                if protected_tables(options).any(|it| names::same(&info.table, it)) =>
            {
                Self::Schema
            }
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

    /// Refuses a statement that goes beyond them, by itself or by what it sets off under this schema.
    pub(crate) fn check(self, kind: &Kind, facts: &SchemaFacts, options: &Options) -> Result<()> {
        self.require(Self::needed(kind, options))?;
        match kind {
            Kind::Write(info)
                if info.sets_off_more
                    && protected_tables(options).any(|it| can_reach(facts, &info.table, it)) =>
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
