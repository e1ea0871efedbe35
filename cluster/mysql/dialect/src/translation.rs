//! A plan, with what its session needs for warnings and counts.

use std::sync::Arc;

use sqlparser::ast::{Expr, SetExpr, Statement, Value};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::warnings::{self, Warnings};
use tidegate_mysql_query::found_rows::{counts_all, offset_of};
use tidegate_mysql_schema::ddl::Ddl;
use tidegate_mysql_schema::declared::Fitting;
use tidegate_mysql_schema::parsing;
use tidegate_mysql_schema::time_contents::Asked;
use tidegate_mysql_schema::titles::Title;
use tidegate_mysql_wire::uses::Uses;

use crate::row_plan::RowPlan;
use crate::translate::COMPARED_MAX;
use crate::{Answers, Modes, MysqlError, Parameter, Plan, Step};

/// See the module's head.
#[derive(Debug, Clone)]
pub struct Translation {
    /// What to do.
    pub plan: Plan,
    /// What the translation has raised. Each run raises it again.
    pub warnings: Warnings,
    /// What the statement is.
    pub outline: Outline,
    /// The parameters whose contents can call for another plan.
    pub questions: Vec<(usize, Asked)>,
}

/// What a statement is, as far as its locks, warnings and counts depend on it.
#[derive(Debug, Clone, Default)]
pub struct Outline {
    /// What it does.
    pub action: Action,
    /// Its tables, functions and locking clauses.
    pub uses: Uses,
    /// The engine draws random values for it.
    pub is_random: bool,
    /// It has IGNORE.
    pub ignores: bool,
    /// A warning is its error.
    pub is_strict: bool,
    /// It belongs to no transaction and to no snapshot: it is a query such as `SELECT 1`, or it reads only the catalogue,
    /// whose row counts change with every commit of others.
    pub reads_no_table: bool,
    /// For each row behind VALUES, the number of parameters before it.
    row_starts: Vec<usize>,
    /// The rows that a query skips, unless it has SQL_CALC_FOUND_ROWS.
    pub offset: Option<Parameter>,
    /// The stored name of the table that an ALTER TABLE copies.
    pub copied: Option<String>,
    /// The table of an UPDATE without joins, in a database with stored programs. The plan of `SET v = v` writes nothing.
    pub updated: Option<String>,
    /// It is CREATE TEMPORARY TABLE, which commits nothing.
    pub is_temporary: bool,
    /// The columns of its result that are named by their text.
    pub titles: Vec<(usize, Title)>,
    /// It fires triggers or calls stored functions, and can only run this way. Its [`Plan`] is a refusal.
    pub by_row: Option<Box<RowPlan>>,
    /// The write that follows the steps of a CREATE TABLE … SELECT with stored functions, in their transaction.
    pub filling: Option<Arc<Translation>>,
}

/// What a statement does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Action {
    /// Its reply has no text.
    #[default]
    Other,
    /// UPDATE.
    Update,
    /// INSERT, REPLACE or CREATE TABLE … SELECT.
    Insert {
        /// How many rows it lists; `None` for those of a SELECT.
        listed: Option<u64>,
        /// It has ON DUPLICATE KEY UPDATE.
        updates: bool,
    },
    /// ALTER TABLE.
    Alter,
}

impl Translation {
    /// Returns every step that it may take.
    pub fn steps(&self) -> Vec<&Step> {
        let mut all = match (&self.outline.by_row, &self.plan) {
            (Some(by_row), _) => by_row.steps(),
            (None, Plan::Run(steps)) => steps.iter().collect(),
            _ => Vec::new(),
        };
        all.extend(self.outline.filling.iter().flat_map(|it| it.steps()));
        all
    }

    /// Returns the parameter with the first id of an INSERT that has too many rows to tell which of them got new ids.
    pub fn id_that_speaks_for_all(&self) -> Option<usize> {
        let Action::Insert {
            listed: Some(rows), ..
        } = self.outline.action
        else {
            return None;
        };
        let given = |answers: &Answers| match answers {
            Answers::Inserted { unless_given, .. } => *unless_given,
            _ => None,
        };
        let first = |step: &Step| match &step.answers {
            Answers::Upserted(within) => given(within),
            answers => given(answers),
        };
        (rows > COMPARED_MAX as u64).then(|| self.steps().into_iter().find_map(first))?
    }

