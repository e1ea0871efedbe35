//! Reads ALTER TABLE and ALTER DATABASE. The parser knows no options in them, and not all clauses.

use sqlparser::ast::{AlterTableOperation as Op, Ident, ObjectName, RenameTableNameKind};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::definition::Charset;
use tidegate_mysql_schema::grammar::GRAMMAR;
use tidegate_mysql_schema::limits::DEPTH_MAX;

/// Options with a value that say how a table is stored or changed. There is one way of each here.
const STORAGE: [&str; 17] = [
    "ALGORITHM",
    "AVG_ROW_LENGTH",
    "CHECKSUM",
    "COMPRESSION",
    "DELAY_KEY_WRITE",
    "KEY_BLOCK_SIZE",
    "LOCK",
    "MAX_ROWS",
    "MIN_ROWS",
    "PACK_KEYS",
    "PAGE_CHECKSUM",
    "PAGE_COMPRESSED",
    "ROW_FORMAT",
    "STATS_AUTO_RECALC",
    "STATS_PERSISTENT",
    "STATS_SAMPLE_PAGES",
    "TRANSACTIONAL",
];

/// An ALTER TABLE.
pub(super) struct Alteration {
    pub table: ObjectName,
    pub options: Options,
    pub clauses: Vec<Clause>,
}

/// They hold for the whole statement, wherever they stand in it.
#[derive(Default)]
pub(super) struct Options {
    /// `DEFAULT CHARSET`, `COLLATE`
    pub default: Charset,
    /// `CONVERT TO`
    pub convert: Charset,
    pub engine: Option<String>,
    pub comment: Option<String>,
    pub next_id: Option<i64>,
    /// `FORCE`
    pub force: bool,
}

/// A change of columns, keys or the table's name.
pub(super) enum Clause {
    /// One that the parser has a node for.
    Operation(Box<Op>),
    /// `RENAME INDEX a TO b`
    RenameKey(String, String),
    /// `DROP CHECK name`
    DropCheck(String),
}

/// An ALTER DATABASE.
pub(super) struct DatabaseChange {
    pub name: Option<String>,
    pub charset: Charset,
    /// The first word of an option that is something else.
    pub other: Option<String>,
}

