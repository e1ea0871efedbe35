//! Reads what stands before the body of a program. In a shape, one `?` stands for the body.

use sqlparser::tokenizer::Token;
use tidegate_mysql_functions::errors;

use super::declaration::of_tokens;
use super::{Event, Kind, Mode, Program, RoutineParameter, Timing, Trigger};
use crate::error::MysqlError;
use crate::reader::{Read, Reader};

const NAME_CHARS_MAX: usize = 64;
const PARAMETERS_MAX: usize = 1_000;
const COMMENT_BYTES_MAX: usize = 65_535;
const DEFINER_CHARS_MAX: usize = 288;
const DATA_ACCESS: [&str; 4] = [
    "CONTAINS SQL",
    "NO SQL",
    "READS SQL DATA",
    "MODIFIES SQL DATA",
];

/// The trigger next to which a new one runs.
#[derive(Debug)]
pub struct Neighbour {
    /// The name behind FOLLOWS or PRECEDES.
    pub name: String,
    /// The new trigger runs after it.
    pub is_followed: bool,
}

impl Reader {
    /// Takes the DEFINER clause of a program, and returns `name@host` unless the current user is meant.
    pub fn definer(&mut self) -> Read<Option<String>> {
        if !self.take("DEFINER =") || self.take_one(&["CURRENT_USER ( )", "CURRENT_USER"]) {
            return Ok(None);
        }
        // Where the tokens of an account end depends on which of its parts are quoted.
        let mut account = String::new();
        while !self.is_at_end()
            && !["AGGREGATE", "SQL SECURITY", "VIEW"]
                .iter()
                .any(|it| self.is_at(it))
            && Kind::of(&self.peek()).is_none()
        {
            account += &self
                .text()
                .unwrap_or_else(|| self.parser.next_token().token.to_string());
        }
        if account.is_empty() || account.chars().count() > DEFINER_CHARS_MAX {
            return self.expected("an account behind DEFINER");
        }
        if !account.contains('@') {
            account += "@%";
        }
        Ok(Some(account))
    }

    /// Reads the rest of a CREATE, behind the program's name.
    pub fn program_header(
        &mut self,
        program: &mut Program,
        database: &str,
    ) -> Read<Option<Neighbour>> {
        check_name(&program.name)?;
        let neighbour = match program.kind {
            Kind::Trigger => self.trigger_header(program, database)?,
            _ => {
                self.routine_header(program)?;
                None
            }
        };
        if !self.is_at_body() {
            return self.expected("the body of the program");
        }
        self.skip();
        self.end().map(|()| neighbour)
    }

    /// Reads the rest of an ALTER, behind the routine's name.
    pub fn routine_changes(&mut self, program: &mut Program) -> Read<()> {
        while self.alterable_characteristic(program)? {}
        self.end()
    }

    fn is_at_body(&self) -> bool {
        matches!(self.parser.peek_token_ref().token, Token::Placeholder(_))
    }

    fn take_keyword<T>(&mut self, of: fn(&str) -> Option<T>) -> Option<T> {
        of(&self.peek()).inspect(|_| self.skip())
    }

    fn trigger_header(&mut self, program: &mut Program, database: &str) -> Read<Option<Neighbour>> {
        let (Some(timing), Some(event)) =
            (self.take_keyword(Timing::of), self.take_keyword(Event::of))
        else {
            return self.expected("BEFORE or AFTER, and INSERT, UPDATE or DELETE");
        };
        self.expect("ON")?;
        let (named, table) = self.qualified()?;
        if named.is_some_and(|it| !it.eq_ignore_ascii_case(database)) {
            return Err(MysqlError::of(
                errors::TRG_IN_WRONG_SCHEMA,
                "Trigger in wrong schema",
            ));
        }
        self.expect("FOR EACH ROW")?;
        program.trigger = Some(Trigger {
            table,
            timing,
            event,
            order: 0,
        });
        let is_followed = self.take("FOLLOWS");
        if !is_followed && !self.take("PRECEDES") {
            return Ok(None);
        }
        Ok(Some(Neighbour {
            name: self.name()?.value,
            is_followed,
        }))
    }

    fn routine_header(&mut self, program: &mut Program) -> Read<()> {
        if self.is_at("RETURNS") {
            return Err(MysqlError::unsupported("loadable functions"));
        }
        self.expect("(")?;
        if !self.is_at(")") {
            self.list(|this| this.routine_parameter(program))?;
        }
        self.expect(")")?;
        if program.kind == Kind::Function {
            self.expect("RETURNS")?;
            let mut tokens = Vec::new();
            while !self.is_at_end() && !self.is_at_body() && !self.characteristic(program)? {
                tokens.push(self.parser.next_token());
            }
            program.returns = Some(of_tokens(
                &program.name,
                tokens,
                &program.database_collation,
            )?);
        }
        while self.characteristic(program)? {}
        Ok(())
    }

    fn routine_parameter(&mut self, program: &mut Program) -> Read<()> {
        let mode = self.take_keyword(Mode::of).unwrap_or(Mode::In);
        if mode != Mode::In && program.kind == Kind::Function {
            return Err(MysqlError::unsupported("OUT parameters of a function"));
        }
        if program.parameters.len() == PARAMETERS_MAX {
            let message = format!("A routine may have {PARAMETERS_MAX} parameters");
            return Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message));
        }
        let name = self.name()?.value;
        check_name(&name)?;
        let lower = name.to_lowercase();
        if program
            .parameters
            .iter()
            .any(|it| it.column.name.to_lowercase() == lower)
        {
            return Err(MysqlError::of(
                errors::SP_DUP_PARAM,
                format!("Duplicate parameter: {name}"),
            ));
        }
        let column = of_tokens(&name, self.item(), &program.database_collation)?;
        program.parameters.push(RoutineParameter { mode, column });
        Ok(())
    }

    /// Takes one characteristic, and returns false if none comes next.
    fn characteristic(&mut self, program: &mut Program) -> Read<bool> {
        let is_deterministic = self.take("DETERMINISTIC");
        if is_deterministic || self.take("NOT DETERMINISTIC") {
            program.is_deterministic = is_deterministic;
            return Ok(true);
        }
        self.alterable_characteristic(program)
    }

    fn alterable_characteristic(&mut self, program: &mut Program) -> Read<bool> {
        if let Some(access) = DATA_ACCESS.into_iter().find(|words| self.take(words)) {
            program.data_access = access.into();
        } else if self.take("SQL SECURITY DEFINER") {
            program.security = "DEFINER".into();
        } else if self.take("SQL SECURITY INVOKER") {
            program.security = "INVOKER".into();
        } else if self.take("COMMENT") {
            program.comment = self.value()?;
            if program.comment.len() > COMMENT_BYTES_MAX {
                let message =
                    format!("The comment of a routine may have {COMMENT_BYTES_MAX} bytes");
                return Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message));
            }
        } else {
            return Ok(self.take("LANGUAGE SQL"));
        }
        Ok(true)
    }
}

fn check_name(name: &str) -> Read<()> {
    if name.chars().count() > NAME_CHARS_MAX {
        let message = format!("Identifier name '{name:.100}' is too long");
        return Err(MysqlError::of(errors::TOO_LONG_IDENT, message));
    }
    if name.is_empty() || name.ends_with(' ') || name.contains('\0') {
        return Err(MysqlError::of(
            errors::SP_WRONG_NAME,
            format!("Incorrect routine name '{name}'"),
        ));
    }
    Ok(())
}
