//! GET_LOCK and its relatives, and SLEEP.
//!
//! A call may wait, so the engine cannot compute it. A step before the query computes its arguments, the server makes
//! the call, and the query gets the result as a parameter. That is right only for a call that is evaluated exactly
//! once; any other is refused.

use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Query,
    SelectItem, SetExpr,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::role::Role;
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Step};

use super::Translator;
use super::declared::is_declared_call;
use super::scope::Scope;
use super::typed::Typed;

/// Each function, with the number of its arguments.
const FUNCTIONS: [(&str, usize); 6] = [
    ("sleep", 1),
    ("get_lock", 2),
    ("release_lock", 1),
    ("release_all_locks", 0),
    ("is_free_lock", 1),
    ("is_used_lock", 1),
];

impl Translator<'_> {
    /// The steps for the calls in a SELECT that has only a select list.
    pub(super) fn lock_steps(&mut self, query: &Query) -> Result<Vec<Step>, MysqlError> {
        let mut calls = Vec::new();
        if let SetExpr::Select(select) = query.body.as_ref()
            && select.from.is_empty()
            && select.selection.is_none()
        {
            for item in &select.projection {
                if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item
                {
                    certain_calls(expr, &mut calls);
                }
            }
        }
        calls.into_iter().map(|call| self.lock_step(call)).collect()
    }

    fn lock_step(&mut self, call: &Function) -> Result<Step, MysqlError> {
        let (name, args) = (name_of(call), arguments(call));
        if !FUNCTIONS.contains(&(name.as_str(), args.len())) {
            let message =
                format!("Incorrect parameter count in the call to native function '{name}'");
            return Err(MysqlError::of(
                errors::WRONG_PARAMCOUNT_TO_NATIVE_FCT,
                message,
            ));
        }
        self.scopes.push(Scope::default());
        let args = self.expressions(args);
        self.scopes.pop();
        let args: String = args?.iter().map(|arg| format!(", {}", arg.sql)).collect();
        self.statement
            .lock_calls
            .push(std::ptr::from_ref(call).addr());
        let sql = format!("SELECT '{name}'{args}");
        Ok(self
            .step(sql, Answers::Keep)
            .with_role(Role::CallsLockFunction))
    }

    /// The result of a lock function; `None` for another function.
    pub(super) fn lock_result(
        &mut self,
        name: &str,
        call: &Function,
    ) -> Result<Option<Typed>, MysqlError> {
        if !is_lock_function(name) {
            return Ok(None);
        }
        let address = std::ptr::from_ref(call).addr();
        let Some(at) = self
            .statement
            .lock_calls
            .iter()
            .position(|known| *known == address)
        else {
            return Err(MysqlError::unsupported(&format!(
                "{name}() in a statement with tables, in a subquery or under a condition"
            )));
        };
        Ok(Some(Typed::new(
            self.bind(Parameter::Kept(at)),
            Class::Integer,
        )))
    }
}

/// Collects the calls that are evaluated whatever the values are, in the order of their evaluation.
fn certain_calls<'e>(expr: &'e Expr, calls: &mut Vec<&'e Function>) {
    match expr {
        Expr::Nested(expr)
        | Expr::IsNull(expr)
        | Expr::IsNotNull(expr)
        | Expr::UnaryOp { expr, .. }
        | Expr::Cast { expr, .. } => certain_calls(expr, calls),
        Expr::BinaryOp { left, op, right } => {
            certain_calls(left, calls);
            if !matches!(op, BinaryOperator::And | BinaryOperator::Or) {
                certain_calls(right, calls);
            }
        }
        Expr::Case {
            operand,
            conditions,
            ..
        } => {
            if let Some(first) = operand
                .as_deref()
                .or(conditions.first().map(|it| &it.condition))
            {
                certain_calls(first, calls);
            }
        }
        Expr::Function(call) => {
            // A declared type stands before its value.
            let at = usize::from(is_declared_call(&name_of(call)));
            if let Some(first) = arguments(call).get(at) {
                certain_calls(first, calls);
            }
            if is_lock_function(&name_of(call)) {
                calls.push(call);
            }
        }
        _ => {}
    }
}

fn is_lock_function(name: &str) -> bool {
    FUNCTIONS.iter().any(|(known, _)| *known == name)
}

fn name_of(call: &Function) -> String {
    bare(&call.name).to_ascii_lowercase()
}

fn arguments(call: &Function) -> Vec<&Expr> {
    let FunctionArguments::List(list) = &call.args else {
        return Vec::new();
    };
    let plain = list.args.iter().filter_map(|arg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
        _ => None,
    });
    plain.collect()
}