    /// Runs a translation, and keeps what it raises.
    pub(crate) fn of(translate: impl FnOnce(&mut Outline) -> Result<Plan, MysqlError>) -> Self {
        let mut outline = Outline::default();
        let (plan, warnings, failure) = warnings::collect_with_failure(|| translate(&mut outline));
        let plan = plan.and_then(|plan| outline.check(failure).map(|()| plan));
        if plan.is_err() {
            (outline.by_row, outline.filling) = (None, None);
        }
        Self {
            plan: plan.unwrap_or_else(Plan::Refuse),
            warnings,
            outline,
            questions: Vec::new(),
        }
    }
}

fn number(written: &Expr) -> Option<Parameter> {
    let Expr::Value(written) = written else {
        return None;
    };
    match &written.value {
        Value::Number(digits, _) => {
            Some(Parameter::Value(digits.parse().unwrap_or(i64::MAX).into()))
        }
        Value::Placeholder(name) => Some(Parameter::Number(name.get(1..)?.parse().ok()?)),
        _ => None,
    }
}

impl From<Plan> for Translation {
    fn from(plan: Plan) -> Self {
        Self::of(|_| Ok(plan))
    }
}

impl Outline {
    /// Returns the write that takes these rows for a statement with this outline.
    pub(crate) fn filled_by(&self, rows: RowPlan) -> Arc<Translation> {
        Arc::new(Translation {
            outline: Self {
                by_row: Some(Box::new(rows)),
                ..self.clone()
            },
            ..Plan::Nothing.into()
        })
    }

    /// The error of a strict write for which a conversion has warned.
    pub fn check(&self, failure: Option<String>) -> Result<(), MysqlError> {
        let failure = failure.filter(|_| self.is_strict);
        failure
            .and_then(|text| MysqlError::from_engine(&text))
            .map_or(Ok(()), Err)
    }

    /// True if it has values that only a row which it finds takes.
    pub fn has_set(&self) -> bool {
        matches!(
            self.action,
            Action::Update | Action::Insert { updates: true, .. }
        )
    }

    /// The row behind VALUES that has this parameter, from 1.
    pub fn row_of(&self, parameter: usize) -> u64 {
        self.row_starts
            .partition_point(|start| *start <= parameter)
            .max(1) as u64
    }

    pub(crate) fn read_rows(&mut self, tokens: &[TokenWithSpan]) {
        let is = |at, any: [&str; 2]| any.iter().any(|word| parsing::is(tokens, at, word));
        if !is(0, ["INSERT", "REPLACE"]) {
            return;
        }
        let (mut depth, mut parameters, mut is_in_list) = (0, 0, false);
        for (at, token) in tokens.iter().enumerate() {
            match token.token {
                Token::LParen => {
                    self.row_starts
                        .extend((depth == 0 && is_in_list).then_some(parameters));
                    depth += 1;
                }
                Token::RParen => depth -= 1,
                Token::Placeholder(_) => parameters += 1,
                Token::Word(_) if depth == 0 && !self.row_starts.is_empty() => return,
                Token::Word(_) if depth == 0 => is_in_list = is(at, ["VALUES", "VALUE"]),
                _ => {}
            }
        }
    }

    pub(crate) fn read_statement(&mut self, statement: &Statement, modes: Modes) {
        self.uses = Uses::of(statement);
        (self.action, self.ignores) = match statement {
            Statement::Insert(insert) => {
                let listed = match insert.source.as_ref().map(|source| &*source.body) {
                    None => Some(1),
                    Some(SetExpr::Values(values)) => Some(values.rows.len() as u64),
                    Some(_) => None,
                };
                let updates = insert.on.is_some();
                (Action::Insert { listed, updates }, insert.ignore)
            }
            Statement::Query(query) => {
                self.reads_no_table = !self.uses.names_stored_table;
                // A value that a stored program writes is converted by the rules of a write.
                self.is_strict =
                    modes.strict && self.uses.functions.contains(Fitting::Write.function());
                self.offset = offset_of(query)
                    .filter(|_| !counts_all(query))
                    .and_then(number);
                return;
            }
            Statement::Update(update) => (Action::Update, update.or.is_some()),
            Statement::Delete(delete) => (Action::Other, parsing::ignores_errors(delete)),
            _ => return,
        };
        self.is_strict = modes.strict && !self.ignores;
    }

    pub(crate) fn read_definition(&mut self, ddl: &Ddl, modes: Modes) {
        self.uses = Uses::of_definition(ddl);
        self.is_temporary = matches!(ddl, Ddl::CreateTable(create) if create.temporary);
        self.action = match ddl {
            Ddl::CreateTable(create) if create.query.is_some() => Action::Insert {
                listed: None,
                updates: false,
            },
            Ddl::AlterTable(_) => Action::Alter,
            _ => return,
        };
        self.is_strict = modes.strict;
    }
}
