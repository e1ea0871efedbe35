//! DECLARE: variables, conditions, cursors and handlers.

use std::mem::discriminant;

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::ColumnDefinition;
use tidegate_mysql_schema::program::declared;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::tokens::Kind;
use tidegate_sql::Value;

use super::{Meaning, NAMES_MAX, Read, Reader, fail};
use crate::body::{Handler, Operation, Target};
use crate::condition::Pattern;
use crate::leaf::{Expression, Local, Simple};

impl Reader<'_> {
    /// Reads the declarations of a block, and returns its handlers.
    pub(super) fn declarations(&mut self) -> Read<Vec<Handler>> {
        let (mut handlers, cursors) = (Vec::new(), self.body.cursors.len());
        while self.take("DECLARE") {
            if self.is_at(1, "HANDLER") {
                let handler = self.handler(&handlers)?;
                handlers.push(handler);
            } else if self.is_at(1, "CURSOR") {
                if !handlers.is_empty() {
                    return fail(
                        errors::SP_CURSOR_AFTER_HANDLER,
                        "Cursor declaration after handler declaration",
                    );
                }
                self.declare_cursor()?;
            } else if !handlers.is_empty() || self.body.cursors.len() > cursors {
                return fail(
                    errors::SP_VARCOND_AFTER_CURSHNDLR,
                    "Variable or condition declaration after cursor or handler declaration",
                );
            } else if self.is_at(1, "CONDITION") {
                let name = self.name()?;
                self.expect("CONDITION")?;
                self.expect("FOR")?;
                let pattern = self.pattern()?;
                self.declare(&name, Meaning::Condition(pattern))?;
            } else {
                self.variables()?;
            }
            self.expect(";")?;
        }
        Ok(handlers)
    }

    fn declare(&mut self, name: &str, meaning: Meaning) -> Read {
        let key = name.to_lowercase();
        if self.names[self.scope..]
            .iter()
            .any(|it| it.0 == key && discriminant(&it.1) == discriminant(&meaning))
        {
            let (code, what) = match meaning {
                Meaning::Variable(_) => (errors::SP_DUP_VAR, "variable"),
                Meaning::Cursor(_) => (errors::SP_DUP_CURS, "cursor"),
                Meaning::Condition(_) => (errors::SP_DUP_COND, "condition"),
            };
            return fail(code, format!("Duplicate {what}: {name}"));
        }
        check_count(self.names.len().max(self.body.locals.len()))?;
        self.names.push((key, meaning));
        Ok(())
    }

    pub(super) fn add_variable(&mut self, column: ColumnDefinition) -> Read<usize> {
        // MySQL keeps the zeros in some assignments to text, and drops them in others.
        if column.kind.zerofill {
            return Err(MysqlError::unsupported(
                "a ZEROFILL variable or parameter (declare it UNSIGNED, and use LPAD)",
            ));
        }
        let at = self.body.locals.len();
        self.declare(&column.name, Meaning::Variable(at))?;
        self.body.locals.push(Local::variable(column));
        self.typed(at)?;
        Ok(at)
    }

    fn variables(&mut self) -> Read {
        let names = self.list(Self::name)?;
        if self.is_at(0, "ROW TYPE") {
            return Err(MysqlError::unsupported("ROW and TYPE OF in DECLARE"));
        }
        let kind = self.until("DEFAULT")?;
        let kind = self.verbatim(kind)?.statement.shape;
        let mut value = match self.take("DEFAULT") {
            true => self.expression(";")?,
            false => Expression {
                simple: Some(Simple::Constant(Value::Null)),
                ..self.composed(&[], "NULL")?
            },
        };
        let collation = self.program.map_or("", |it| it.database_collation.as_str());
        for name in names {
            let at = self.add_variable(declared(&name, &kind, collation)?)?;
            let copy = Expression::of_local(at, &self.body.locals[at]);
            self.add(Operation::Set(
                Target::Local(at),
                std::mem::replace(&mut value, copy),
            ));
        }
        Ok(())
    }

    fn declare_cursor(&mut self) -> Read {
        let (name, at) = (self.name()?, self.body.cursors.len());
        self.expect("CURSOR")?;
        self.expect("FOR")?;
        if !self.is_query() {
            return Err(self.wrong());
        }
        let (query, targets) = self.query()?;
        if !targets.is_empty() {
            return fail(
                errors::SP_BAD_CURSOR_SELECT,
                "Cursor SELECT must not have INTO",
            );
        }
        self.body.cursors.push(query);
        self.add(Operation::Declare(at));
        self.declare(&name, Meaning::Cursor(at))
    }

    fn handler(&mut self, others: &[Handler]) -> Read<Handler> {
        let exits = self.is_at(0, "EXIT");
        for any in ["EXIT CONTINUE", "HANDLER", "FOR"] {
            self.expect(any)?;
        }
        let patterns = self.list(Self::pattern)?;
        let known = Vec::from_iter(others.iter().flat_map(|it| &it.patterns));
        check_count(known.len() + patterns.len())?;
        if patterns.iter().any(|it| known.contains(&it)) {
            return fail(
                errors::SP_DUP_HANDLER,
                "Duplicate handler declared in the same block",
            );
        }
        let over = self.add(Operation::Jump(0));
        // A handler cannot name the labels around it.
        let labels = std::mem::take(&mut self.labels);
        self.statement()?;
        self.labels = labels;
        self.add(Operation::Resume);
        self.land(over);
        Ok(Handler {
            patterns,
            exits,
            own: over + 1..self.here(),
            covers: 0..0,
        })
    }

    pub(super) fn pattern(&mut self) -> Read<Pattern> {
        match () {
            () if self.take("SQLEXCEPTION") => return Ok(Pattern::Exception),
            () if self.take("SQLWARNING") => return Ok(Pattern::Warning),
            () if self.take("NOT") => return self.expect("FOUND").map(|()| Pattern::NotFound),
            () if self.take("SQLSTATE") => return self.state(),
            () => {}
        }
        let name = self.name()?;
        let known = self.find(&name, |it| match it {
            Meaning::Condition(pattern) => Some(pattern.clone()),
            _ => None,
        });
        match (name.parse::<u16>(), known) {
            (Ok(0), _) => fail(errors::WRONG_VALUE, "Incorrect CONDITION value: '0'"),
            (Ok(number), _) => Ok(Pattern::Number(number)),
            (_, Some(pattern)) => Ok(pattern),
            _ => fail(
                errors::SP_COND_MISMATCH,
                format!("Undefined CONDITION: {name}"),
            ),
        }
    }

    fn state(&mut self) -> Read<Pattern> {
        self.take("VALUE");
        let state = self.token(|it| it.kind == Kind::String)?.name();
        let is_valid = state.len() == 5
            && !state.starts_with("00")
            && state
                .bytes()
                .all(|it| it.is_ascii_digit() || it.is_ascii_uppercase());
        match is_valid {
            true => Ok(Pattern::State(state)),
            false => fail(
                errors::SP_BAD_SQLSTATE,
                format!("Bad SQLSTATE: '{state:.64}'"),
            ),
        }
    }
}

fn check_count(count: usize) -> Read {
    match count < NAMES_MAX {
        true => Ok(()),
        false => Err(MysqlError::unsupported(&format!(
            "over {NAMES_MAX} declarations in a stored program"
        ))),
    }
}
