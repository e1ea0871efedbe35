//! ALTER TABLE, DROP INDEX and ALTER DATABASE.

use sqlparser::ast::{
    AlterColumnOperation, AlterTableOperation as Op, ColumnDef, ObjectName, RenameTableNameKind,
};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::{Ddl, Options, type_names};
use crate::definition::{Charset, parse_computed};
use crate::parsing::is;
use crate::reader::{Read, Reader};
use crate::spelling::bare;
use crate::types::MysqlError;

/// An ALTER TABLE.
pub struct Alteration {
    /// The table to change.
    pub table: ObjectName,
    /// A missing table is no error.
    pub if_exists: bool,
    /// Its new options.
    pub options: Options,
    /// Each with true for IF EXISTS or IF NOT EXISTS.
    pub clauses: Vec<(Clause, bool)>,
}

/// A change of columns, keys or the table's name.
pub enum Clause {
    /// One that the parser has a node for.
    Operation(Box<Op>),
    /// `RENAME INDEX a TO b`
    RenameKey(String, String),
    /// `DROP CHECK name`
    DropCheck(String),
    /// `ALTER COLUMN name SET VISIBLE`, with true for INVISIBLE.
    Visibility(String, bool),
    /// `ORDER BY a, b`, each with true for DESC.
    Order(Vec<(String, bool)>),
}

/// An ALTER DATABASE.
pub struct DatabaseChange {
    /// The database, if the statement names it.
    pub name: Option<String>,
    /// The default for new tables.
    pub charset: Charset,
    /// The variables behind SET, in lower case, with their new defaults. `None` stands for DEFAULT.
    pub variables: Vec<(String, Option<String>)>,
}

impl Clause {
    fn adding(column_def: ColumnDef) -> Self {
        Self::Operation(Box::new(Op::AddColumn {
            column_keyword: true,
            if_not_exists: false,
            column_def,
            column_position: None,
        }))
    }
}

impl Alteration {
    /// Adds the columns of a key on expressions. They exist if the key does.
    pub(super) fn add_hidden(&mut self, columns: Vec<ColumnDef>) {
        (self.clauses).extend(columns.into_iter().map(|it| (Clause::adding(it), true)));
    }

    pub(super) fn of(table: ObjectName) -> Self {
        Self {
            table,
            if_exists: false,
            options: Options::default(),
            clauses: Vec::new(),
        }
    }
}

impl Reader {
    /// Behind ALTER.
    pub(super) fn alter(&mut self) -> Read<Option<Ddl>> {
        if self.take_one(&["DATABASE", "SCHEMA"]) {
            return Ok(Some(Ddl::AlterDatabase(self.alter_database()?)));
        }
        self.take("ONLINE");
        self.refuse(&["IGNORE TABLE"])?;
        Ok(match self.take("TABLE") {
            true => Some(Ddl::AlterTable(Box::new(self.alter_table()?))),
            false => None,
        })
    }

    fn alter_table(&mut self) -> Read<Alteration> {
        let if_exists = self.take("IF EXISTS");
        let mut alteration = Alteration::of(self.table_name()?);
        alteration.if_exists = if_exists;
        while !self.is_at_end() {
            if self.alter_option(&mut alteration.options)? {
                while self.alter_option(&mut alteration.options)? {}
            } else if self.take("ORDER BY") {
                let columns = self.list(Self::sorted_column)?;
                alteration.clauses.push((Clause::Order(columns), false));
            } else {
                let mut item = self.item();
                let is_conditional = take_condition(&mut item);
                type_names::respell_clause(&mut item);
                self.strip_key_options(&mut item)?;
                alteration.add_hidden(self.take_expressions(&mut item)?);
                let clauses = self.whole(item, Self::clauses)?.into_iter();
                (alteration.clauses).extend(clauses.map(|clause| (clause, is_conditional)));
            }
            if !self.is_at_end() {
                self.expect(",")?;
            }
        }
        Ok(alteration)
    }

    /// Behind DROP INDEX.
    pub(super) fn drop_index(&mut self) -> Read<Alteration> {
        let is_conditional = self.take("IF EXISTS");
        let drop = Clause::Operation(Box::new(Op::DropIndex { name: self.name()? }));
        self.expect("ON")?;
        let mut alteration = Alteration::of(self.table_name()?);
        alteration.clauses.push((drop, is_conditional));
        while self.take_one(&["ALGORITHM", "LOCK"]) {
            self.value()?;
        }
        Ok(alteration)
    }

    fn alter_database(&mut self) -> Read<DatabaseChange> {
        let mut charset = Charset::default();
        let mut variables = Vec::new();
        let name = match self.is_at("SET") || self.charset(&mut charset)? {
            true => None,
            false => Some(self.name()?.value),
        };
        while !self.is_at_end() {
            if self.take("COMMENT") {
                self.value()?;
            } else if self.take("SET") {
                variables.extend(self.list(Self::default_of_variable)?);
            } else if !self.charset(&mut charset)? {
                self.take("DEFAULT");
                let other = self.parser.next_token().token.to_string().to_uppercase();
                self.take("ONLY");
                let is_off = |value: String| value == "0" || value.eq_ignore_ascii_case("N");
                if !(matches!(other.as_str(), "ENCRYPTION" | "READ") && is_off(self.value()?)) {
                    let what = format!("ALTER DATABASE with {other}");
                    return Err(MysqlError::unsupported(&what));
                }
            }
        }
        Ok(DatabaseChange {
            name,
            charset,
            variables,
        })
    }

