//! Compiles a statement within the node's memory (ADR 478).

use turso_core as tc;
use turso_parser::ast::{Cmd, Stmt};

use super::compile_cost::{BYTES_MAX, Cost, DEPTH_MAX};
use super::translate::from_core_error;
use super::{Connection, resolution, stepped_cascades};
use crate::error::{Error, Result};
use crate::memory::fits_idle_node;
use crate::request_cost::{Admission, admit_now};

/// Programs of at most this size are compiled without a claim.
const UNCLAIMED_BYTES: usize = 2 << 20;
/// A cascade whose programs are larger runs in steps, if that halves them.
const UNSTEPPED_BYTES_MAX: usize = 4 << 20;

impl Connection {
    /// Returns the statement, and the estimated bytes of the programs of its triggers and actions.
    pub(super) fn compile_bounded(&mut self, sql: &str) -> Result<(tc::Statement, usize)> {
        let (Some(command), end) = resolution::parse(sql).map_err(from_core_error)? else {
            return Ok((self.inner.prepare(sql).map_err(from_core_error)?, 0));
        };
        let sql = sql[..end].trim();
        let (Cmd::Stmt(statement)
        | Cmd::Explain(statement)
        | Cmd::ExplainQueryPlan {
            stmt: statement, ..
        }) = &command;
        if !Cost::concerns(statement) {
            return self.compile_claimed(command, sql, &Cost::default());
        }
        self.inner.maybe_update_schema();
        // The engine would compile the statement again under a later schema, without counting.
        self.marked_under = Some(self.inner.current_schema().schema_version);
        let cost = self.cost_of(statement);
        if (cost.bytes > UNSTEPPED_BYTES_MAX || cost.is_too_deep) && self.has_foreign_keys() {
            let edits = stepped_cascades::edits(&self.inner.current_schema(), statement)?;
            let in_steps = |it: &mut Self| {
                let stepped = it.cost_of(statement);
                let is_better = cost.is_too_deep || stepped.bytes < cost.bytes / 2;
                let compile = || it.compile_claimed(command.clone(), sql, &stepped);
                is_better.then(compile).transpose()
            };
            if !edits.is_empty()
                && let Some(compiled) = self.run_under(edits, in_steps)?
            {
                return Ok(compiled);
            }
        }
        self.compile_claimed(command, sql, &cost)
    }

    fn cost_of(&self, statement: &Stmt) -> Cost {
        Cost::of(
            &self.inner.current_schema(),
            statement,
            self.has_foreign_keys(),
        )
    }

    fn compile_claimed(
        &self,
        command: Cmd,
        sql: &str,
        cost: &Cost,
    ) -> Result<(tc::Statement, usize)> {
        let _admission = admit(cost)?;
        let statement = self.inner.prepare_translated_cmd(command, sql);
        Ok((statement.map_err(from_core_error)?, cost.bytes))
    }
}

/// Claims the memory of the programs. The caller may hold the write lock, so it does not wait.
fn admit(cost: &Cost) -> Result<Admission> {
    let explain = |problem: String| {
        format!(
            "the triggers and foreign key actions of this statement {problem}. Each is compiled once for every way that \
             leads to it, most often: {}. Nothing was run: see \"Cascades and triggers\" in docs/limits.md",
            cost.most_repeated.join(", ")
        )
    };
    let mib = cost.bytes.div_ceil(1 << 20);
    let problem = match cost.bytes {
        _ if cost.is_too_deep => format!("call each other more than {DEPTH_MAX} levels deep"),
        bytes if bytes <= UNCLAIMED_BYTES => return Ok(Admission::default()),
        ..=BYTES_MAX => match admit_now(cost.bytes) {
            Ok(admission) => return Ok(admission),
            Err(Error::Overloaded(_)) if fits_idle_node(cost.bytes) => {
                let problem = format!(
                    "need about {mib} MiB of memory, which this node does not have free now"
                );
                return Err(Error::Overloaded(explain(problem)));
            }
            Err(_) => {
                format!("need about {mib} MiB of memory, which is more than node.memory leaves")
            }
        },
        _ => format!("need more than {} MiB of memory", BYTES_MAX >> 20),
    };
    Err(Error::TooLarge(explain(problem)))
}
