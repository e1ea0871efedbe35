//! `LAST_INSERT_ID(x)`: its value is x, which the session then remembers.
//!
//! The engine cannot tell the session, so x is computed once more by a step before the statement; an upsert returns the
//! column that it assigns x to. That is right for one call that is evaluated for each row. Any other is refused.

use sqlparser::ast::{
    BinaryOperator as Op, Expr, Function, FunctionArguments, Query, SelectItem, SetExpr,
};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::role::Role;
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Step};

use super::Translator;
use super::sql::{Sql, Trait};
use super::typed::Typed;
use super::value_type::Type;

impl Translator<'_> {
    /// Lets the first call among these values be translated.
    pub fn allow_chosen_id<'e>(&mut self, values: impl IntoIterator<Item = &'e Expr>) {
        self.statement.id_call = values.into_iter().find_map(certain_call).map(address);
    }

    /// The same for a SELECT that has only a select list.
    pub(super) fn allow_chosen_id_in_query(&mut self, query: &Query) {
        if let SetExpr::Select(select) = query.body.as_ref()
            && select.from.is_empty()
            && select.selection.is_none()
        {
            self.allow_chosen_id(select.projection.iter().filter_map(|item| match item {
                SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => {
                    Some(expr)
                }
                _ => None,
            }));
        }
    }

    /// The value of a call.
    pub(super) fn choose_id(&mut self, call: &Function, x: &Expr) -> Result<Typed, MysqlError> {
        if self.statement.id_call != Some(address(call)) {
            return Err(MysqlError::unsupported(
                "LAST_INSERT_ID(x) twice, under a condition, in a query of tables or in a write of several tables",
            ));
        }
        let mut value = self.expression(x)?;
        if value.class != Class::Integer {
            value = self.cast_value(&value, Type::of(Class::Integer));
        }
        self.statement.chosen_id = Some(value.sql.clone());
        Ok(value)
    }

    /// The step for the call that was translated, if there was one. `rows` follows its select list.
    pub fn chosen_id_step(&mut self, rows: &Sql) -> Result<Option<Step>, MysqlError> {
        let Some(x) = self.statement.chosen_id.take() else {
            return Ok(None);
        };
        let (sql, parameters) = (
            format!("SELECT {x}{rows}"),
            self.statement.parameters.clone(),
        );
        let step = self.step(sql, Answers::Keep).with_role(Role::ChoosesId);
        if x.has(Trait::Random)
            || rows.has(Trait::Random)
            || step.parameters.contains(&Parameter::Uuid)
            || parameters.contains(&Parameter::LastId)
        {
            return Err(MysqlError::unsupported(
                "LAST_INSERT_ID(x) with a random value or beside LAST_INSERT_ID()",
            ));
        }
        self.statement.parameters = parameters;
        Ok(Some(step))
    }
}

/// A call that is evaluated whenever this value is.
fn certain_call(value: &Expr) -> Option<&Function> {
    match value {
        Expr::Function(call) => is_choice(call).then_some(call),
        Expr::Nested(inner) => certain_call(inner),
        Expr::BinaryOp {
            left,
            op: Op::Plus | Op::Minus | Op::Multiply,
            right,
        } => certain_call(left).or_else(|| certain_call(right)),
        _ => None,
    }
}

/// True for `LAST_INSERT_ID(x)`.
pub fn is_choice(call: &Function) -> bool {
    matches!(&call.args, FunctionArguments::List(list) if list.args.len() == 1)
        && bare(&call.name).eq_ignore_ascii_case("last_insert_id")
}

fn address(call: &Function) -> usize {
    std::ptr::from_ref(call).addr()
}