    fn default_of_variable(&mut self) -> Read<(String, Option<String>)> {
        let name = self.name()?.value.to_lowercase();
        self.take("=");
        match self.take("DEFAULT") {
            true => Ok((name, None)),
            false => Ok((name, Some(self.value()?))),
        }
    }

    /// False when no option comes next.
    fn alter_option(&mut self, options: &mut Options) -> Read<bool> {
        if self.take("CONVERT TO") {
            if !self.charset(&mut options.convert)? {
                return self.expected("CHARACTER SET");
            }
            self.charset(&mut options.convert)?;
            return Ok(true);
        }
        if self.take("FORCE") {
            options.force = true;
            return Ok(true);
        }
        Ok(self.table_option(options)? || self.take_one(&["ENABLE KEYS", "DISABLE KEYS"]))
    }

    fn sorted_column(&mut self) -> Read<(String, bool)> {
        let name = bare(&self.table_name()?);
        Ok((name, !self.take("ASC") && self.take("DESC")))
    }

    /// What stands between two commas.
    fn clauses(&mut self) -> Read<Vec<Clause>> {
        self.refuse(&["ALTER INDEX", "ALTER CHECK", "ALTER CONSTRAINT"])?;
        let operation = if self.take_one(&["RENAME INDEX", "RENAME KEY"]) {
            let from = self.name()?.value;
            self.expect("TO")?;
            return Ok(vec![Clause::RenameKey(from, self.name()?.value)]);
        } else if self.take("DROP KEY") {
            Op::DropIndex { name: self.name()? }
        } else if self.take("DROP CONSTRAINT PRIMARY KEY") {
            Op::DropIndex {
                name: "PRIMARY".into(),
            }
        } else if self.take("DROP CHECK") {
            return Ok(vec![Clause::DropCheck(self.name()?.value)]);
        } else if self.take_one(&["ADD (", "ADD COLUMN ("]) {
            return self.added_columns();
        } else if self.take_one(&["ALTER COLUMN", "ALTER"]) {
            return Ok(vec![self.altered_column()?]);
        } else if self.is_short_rename() {
            self.parser.advance_token();
            let table_name = RenameTableNameKind::To(self.table_name()?);
            Op::RenameTable { table_name }
        } else {
            self.parser.parse_alter_table_operation()?
        };
        Ok(vec![Clause::Operation(Box::new(operation))])
    }

    /// Reads what follows ALTER COLUMN.
    fn altered_column(&mut self) -> Read<Clause> {
        let column_name = self.name()?;
        let is_invisible = self.take("SET INVISIBLE");
        let op = if is_invisible || self.take("SET VISIBLE") {
            return Ok(Clause::Visibility(column_name.value, is_invisible));
        } else if self.take("DROP DEFAULT") {
            AlterColumnOperation::DropDefault
        } else if self.take("SET DEFAULT") {
            let value = match parse_computed(&mut self.parser, 0) {
                Some(value) => value,
                None => self.parser.parse_expr()?,
            };
            AlterColumnOperation::SetDefault { value }
        } else {
            return Err(MysqlError::unsupported("this form of ALTER TABLE"));
        };
        Ok(Clause::Operation(Box::new(Op::AlterColumn {
            column_name,
            op,
        })))
    }

    /// `ADD (a INT, b INT)`
    fn added_columns(&mut self) -> Read<Vec<Clause>> {
        let columns = self.list(|this| {
            let mut item = this.item();
            type_names::respell_column(&mut item, 0);
            this.whole(item, |item| Ok(item.parser.parse_column_def()?))
        })?;
        self.expect(")")?;
        Ok(columns.into_iter().map(Clause::adding).collect())
    }

    /// `RENAME t`, without TO.
    fn is_short_rename(&self) -> bool {
        let third = &self.parser.peek_nth_token_ref(2).token;
        self.is_at("RENAME") && matches!(third, Token::EOF | Token::Period)
    }
}

/// Takes MariaDB's IF EXISTS or IF NOT EXISTS out of a clause. True if it had one.
fn take_condition(item: &mut Vec<TokenWithSpan>) -> bool {
    /// `ADD CONSTRAINT name FOREIGN KEY IF`
    const HEAD_MAX: usize = 6;
    let Some(at) = (1..HEAD_MAX).find(|at| is(item, *at, "IF")) else {
        return false;
    };
    let last = at + 1 + usize::from(is(item, at + 1, "NOT"));
    let is_condition = is(item, last, "EXISTS");
    if is_condition {
        item.drain(at..=last);
    }
    is_condition
}
