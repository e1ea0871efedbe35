//! Calls of stored functions. The query looks their results up, and the session computes those that it lacks.

use std::ops::ControlFlow;

use sqlparser::ast::{Expr, Function, Query, SetExpr, Visit, Visitor};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::stored::{SHARED, SINGLE, label};
use tidegate_mysql_schema::declared::{RESULTS, call_in_write, table_of_variable};
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::program::{Kind, unknown};
use tidegate_mysql_schema::types::{Definitions, MysqlError};

use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Typed;
use super::{Translator, Variant};

/// The families of built-in functions of which some or all are not supported.
const NATIVE_PREFIXES: [&str; 6] = ["st_", "mbr", "json_", "gtid_", "ps_", "wsrep_"];

struct Survey<'a> {
    definitions: &'a Definitions,
    queries: usize,
    has_call: bool,
}

impl Visitor for Survey<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.queries += 1;
        match self.queries {
            1 => ControlFlow::Continue(()),
            _ => ControlFlow::Break(()),
        }
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if let Expr::Function(call) = expr {
            self.has_call |= self
                .definitions
                .program(Kind::Function, &bare(&call.name))
                .is_some();
        }
        ControlFlow::Continue(())
    }
}

impl Translator<'_> {
    /// Notes whether a query has stored functions, and neither tables nor subqueries.
    pub(super) fn note_single_calls(&mut self, query: &Query) {
        let definitions = self.context.definitions;
        let (SetExpr::Select(select), true) = (query.body.as_ref(), definitions.has_programs())
        else {
            return;
        };
        let mut survey = Survey {
            definitions,
            queries: 0,
            has_call: false,
        };
        self.statement.has_single_calls = query.visit(&mut survey).is_continue()
            && survey.has_call
            && select
                .from
                .iter()
                .all(|it| it.to_string().eq_ignore_ascii_case("DUAL"));
        if self.statement.has_single_calls && self.statement.variant == Variant::Usual {
            // A second plan would call the functions again.
            self.statement.variant = Variant::Exact;
        }
    }

    /// Translates a call that is not built in. `args` is `None` if it has more than a list of expressions.
    pub(super) fn stored_call(
        &mut self,
        call: &Function,
        args: Option<Vec<&Expr>>,
    ) -> Result<Typed, MysqlError> {
        let (definitions, database) = (self.context.definitions, self.context.database);
        let name = self
            .table_name(&call.name)
            .map_err(|_| MysqlError::unsupported("functions of another database"))?;
        let program = definitions.program(Kind::Function, &name);
        let Some((program, returns)) = program.and_then(|it| Some((it, it.returns.as_ref()?)))
        else {
            return Err(
                match call.name.0.len() > 1 || (definitions.has_programs() && !is_native(&name)) {
                    true => unknown(Kind::Function, database, &name),
                    false => {
                        MysqlError::unsupported(&format!("the function {}()", name.to_uppercase()))
                    }
                },
            );
        };
        let refused =
            || MysqlError::unsupported(&format!("this call of the stored function {name}()"));
        let args = args
            .filter(|_| !self.is_in_definition())
            .ok_or_else(refused)?;
        if args.len() != program.parameters.len() {
            let message = format!(
                "Incorrect number of arguments for FUNCTION {database}.{name}; expected {}, got {}",
                program.parameters.len(),
                args.len()
            );
            return Err(MysqlError::of(errors::SP_WRONG_NO_OF_ARGS, message));
        }
        if self.site.is_write && self.statement.fit.is_none() {
            return Err(call_in_write());
        }
        let short_ids = self.statement.short_ids;
        let (args, result) = (self.expressions(args)?, table_of_variable(returns));
        let Some(fit) = self.statement.fit else {
            // The definition of a view needs only the type.
            let sql = compose(
                "mysql_warn(NULL, {}, 1)",
                &[&self.bind_text(&refused().text())],
            );
            return Ok(self.read_as(&result, sql).over(&args));
        };
        // Each round draws the same random values, but may count differently.
        let may_count = self.statement.variables.is_some() || self.statement.short_ids > short_ids;
        if may_count && args.iter().any(|it| it.sql.has(Trait::Random)) {
            return Err(MysqlError::unsupported(
                "UUID_SHORT() or an assigned variable as the argument of a stored function here",
            ));
        }
        let (mut all, is_strict) = (
            vec![self.head_of_call(call, &program.name, &args)],
            self.context.modes.strict,
        );
        for (parameter, value) in program.parameters.iter().zip(&args) {
            all.push(fit(
                self,
                &table_of_variable(&parameter.column),
                value,
                is_strict,
            )?);
        }
        let sql = (all.joined(", ") + ")").marked(Trait::StoredCall);
        let mut made = self.read_as(&result, sql).over(&args);
        // Only beside a column or a variable does 24 mean the year 2024.
        if made.is_year() {
            made.origin = None;
        }
        Ok(made)
    }

    /// Writes a call up to its own arguments.
    fn head_of_call(&mut self, call: &Function, name: &str, args: &[Typed]) -> Sql {
        self.note_work(self.statement.parameters.len());
        let bound = self
            .statement
            .parameters
            .iter()
            .position(|it| *it == RESULTS);
        let results = bound.map_or_else(|| self.bind(RESULTS), Sql::parameter);
        let next = self.statement.call_places.len();
        let (function, place) = match self.statement.has_single_calls {
            true => (SINGLE, format!("{call:p}")),
            // The same call in GROUP BY and in the select list must have the same text.
            false => (SHARED, likeness(name, args)),
        };
        self.note_work(place.len());
        let place = *self.statement.call_places.entry(place).or_insert(next);
        compose(
            "{}({}, {}, CASE WHEN 0 THEN {} END",
            &[&function, &label(name), &place, &results],
        )
    }
}

/// Returns a text that is equal for calls which differ only in parameters.
fn likeness(name: &str, args: &[Typed]) -> String {
    let all = Vec::from_iter(args.iter().map(Typed::operand)).joined(", ");
    let text = format!("f{name}({all})");
    text.split('?')
        .map(|part| part.trim_start_matches(|it: char| it.is_ascii_digit()))
        .collect()
}

/// Joins the terms of an AND or an OR so that none is computed after one has given the result `decided`.
pub(super) fn in_turn(terms: &[Typed], decided: u8) -> Sql {
    let tests = terms.iter().map(|term| {
        compose(
            " WHEN (NOT {}) <> {decided} THEN {decided}",
            &[&term.operand(), &decided],
        )
    });
    let unknown = terms
        .iter()
        .map(|term| compose(" WHEN {} IS NULL THEN NULL", &[&term.operand()]));
    compose(
        "CASE{} ELSE {} END",
        &[&Sql::from_iter(tests.chain(unknown)), &(1 - decided)],
    )
}

/// Returns true for a function of MySQL or MariaDB that is not supported. No handler of a program may catch its error.
fn is_native(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    NATIVE_PREFIXES.iter().any(|it| name.starts_with(*it))
        || include_str!("unsupported_functions.txt")
            .split_whitespace()
            .any(|it| it == name)
}
