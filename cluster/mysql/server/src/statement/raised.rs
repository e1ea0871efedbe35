//! Gathers the warnings of one run of a statement: from its translation, its parameters and the engine.

use tidegate_engine::Value;
use tidegate_mysql_dialect::{
    Answers, Moment, MysqlError, Outline, Parameter, ProcessList, Role, Step, Variant,
};
use tidegate_mysql_functions::expect::UNEXPECTED;
use tidegate_mysql_functions::warnings::{KEPT_MAX, Warnings};
use tidegate_mysql_functions::{errors, report, warnings};
use tidegate_mysql_wire::words::words;

use super::Execution;

/// How the message about a stored value ends, before the number.
const AT_ROW: &str = " at row ";

/// Of one plan.
#[derive(Default)]
pub(super) struct Raised {
    /// From constants and parameters, which are converted once.
    pub early: Warnings,
    pub by_engine: Warnings,
}

impl Raised {
    /// For an UPDATE, in which MySQL stores a constant for each row that it matches.
    pub fn repeat_early(&mut self, matched: u64) {
        for (level, code, message) in std::mem::take(&mut self.early).kept {
            let Some((what, _)) = place_of(&message) else {
                let is_stored = matches!(code, errors::BAD_NULL | errors::NO_DEFAULT_FOR_FIELD);
                let times = if is_stored { matched } else { 1 };
                self.early.push_times(times, level, code, || message);
                continue;
            };
            let named = matched.min(KEPT_MAX as u64);
            for row in 1..=named {
                self.early
                    .push(level, code, || format!("{what}{AT_ROW}{row}"));
            }
            self.early
                .push_times(matched - named, level, code, String::new);
        }
    }

    /// In the order of their rows, which follow so many of earlier pieces.
    pub fn in_order(self, rows_before: u64) -> Warnings {
        let (mut all, of_engine) = (self.early, self.by_engine.count);
        all.append(self.by_engine);
        if all.count > of_engine {
            (all.kept).sort_by_key(|(.., message)| place_of(message).map(|(_, row)| row));
        }
        for (.., message) in &mut all.kept {
            shift_row(message, rows_before);
        }
        all
    }
}

/// Makes the row that a message about a piece names that of the whole statement.
pub(super) fn shift_row(message: &mut String, rows_before: u64) {
    if let Some((what, row)) = place_of(message) {
        *message = format!("{what}{AT_ROW}{}", row.saturating_add(rows_before));
    }
}

fn place_of(message: &str) -> Option<(&str, u64)> {
    let (what, row) = message.rsplit_once(AT_ROW)?;
    Some((what, row.parse().ok()?))
}

/// True for a step that may compute the client's expressions.
pub(super) fn can_warn(step: &Step) -> bool {
    match step.is_ddl {
        true => (words(&step.sql, 1).iter()).any(|verb| verb.is("INSERT") || verb.is("UPDATE")),
        false => !step.explains() && !matches!(step.answers, Answers::RowsAsTheyCome),
    }
}

/// True for a step whose expressions another one computes too, so that its warnings would count twice.
pub(super) fn is_auxiliary(step: &Step) -> bool {
    let looks = step.must_be_empty || matches!(step.answers, Answers::Keep | Answers::FoundRows);
    looks && matches!(step.role, None | Some(Role::ChoosesId))
}

impl Execution<'_> {
    /// The values for a step's parameters, and what their conversion raises.
    pub(super) fn bind(
        &self,
        (step, outline): (&Step, &Outline),
        given: &[Value],
        moment: &Moment<'_>,
    ) -> Result<(Vec<Value>, Warnings), MysqlError> {
        let value = |parameter: &Parameter| {
            if let Parameter::Fitted(at, _) = parameter {
                report::set_row(outline.row_of(*at));
            }
            match ProcessList::is_asked_by(parameter) {
                true if self.session.is_guest() => Err(MysqlError::unsupported(
                    "this use of PROCESSLIST through another shard",
                )),
                true => Ok(self.session.process_list(true).json()),
                false => parameter.value(given, moment),
            }
        };
        let all = || step.parameters.iter().map(value).collect::<Result<_, _>>();
        let (values, raised, failure) = warnings::collect_with_failure(all);
        if values.is_err()
            && outline.is_strict
            && outline.has_set()
            && self.variant == Variant::Usual
        {
            // The exact plan fails only if a row takes the value.
            return Err(MysqlError::of(errors::NOT_SUPPORTED_YET, UNEXPECTED));
        }
        outline.check(failure)?;
        Ok((values?, raised))
    }
}
