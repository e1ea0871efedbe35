//! Reads a body into operations.

mod blocks;
mod declarations;
mod leaves;
pub(crate) mod locking;
mod signals;
mod statements;

use std::ops::Range;

use tidegate_mysql_functions::errors::{self, Code};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::program::{BODY_BYTES_MAX, Kind, Program};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::bodies::Nesting;
use tidegate_mysql_wire::literals::Rules;
use tidegate_mysql_wire::session_commands::syntax_error;
use tidegate_mysql_wire::sql_mode::SqlMode;
use tidegate_mysql_wire::tokens::{Token, Tokens};

use crate::body::{Body, Operation};
use crate::condition::Pattern;
use crate::leaf::Local;
use crate::trial::Trial;

/// The most variables, conditions and cursors that are visible at once, and the most conditions of a block's handlers.
const NAMES_MAX: usize = 1_000;

type Read<T = ()> = Result<T, MysqlError>;

/// Fails for a body that CREATE must refuse. A trigger needs its table.
pub fn check(program: &Program, table: Option<&Table>) -> Result<(), MysqlError> {
    compile(program, table)?
        .statements()
        .try_for_each(crate::leaf::check_syntax)
}

/// Reads the body of a program. A trigger needs its table.
pub fn compile(program: &Program, table: Option<&Table>) -> Result<Body, MysqlError> {
    read(program, table, None)
}

/// Reads the body of a program, and returns it with its statements and expressions in the order of its text.
pub fn trials(program: &Program, table: Option<&Table>) -> Result<(Body, Vec<Trial>), MysqlError> {
    let mut all = Vec::new();
    let body = read(program, table, Some(&mut all))?;
    all.sort_by_key(|it| it.at);
    Ok((body, all))
}

fn read<'a>(
    program: &'a Program,
    table: Option<&'a Table>,
    trials: Option<&'a mut Vec<Trial>>,
) -> Read<Body> {
    let mut reader = Reader::new(&program.body, SqlMode::read(&program.sql_mode)?.0.rules)?;
    reader.trials = trials;
    (reader.program, reader.table) = (Some(program), table);
    for parameter in &program.parameters {
        reader.add_variable(parameter.column.clone())?;
    }
    reader
        .body
        .locals
        .extend(program.returns.clone().map(Local::variable));
    let body = reader.finish()?;
    body.check_within(program.kind)?;
    if program.kind == Kind::Function
        && !body
            .operations
            .iter()
            .any(|it| matches!(it, Operation::Return(..)))
    {
        return fail(
            errors::SP_NORETURN,
            format!("No RETURN found in FUNCTION {}", program.name),
        );
    }
    Ok(body)
}

/// Reads the shape of a client's CALL or SIGNAL as a body, whose values are the client's parameters.
pub fn compile_command(shape: &str) -> Result<Body, MysqlError> {
    Reader::new(shape, Rules::default())?.finish()
}

fn fail<T>(code: Code, message: impl Into<String>) -> Read<T> {
    Err(MysqlError::of(code, message))
}

/// What a name is declared as. Each kind has its own names.
#[derive(Debug, Clone)]
enum Meaning {
    Variable(usize),
    Cursor(usize),
    Condition(Pattern),
}

struct Label {
    name: String,
    /// The first operation of a loop. A block has none.
    start: Option<usize>,
    /// The jumps to its end.
    exits: Vec<usize>,
}

#[derive(Default)]
struct Reader<'a> {
    text: &'a str,
    rules: Rules,
    tokens: Vec<Token<'a>>,
    at: usize,
    program: Option<&'a Program>,
    table: Option<&'a Table>,
    body: Body,
    /// The visible names in lower case, the innermost last.
    names: Vec<(String, Meaning)>,
    /// The place in `names` at which those of the innermost block begin.
    scope: usize,
    labels: Vec<Label>,
    depth: usize,
    /// The client's parameters that have been read.
    bound: usize,
    /// The length of the types that stand in the leaves.
    typed_bytes: usize,
    /// If this is present, it gains each leaf that is more than a constant or a variable.
    trials: Option<&'a mut Vec<Trial>>,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str, rules: Rules) -> Read<Self> {
        let tokens =
            Vec::from_iter(Tokens::new(text.as_bytes(), 0, rules).take(BODY_BYTES_MAX + 1));
        if tokens.len() > BODY_BYTES_MAX {
            return Err(MysqlError::unsupported(&format!(
                "a stored program or a CALL of over {BODY_BYTES_MAX} words"
            )));
        }
        Ok(Self {
            text,
            rules,
            tokens,
            ..Self::default()
        })
    }

    fn finish(mut self) -> Read<Body> {
        self.statement()?;
        match self.at == self.tokens.len() {
            true => Ok(self.body),
            false => Err(self.wrong()),
        }
    }

    /// Returns the syntax error for the next token.
    fn wrong(&self) -> MysqlError {
        syntax_error(
            self.tokens
                .get(self.at)
                .map_or("", |it| &self.text[it.at..]),
        )
    }

    fn is_at(&self, ahead: usize, any: &str) -> bool {
        self.tokens
            .get(self.at + ahead)
            .is_some_and(|it| it.is(any))
    }

    /// Takes one of these words.
    fn take(&mut self, any: &str) -> bool {
        let is_next = self.is_at(0, any);
        self.at += usize::from(is_next);
        is_next
    }

    fn expect(&mut self, any: &str) -> Read {
        self.token(|it| it.is(any)).map(drop)
    }

    fn token(&mut self, wanted: impl FnOnce(&Token<'a>) -> bool) -> Read<Token<'a>> {
        let token = self
            .tokens
            .get(self.at)
            .copied()
            .filter(wanted)
            .ok_or_else(|| self.wrong())?;
        self.at += 1;
        Ok(token)
    }

    fn name(&mut self) -> Read<String> {
        Ok(self.token(Token::is_name)?.name())
    }

    /// Takes at least one token, up to the end of the statement or to one of these words outside brackets.
    fn until(&mut self, any: &str) -> Read<Range<usize>> {
        let (start, mut nesting) = (self.at, Nesting::default());
        let rest = self.tokens[start..].iter();
        self.at += rest
            .take_while(|it| {
                !(it.is(";") || (nesting.is_outside(it) && (it.is(any) || it.is(")"))))
            })
            .count();
        match self.at > start {
            true => Ok(start..self.at),
            false => Err(self.wrong()),
        }
    }

    /// Reads items between commas.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Read<T>) -> Read<Vec<T>> {
        let mut all = vec![item(self)?];
        while self.take(",") {
            all.push(item(self)?);
        }
        Ok(all)
    }

    /// Returns the number of the next operation.
    fn here(&self) -> usize {
        self.body.operations.len()
    }

    fn add(&mut self, operation: Operation) -> usize {
        self.body.operations.push(operation);
        self.here() - 1
    }

    /// Makes the next operation the destination of a jump, or the end of a branch.
    fn land(&mut self, from: usize) {
        let here = self.here();
        if let Operation::Jump(to) | Operation::Branch { end: to, .. } =
            &mut self.body.operations[from]
        {
            *to = here;
        }
    }

    fn find<T>(&self, name: &str, pick: impl Fn(&Meaning) -> Option<T>) -> Option<T> {
        let name = name.to_lowercase();
        self.names
            .iter()
            .rev()
            .filter(|it| it.0 == name)
            .find_map(|it| pick(&it.1))
    }
}
