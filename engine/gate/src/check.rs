//! The rules that hold for any expression and any table that is read, wherever they stand.

use tidegate_sql::{builtins, forms};
use turso_parser::ast::*;

use super::functions::{
    FunctionRule, function_rule, is_kept_out_of_schemas, is_table_function_allowed,
};
use super::place::Place;
use super::refusals;
use super::schema_facts::{SchemaFacts, key};
use super::walk::{self, Reach, Visitor};
use super::weights::Weigher;
use super::workarounds::planner::Signs;
use super::workarounds::{Suspects, in_tables, many_aggregates};
use super::{foreign_keys, mysql_temporary, objects, pragmas, rewrite, search, settings, vectors};
use crate::error::{Error, Result};
use crate::names;

/// Checks what it passes, and rewrites what must not run as it is written.
pub(super) struct Inspector<'f> {
    facts: &'f SchemaFacts,
    place: Place,
    weigher: Weigher,
    /// The statement was changed and must be printed.
    pub rewritten: bool,
    /// It asks for a session's values.
    pub session_values: bool,
    /// It has a subquery in an expression.
    pub subqueries: bool,
    /// It reads an FTS5 table.
    pub searches: bool,
    /// It has an expression that needs one.
    pub needs_search: bool,
    /// Signs that the engine would answer it wrongly.
    pub(super) suspects: Suspects,
    /// Signs that it would answer it slowly.
    pub slow: Signs,
}

impl<'f> Inspector<'f> {
    pub fn new(facts: &'f SchemaFacts, place: Place) -> Self {
        Self {
            facts,
            place,
            weigher: Weigher::default(),
            rewritten: false,
            session_values: false,
            subqueries: false,
            searches: false,
            needs_search: false,
            suspects: Suspects::default(),
            slow: Signs::default(),
        }
    }

    /// Refuses a statement that reads too many tables, or in too deep a nest. Called when
    /// the walk is over.
    pub fn finish(&self) -> Result<()> {
        self.facts.check_weight(self.weigher.weight())
    }

    fn function(&mut self, name: &Name, arguments: usize) -> Result<()> {
        let name = name.as_str();
        if self.place != Place::Statement && is_kept_out_of_schemas(name) {
            return Err(refusals::FUNCTION.refuse(name));
        }
        if self.place == Place::Statement && name == forms::KEY_FUNCTION && arguments == 2 {
            return Ok(());
        }
        if self.place == Place::Statement
            && [builtins::AS_GLOB, builtins::OR_INFINITY].contains(&name)
        {
            return Ok(());
        }
        self.searches |= !self.facts.searches.is_empty() && search::is_match(name);
        if search::is_auxiliary_function(name) {
            return Ok(());
        }
        match function_rule(name) {
            FunctionRule::Allowed => check_arguments(name, arguments),
            FunctionRule::SessionValue(_) => {
                self.session_values = true;
                Ok(())
            }
            FunctionRule::CustomType => Err(refusals::CUSTOM_TYPE.refuse(name)),
            FunctionRule::Refused => Err(refusals::FUNCTION.refuse(name)),
            FunctionRule::Unknown => Err(Error::sql(format!("no such function: {name}"))),
        }
    }

    fn variable(&mut self) -> Result<()> {
        match self.place {
            Place::Statement => Ok(()),
            Place::Schema | Place::Stored => {
                Err(Error::sql("parameters are not allowed in the schema"))
            }
        }
    }

    /// True when the statement must pass the workarounds.
    pub fn is_suspect(&self) -> bool {
        self.suspects.any() || many_aggregates::are_too_many(self.weigher.weight(), self.facts)
    }

    /// A table that is read by name.
    fn table(&mut self, table: &QualifiedName) -> Result<()> {
        let name = table.name.as_str();
        if objects::is_temp_schema_table(name) && self.place == Place::Statement {
            return Ok(());
        }
        objects::check_object(table)?;
        if objects::is_schema_table(name) || objects::is_sequence_table(name) {
            if self.place == Place::Schema {
                return Err(refusals::SCHEMA_TABLE_IN_SCHEMA.refuse(name));
            }
        } else if names::same(name, names::STATISTICS_TABLE) && self.place == Place::Statement {
            // Where it does not exist, the engine says so.
        } else if names::is_reserved(name) {
            return Err(Error::sql(format!("no such table: {name}")));
        } else if self.is_pragma_answered(name)? {
            return Ok(());
        } else if key(name).starts_with("pragma_") && !is_table_function_allowed(name) {
            return Err(refusals::TABLE_FUNCTION.refuse(name));
        }
        self.searches |= self.facts.is_searched(name);
        self.suspects.table(name, self.facts);
        self.slow.table(name, self.facts);
        self.weigher.add(name);
        Ok(())
    }

    /// A `pragma_…` function that becomes the SELECT of its answer.
    fn is_pragma_answered(&mut self, name: &str) -> Result<bool> {
        if self.place == Place::Statement && names::same(name, "pragma_foreign_key_check") {
            foreign_keys::check_query(self.facts, None)?;
        }
        let answer = pragmas::as_select(name, self.facts);
        let answer = answer.filter(|_| self.place == Place::Statement);
        self.session_values |= answer.as_deref().is_some_and(settings::is_asked_by);
        Ok(answer.is_some())
    }

