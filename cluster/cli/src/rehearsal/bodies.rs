//! What the stored programs of a database consist of, and what they need of each other.

use std::collections::BTreeSet;

use tidegate_mysql_programs::{Body, Trial, trials};
use tidegate_mysql_schema::definitions::Definitions;
use tidegate_mysql_schema::program::{Kind, Program, unknown};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::literals;
use tidegate_mysql_wire::sql_mode::SqlMode;
use tidegate_mysql_wire::tokens::{self, Token, Tokens};
use tidegate_mysql_wire::uses::copied_names;

use super::outline::Outline;

/// All programs. Those that alter tables come last, because the others expect the tables of the dump.
pub(super) struct Bodies<'d> {
    pub all: Vec<Routine<'d>>,
}

/// A trigger, a procedure or a function.
pub(super) struct Routine<'d> {
    pub program: &'d Program,
    body: Body,
    pub parts: Vec<Part>,
}

/// One statement.
pub(super) struct Part {
    pub trial: Trial,
    /// The table that it creates, in lower case, and whether that is temporary.
    pub creates: Option<(String, bool)>,
    pub drops: bool,
    alters: bool,
    changes_schema: bool,
    /// It is a PREPARE whose text is not a literal.
    pub is_dynamic: bool,
    pub reads_variables: bool,
    /// Its names and keywords in lower case.
    names: BTreeSet<String>,
}

impl<'d> Bodies<'d> {
    pub fn read(definitions: &'d Definitions) -> Result<Self, MysqlError> {
        let mut all = Vec::new();
        for program in definitions.programs() {
            let table = program
                .trigger
                .as_ref()
                .and_then(|it| definitions.table(&it.table));
            let (body, trials) = trials(program, table)?;
            let mode = SqlMode::read(&program.sql_mode)?.0;
            let parts = trials
                .into_iter()
                .map(|trial| Part::of(trial, mode))
                .collect();
            all.push(Routine {
                program,
                body,
                parts,
            });
        }
        all.sort_by_key(|it| it.parts.iter().any(|part| part.alters));
        Ok(Self { all })
    }

    /// Returns the errors of the CALL statements that a program runs. A trial runs none of them.
    pub fn refused_calls(&self, routine: &Routine<'_>, database: &str) -> Vec<MysqlError> {
        let mut errors = Vec::new();
        for call in routine.body.calls() {
            if call
                .database
                .as_ref()
                .is_some_and(|it| !it.eq_ignore_ascii_case(database))
            {
                errors.push(MysqlError::unsupported("a procedure of another database"));
            } else if self.procedure(&call.name).is_none() {
                errors.push(unknown(Kind::Procedure, database, &call.name));
            }
        }
        for callee in self.callees(routine) {
            if callee.program == routine.program {
                errors.push(MysqlError::unsupported("a procedure that calls itself"));
            }
            errors.extend(callee.body.check_within(routine.program.kind).err());
        }
        errors.dedup();
        errors
    }

    /// Returns true if a program or one of its callees creates, alters or drops something.
    pub fn changes_schema(&self, routine: &Routine<'_>) -> bool {
        let changes = |it: &Routine<'_>| it.parts.iter().any(|part| part.changes_schema);
        changes(routine) || self.callees(routine).into_iter().any(changes)
    }

    /// Returns the statements that create the tables which a statement names, in the order in which they must run.
    /// The tables of `made` exist already, and it gains the new ones.
    pub fn needed_by<'b>(
        &'b self,
        routine: &'b Routine<'d>,
        part: &'b Part,
        made: &mut BTreeSet<String>,
    ) -> Vec<(&'b Routine<'d>, &'b Part)> {
        made.extend(part.creates.iter().map(|(name, _)| name.clone()));
        let mut needed = Vec::new();
        // Programs may give one name to different tables, so the nearest one counts.
        let nearest = [routine]
            .into_iter()
            .chain(self.callees(routine))
            .chain(&self.all);
        for other in nearest {
            for creation in &other.parts {
                if let Some((name, _)) = &creation.creates
                    && part.names.contains(name)
                    && !made.contains(name)
                {
                    needed.extend(self.needed_by(other, creation, made));
                    needed.push((other, creation));
                }
            }
        }
        needed
    }

    fn procedure(&self, name: &str) -> Option<&Routine<'d>> {
        let (mut all, name) = (self.all.iter(), name.to_lowercase());
        all.find(|it| it.program.kind == Kind::Procedure && it.program.name.to_lowercase() == name)
    }

    /// Returns the procedures that a program calls, directly or through others.
    fn callees(&self, routine: &Routine<'_>) -> Vec<&Routine<'d>> {
        let mut found: Vec<&Routine<'d>> = Vec::new();
        let mut open = Vec::from_iter(routine.body.procedures().map(str::to_owned));
        while let Some(name) = open.pop() {
            if let Some(callee) = self.procedure(&name)
                && !found.iter().any(|it| std::ptr::eq(*it, callee))
            {
                open.extend(callee.body.procedures().map(str::to_owned));
                found.push(callee);
            }
        }
        found
    }
}

impl Routine<'_> {
    pub fn title(&self) -> String {
        format!(
            "{} {}",
            self.program.kind.word().to_lowercase(),
            self.program.name
        )
    }

    /// Returns each TIMESTAMP NOT NULL column in which a statement stores a parameter as it is, with that parameter.
    pub fn timestamps_of_parameters(
        &self,
        part: &Part,
        definitions: &Definitions,
    ) -> BTreeSet<(String, String)> {
        let found = || {
            let rules = SqlMode::read(&self.program.sql_mode).ok()?.0.rules;
            let statement = literals::next(part.trial.text.as_bytes(), &mut 0, rules).ok()??;
            let (table, mut copied) = copied_names(&statement.shape)?;
            let (table, parameters) = (definitions.table(&table)?, &self.program.parameters);
            copied.retain(|(column, name)| {
                (table.find(column)).is_some_and(|it| it.kind.word == "timestamp" && !it.nullable)
                    && parameters
                        .iter()
                        .any(|it| it.column.name.eq_ignore_ascii_case(name))
            });
            Some(copied)
        };
        found().into_iter().flatten().collect()
    }

    /// Returns the line of a place in a body that ends on the line `end`.
    pub fn line_of(&self, at: usize, end: usize) -> usize {
        end.saturating_sub(self.program.body[at..].trim_end().matches('\n').count())
    }
}

impl Part {
    fn of(trial: Trial, mode: SqlMode) -> Self {
        let tokens = Vec::from_iter(Tokens::new(trial.text.as_bytes(), 0, mode.rules));
        let is = |at: usize, any: &str| tokens.get(at).is_some_and(|it| it.is(any));
        let is_variable = |it: &Token<'_>| it.kind == tokens::Kind::Variable;
        let outline = Outline::of(trial.text.as_bytes());
        let names = tokens.iter().filter(|it| it.is_name());
        Self {
            creates: outline
                .creates("TABLE")
                .then(|| (outline.name.to_lowercase(), is(1, "TEMPORARY"))),
            drops: is(0, "DROP"),
            alters: is(0, "ALTER RENAME"),
            changes_schema: is(0, "CREATE ALTER DROP RENAME") && !is(1, "PREPARE"),
            is_dynamic: is(0, "PREPARE")
                && tokens
                    .last()
                    .is_some_and(|it| it.kind != tokens::Kind::String),
            reads_variables: !trial.declarations.is_empty()
                || tokens.iter().skip(2).any(is_variable),
            names: names.map(|it| it.name().to_lowercase()).collect(),
            trial,
        }
    }
}
