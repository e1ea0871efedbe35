//! The statements that hold no others.

use tidegate_mysql_functions::errors::{self, Code};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_wire::bodies::Nesting;
use tidegate_mysql_wire::variables::system_name;

use super::leaves::Draft;
use super::{Meaning, Read, Reader, fail};
use crate::body::{Argument, Call, Operation, Target};
use crate::leaf::Leaf;

const ABOUT_ROWS: &str = "INSERT REPLACE UPDATE DELETE WITH DO";
const WITH_RESULTS: &str =
    "SHOW EXPLAIN DESCRIBE DESC ANALYZE CHECK CHECKSUM OPTIMIZE REPAIR TABLE VALUES";
const COMMITTING: &str = "CREATE ALTER DROP RENAME TRUNCATE START COMMIT ROLLBACK GRANT REVOKE XA";

impl Reader<'_> {
    pub(super) fn simple_statement(&mut self) -> Read {
        let operation = match () {
            () if self.take("SET") => return self.set(),
            () if self.take("CALL") => self.call()?,
            () if self.take("SIGNAL") => self.signal(false)?,
            () if self.take("RESIGNAL") => self.signal(true)?,
            () if self.take("GET") => self.diagnostics()?,
            () if self.take("OPEN") => Operation::Open(self.cursor()?),
            () if self.take("CLOSE") => Operation::Close(self.cursor()?),
            () if self.take("FETCH") => {
                self.at += usize::from(self.is_at(0, "NEXT") && self.is_at(1, "FROM"));
                self.take("FROM");
                let cursor = self.cursor()?;
                self.expect("INTO")?;
                Operation::Fetch(cursor, self.list(Self::target)?)
            }
            () if self.take("RETURN") => match self.program.filter(|it| it.returns.is_some()) {
                Some(function) => {
                    Operation::Return(function.parameters.len(), self.expression(";")?)
                }
                None => return fail(errors::SP_BADRETURN, "RETURN is only allowed in a FUNCTION"),
            },
            () if self.is_query() => {
                let (query, targets) = self.query()?;
                self.body.has_results |= targets.is_empty();
                match targets.is_empty() {
                    true => Operation::Run(query),
                    false => Operation::Select(query, targets),
                }
            }
            () => Operation::Run(self.other()?),
        };
        self.add(operation);
        Ok(())
    }

    fn cursor(&mut self) -> Read<usize> {
        let name = self.name()?;
        let found = self.find(&name, |it| match it {
            Meaning::Cursor(at) => Some(*at),
            _ => None,
        });
        found.ok_or_else(|| {
            MysqlError::of(
                errors::SP_CURSOR_MISMATCH,
                format!("Undefined CURSOR: {name}"),
            )
        })
    }

    pub(super) fn is_query(&self) -> bool {
        if !self.is_at(0, "WITH") {
            return self.is_at(0, "SELECT (");
        }
        let (mut nesting, mut rest) = (Nesting::default(), self.tokens[self.at..].iter());
        let verb =
            rest.find(|it| it.is(";") || (nesting.is_outside(it) && it.is("SELECT UPDATE DELETE")));
        verb.is_none_or(|it| it.is("SELECT ;"))
    }

    /// Reads a query, and takes its INTO out of it.
    pub(super) fn query(&mut self) -> Read<(Leaf, Vec<Target>)> {
        let range = self.until(";")?;
        let (mut tokens, mut targets) = (self.tokens[range.clone()].to_vec(), Vec::new());
        if let Some(into) = tokens.iter().position(|it| it.is("INTO")) {
            self.at = range.start + into + 1;
            if self.is_at(0, "OUTFILE DUMPFILE") {
                return Err(MysqlError::unsupported("SELECT … INTO OUTFILE"));
            }
            targets = self.list(Self::target)?;
            tokens.drain(into..self.at.min(range.end) - range.start);
            self.at = range.end;
        }
        Ok((self.leaf(&tokens, 0)?, targets))
    }

    /// Each assignment is a statement of its own, and sees those before it.
    fn set(&mut self) -> Read {
        if (self.is_at(0, "TRANSACTION STATEMENT") || self.is_at(1, "TRANSACTION"))
            && !self.is_at(1, "= :=")
        {
            if self.is_at(0, "STATEMENT") {
                return Err(MysqlError::unsupported("SET STATEMENT in a stored program"));
            }
            return self.set_system(";");
        }
        self.list(Self::assignment).map(drop)
    }

    fn assignment(&mut self) -> Read {
        if self.is_at(1, "= := .")
            && let Some(target) = self.optional_target()?
        {
            self.expect("= :=")?;
            let value = self.expression(",")?;
            self.add(Operation::Set(target, value));
            return Ok(());
        }
        self.set_system(",")
    }

    fn set_system(&mut self, until: &str) -> Read {
        let range = self.until(until)?;
        let tokens = self.tokens[range].to_vec();
        let plain = tokens
            .iter()
            .position(|it| it.is("= :="))
            .unwrap_or(tokens.len());
        if tokens[..plain]
            .iter()
            .any(|it| system_name(&it.name()) == "autocommit")
        {
            self.restrict(
                errors::SP_CANT_SET_AUTOCOMMIT,
                "Not allowed to set autocommit from a stored function or trigger",
            );
        }
        let mut draft = Draft::default();
        draft.text += "SET ";
        self.write(&mut draft, &tokens, plain)?;
        let leaf = self.scan(&draft)?;
        self.body.has_effects = true;
        self.add(Operation::Run(leaf));
        Ok(())
    }

    fn call(&mut self) -> Read<Operation> {
        let mut call = Call {
            database: None,
            name: self.name()?,
            arguments: Vec::new(),
        };
        if self.take(".") {
            call.database = Some(std::mem::replace(&mut call.name, self.name()?));
        }
        if self.take("(") && !self.take(")") {
            call.arguments = self.list(Self::argument)?;
            self.expect(")")?;
        }
        self.body.has_effects = true;
        Ok(Operation::Call(call))
    }

    fn argument(&mut self) -> Read<Argument> {
        let (start, is_bound) = (self.at, self.is_at(0, "?") && self.is_at(1, ", )"));
        let target = self
            .optional_target()
            .ok()
            .flatten()
            .filter(|_| self.is_at(0, ", )"));
        self.at = start;
        Ok(Argument {
            value: self.expression(",")?,
            target,
            is_bound,
        })
    }

    /// Reads a statement that the session knows.
    fn other(&mut self) -> Read<Leaf> {
        self.classify()?;
        self.body.has_effects |= !self.is_at(0, "DO");
        let is_about_rows = self.is_at(0, ABOUT_ROWS);
        let has_query = self.is_at(0, "SHOW EXPLAIN")
            || (self.is_at(0, "CREATE") && (1..5).any(|at| self.is_at(at, "TABLE")));
        let is_view = self.is_at(0, "CREATE ALTER") && !has_query;
        let range = self.until(";")?;
        let tokens = self.tokens[range].to_vec();
        let query = tokens
            .iter()
            .position(|it| (has_query || is_view) && it.is("SELECT WHERE"));
        let leaf = self.leaf(
            &tokens,
            if is_about_rows {
                0
            } else {
                query.unwrap_or(tokens.len())
            },
        )?;
        if is_view && !leaf.inputs.is_empty() {
            return fail(
                errors::VIEW_SELECT_VARIABLE,
                "View's SELECT contains a variable or parameter",
            );
        }
        Ok(leaf)
    }

    /// Refuses a statement that no program may hold, and notes one that only a procedure may.
    fn classify(&mut self) -> Read {
        let defines = |reader: &Self, verbs: &str, kinds: &str| {
            reader.is_at(0, verbs) && reader.is_at(1, kinds)
        };
        if self.is_at(0, "USE LOCK UNLOCK LOAD") {
            return fail(
                errors::SP_BADSTATEMENT,
                format!(
                    "{} is not allowed in stored procedures",
                    self.name()?.to_uppercase()
                ),
            );
        }
        if defines(self, "CREATE", "PROCEDURE FUNCTION TRIGGER") {
            return fail(
                errors::SP_NO_RECURSIVE_CREATE,
                "Can't create a stored program from within another stored routine",
            );
        }
        if defines(self, "DROP ALTER", "PROCEDURE FUNCTION") {
            return fail(
                errors::SP_NO_DROP_SP,
                "Can't drop or alter a routine from within another stored routine",
            );
        }
        if self.is_at(0, "PREPARE EXECUTE DEALLOCATE FLUSH") || defines(self, "DROP", "PREPARE") {
            let what = if self.is_at(0, "FLUSH") {
                "FLUSH"
            } else {
                "Dynamic SQL"
            };
            self.restrict(
                errors::STMT_NOT_ALLOWED_IN_SF_OR_TRG,
                &format!("{what} is not allowed in stored function or trigger"),
            );
        } else if self.is_at(0, "SAVEPOINT RELEASE")
            || defines(self, "ROLLBACK", "TO")
            || defines(self, "CREATE DROP", "TEMPORARY")
        {
            let error = MysqlError::unsupported(
                "savepoints, and creating or dropping temporary tables, in a trigger or function",
            );
            self.body.restriction.get_or_insert(error);
        } else if self.is_at(0, COMMITTING) {
            self.restrict(
                errors::COMMIT_NOT_ALLOWED_IN_SF_OR_TRG,
                "Explicit or implicit commit is not allowed in stored function or trigger.",
            );
        } else if self.is_at(0, WITH_RESULTS) {
            self.body.has_results = true;
        } else if !self.is_at(0, ABOUT_ROWS) && !self.is_at(0, "KILL") {
            return Err(self.wrong());
        }
        Ok(())
    }

    fn restrict(&mut self, code: Code, message: &str) {
        self.body
            .restriction
            .get_or_insert_with(|| MysqlError::of(code, message));
    }
}