/// Takes the words of a statement one by one.
pub(super) struct Reader(Parser<'static>);

type Read<T> = Result<T, ParserError>;

impl Reader {
    /// `words` are those behind `ALTER TABLE` or `ALTER DATABASE`.
    pub fn new(words: &[Token]) -> Self {
        let words = words.strip_suffix(&[Token::SemiColon]).unwrap_or(words);
        let parser = Parser::new(GRAMMAR).with_recursion_limit(DEPTH_MAX);
        Self(parser.with_tokens(words.to_vec()))
    }

    /// Reads an ALTER TABLE to its end: a word that is left over is an error.
    pub fn table(mut self) -> Read<Alteration> {
        self.take(&["IF", "EXISTS"]);
        let table = self.0.parse_object_name(false)?;
        let (mut options, mut clauses) = (Options::default(), Vec::new());
        while !self.is_at_end() {
            if self.option(&mut options)? {
                while self.option(&mut options)? {}
            } else {
                clauses.extend(self.clauses()?);
            }
            if !self.is_at_end() {
                self.0.expect_token(&Token::Comma)?;
            }
        }
        Ok(Alteration {
            table,
            options,
            clauses,
        })
    }

    /// Reads an ALTER DATABASE.
    pub fn database(mut self) -> Read<DatabaseChange> {
        let mut charset = Charset::default();
        let name = match self.charset(&mut charset)? {
            true => None,
            false => Some(self.name()?.value),
        };
        while !self.is_at_end() {
            if self.take(&["COMMENT"]) {
                self.value()?;
            } else if !self.charset(&mut charset)? {
                self.take(&["DEFAULT"]);
                let other = self.0.next_token().token.to_string().to_uppercase();
                self.take(&["ONLY"]);
                let is_off = |value: String| value == "0" || value.eq_ignore_ascii_case("N");
                if !(matches!(other.as_str(), "ENCRYPTION" | "READ") && is_off(self.value()?)) {
                    return Ok(DatabaseChange {
                        name,
                        charset,
                        other: Some(other),
                    });
                }
            }
        }
        Ok(DatabaseChange {
            name,
            charset,
            other: None,
        })
    }

    /// False when no option comes next.
    fn option(&mut self, options: &mut Options) -> Read<bool> {
        if self.take(&["CONVERT", "TO"]) {
            if !self.charset(&mut options.convert)? {
                return self.0.expected("CHARACTER SET", self.0.peek_token());
            }
            self.charset(&mut options.convert)?;
        } else if self.take(&["ENGINE"]) {
            options.engine = Some(self.engine()?);
        } else if self.take(&["COMMENT"]) {
            options.comment = Some(self.value()?);
        } else if self.take(&["AUTO_INCREMENT"]) {
            let Ok(next) = self.value()?.parse() else {
                return self
                    .0
                    .expected("a number below 2^63", self.0.get_current_token().clone());
            };
            options.next_id = Some(next);
        } else if STORAGE.iter().any(|word| self.take(&[word])) {
            self.value()?;
        } else if self.take(&["FORCE"]) {
            options.force = true;
        } else {
            return Ok(self.charset(&mut options.default)?
                || self.take(&["ENABLE", "KEYS"])
                || self.take(&["DISABLE", "KEYS"]));
        }
        Ok(true)
    }

    /// One `CHARACTER SET` or `COLLATE`; false when neither comes next.
    fn charset(&mut self, charset: &mut Charset) -> Read<bool> {
        let mut take =
            |words: &[&str]| self.take(words) || self.take(&[&["DEFAULT"], words].concat());
        if take(&["CHARACTER", "SET"]) || take(&["CHAR", "SET"]) || take(&["CHARSET"]) {
            charset.name = Some(match self.plain_value()?.to_ascii_lowercase() {
                name if name == "default" => "utf8mb4".into(),
                name => name,
            });
        } else if take(&["COLLATE"]) {
            let name = self.plain_value()?.to_ascii_lowercase();
            charset.collation = Some(name).filter(|name| name != "default");
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// What stands between two commas.
    fn clauses(&mut self) -> Read<Vec<Clause>> {
        let operation = if self.take(&["RENAME", "INDEX"]) || self.take(&["RENAME", "KEY"]) {
            let from = self.name()?.value;
            if !self.take(&["TO"]) {
                return self.0.expected("TO", self.0.peek_token());
            }
            return Ok(vec![Clause::RenameKey(from, self.name()?.value)]);
        } else if self.take(&["DROP", "KEY"]) {
            Op::DropIndex { name: self.name()? }
        } else if self.take(&["DROP", "CHECK"]) {
            return Ok(vec![Clause::DropCheck(self.name()?.value)]);
        } else if self.take(&["ADD", "("]) || self.take(&["ADD", "COLUMN", "("]) {
            return self.added_columns();
        } else if self.is_short_rename() {
            self.0.advance_token();
            let table_name = RenameTableNameKind::To(self.0.parse_object_name(false)?);
            Op::RenameTable { table_name }
        } else {
            self.0.parse_alter_table_operation()?
        };
        Ok(vec![Clause::Operation(Box::new(operation))])
    }

    /// `ADD (a INT, b INT)`
    fn added_columns(&mut self) -> Read<Vec<Clause>> {
        let columns = self.0.parse_comma_separated(Parser::parse_column_def)?;
        self.0.expect_token(&Token::RParen)?;
        let added = columns.into_iter().map(|column_def| Op::AddColumn {
            column_keyword: true,
            if_not_exists: false,
            column_def,
            column_position: None,
        });
        Ok(added
            .map(|operation| Clause::Operation(Box::new(operation)))
            .collect())
    }

    /// `RENAME t`, without TO.
    fn is_short_rename(&self) -> bool {
        let is_last = matches!(
            self.0.peek_nth_token_ref(2).token,
            Token::EOF | Token::Comma | Token::Period
        );
        self.is_at(0, "RENAME") && is_last
    }

    fn engine(&mut self) -> Read<String> {
        let name = self.plain_value()?;
        Ok(if name.eq_ignore_ascii_case("InnoDB") {
            "InnoDB".into()
        } else {
            name
        })
    }

    /// A value that a definition holds without quotes.
    fn plain_value(&mut self) -> Read<String> {
        let value = self.value()?;
        let is_plain = value.starts_with(|c: char| c.is_ascii_alphabetic())
            && value.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        match is_plain {
            true => Ok(value),
            false => self
                .0
                .expected("a name", self.0.get_current_token().clone()),
        }
    }

    /// The value of an option, with or without `=`.
    fn value(&mut self) -> Read<String> {
        self.take(&["="]);
        let next = self.0.next_token();
        match next.token {
            Token::Word(word) => Ok(word.value),
            Token::Number(text, _)
            | Token::SingleQuotedString(text)
            | Token::DoubleQuotedString(text) => Ok(text),
            _ => self.0.expected("a value", next),
        }
    }

    fn name(&mut self) -> Read<Ident> {
        self.0.parse_identifier()
    }

    /// Takes all of these words or none.
    fn take(&mut self, words: &[&str]) -> bool {
        let is_next = words
            .iter()
            .enumerate()
            .all(|(at, word)| self.is_at(at, word));
        if is_next {
            words.iter().for_each(|_| self.0.advance_token());
        }
        is_next
    }

    fn is_at(&self, ahead: usize, wanted: &str) -> bool {
        match &self.0.peek_nth_token_ref(ahead).token {
            Token::Word(word) => {
                word.quote_style.is_none() && word.value.eq_ignore_ascii_case(wanted)
            }
            Token::LParen => wanted == "(",
            Token::Eq => wanted == "=",
            _ => false,
        }
    }

    fn is_at_end(&self) -> bool {
        self.0.peek_token_ref().token == Token::EOF
    }
}