    fn table_function(&mut self, name: &QualifiedName, args: &[Box<Expr>]) -> Result<()> {
        objects::check_schema(name)?;
        let function = name.name.as_str();
        if self.facts.search_table(function).is_some() {
            return self.table(name);
        }
        if args.is_empty() && self.is_pragma_answered(function)? {
            return Ok(());
        }
        if names::same(function, vectors::TOP_K) {
            return Err(vectors::misplaced());
        }
        let is_temp_schema =
            self.place == Place::Statement && objects::is_temp_schema_table(function);
        if !is_table_function_allowed(function) && !is_temp_schema {
            return Err(refusals::TABLE_FUNCTION.refuse(function));
        }
        for arg in args {
            match arg.as_ref() {
                Expr::Literal(Literal::String(text)) => {
                    objects::check_name(text.trim_matches('\''))?;
                }
                Expr::Id(name) if name.quoted() => objects::check_name(name.as_str())?,
                _ => {}
            }
        }
        self.weigher.add(function);
        Ok(())
    }

    fn source(&mut self, source: &SelectTable) -> Result<()> {
        match source {
            SelectTable::Table(name, alias, _) => {
                check_alias(alias)?;
                self.table(name)
            }
            SelectTable::TableCall(name, args, alias) => {
                check_alias(alias)?;
                self.table_function(name, args)
            }
            SelectTable::Select { lateral: true, .. } => {
                Err(Error::sql("near \"LATERAL\": syntax error"))
            }
            SelectTable::Select { alias, .. } | SelectTable::Sub(_, alias) => check_alias(alias),
        }
    }
}

impl Visitor for Inspector<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        // So early that the catalogue is filtered there too.
        self.rewritten |= self.place == Place::Statement && in_tables::fix(expr)?;
        self.suspects.expr(expr);
        self.weigher.count(expr);
        self.slow.expr(expr);
        self.needs_search |= search::stray::function_of(expr).is_some();
        if self.place != Place::Stored {
            super::calls::check_window(expr)?;
        }
        match expr {
            Expr::FunctionCall { name, args, .. } => self.function(name, args.len()),
            Expr::FunctionCallStar { name, .. } => self.function(name, 0),
            Expr::InTable { rhs, args, .. } if args.is_empty() => {
                if objects::is_schema_table(rhs.name.as_str()) {
                    return Err(refusals::SCHEMA_TABLE_IN_SCHEMA.refuse(rhs.name.as_str()));
                }
                self.table(rhs)
            }
            Expr::InTable { rhs, args, .. } => self.table_function(rhs, args),
            Expr::Array { .. }
            | Expr::Subscript { .. }
            | Expr::Binary(_, Operator::ArrayContains | Operator::ArrayOverlap, _) => {
                Err(refusals::CUSTOM_TYPE.refuse("an array"))
            }
            Expr::Cast {
                type_name: Some(to),
                ..
            } if to.is_array() => Err(refusals::CUSTOM_TYPE.refuse("an array")),
            Expr::Variable(_) => self.variable(),
            Expr::Exists(_) | Expr::Subquery(_) | Expr::InSelect { .. } => {
                self.subqueries = true;
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn from(
        &mut self,
        clause: &mut FromClause,
        filter: Option<&mut Option<Box<Expr>>>,
    ) -> Result<()> {
        if let (Place::Statement, Some(filter)) = (self.place, filter) {
            self.rewritten |= mysql_temporary::hide_definitions(clause, filter, self.facts);
        }
        self.suspects.from(clause);
        self.source(&clause.select)?;
        clause
            .joins
            .iter()
            .try_for_each(|join| self.source(&join.table))
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.suspects.select(select);
        self.slow.select(select);
        walk::parts_of_select(select, self)
    }

    /// After its parts: what is put there is not the client's.
    fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
        if self.place == Place::Statement {
            self.rewritten |= rewrite::list_catalogue(clause, self.facts);
        }
        Ok(())
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.suspects.with_table();
        let name = table.tbl_name.as_str();
        objects::check_name(name)?;
        if names::is_reserved(name) {
            return Err(refusals::INTERNAL_TABLE.refuse(name));
        }
        self.weigher.enter_with_table(table)
    }

    fn leave_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.weigher.leave_with_table(table)
    }

    fn deeper(&mut self, units: usize) {
        self.weigher.deeper(units);
    }

    fn shallower(&mut self, units: usize) {
        self.weigher.shallower(units);
    }
}

/// True when a statement calls a function that answers for a session.
pub(super) fn uses_session_values(statement: &Stmt) -> bool {
    walk::any(statement, Reach::Subqueries, is_session_value)
}

/// True for an expression that a session's value will replace.
pub(super) fn is_session_value(expr: &Expr) -> bool {
    settings::is_placeholder(expr)
        || matches!(expr, Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. }
            if matches!(function_rule(name.as_str()), FunctionRule::SessionValue(_)))
}

/// The engine reports a wrong number of arguments here on the standard output.
fn check_arguments(name: &str, arguments: usize) -> Result<()> {
    if names::same(name, "group_concat") && !(1..=2).contains(&arguments) {
        return Err(Error::sql(format!(
            "wrong number of arguments to function {name}()"
        )));
    }
    Ok(())
}

fn check_alias(alias: &Option<As>) -> Result<()> {
    match alias {
        Some(alias) => objects::check_name(alias.name().as_str()),
        None => Ok(()),
    }
}
