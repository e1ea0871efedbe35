//! Reads the statement LOAD DATA LOCAL INFILE.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;

use super::delimited::{Format, Lines};
use super::literals::variable_key;
use super::words::{Kind, Word, each_word};

/// Limits a terminator or a prefix, which is compared at each byte of the file.
const MARK_BYTES_MAX: usize = 255;
/// Limits the statement, whose SET is repeated for each row.
const SHAPE_BYTES_MAX: usize = 64 << 10;

type Read<T> = Result<T, MysqlError>;

/// The clauses of the statement.
pub struct Load {
    /// The name by which the client knows the file.
    pub file: String,
    /// REPLACE was given. Otherwise LOCAL implies IGNORE.
    pub replaces: bool,
    /// The table's name as SQL.
    pub table: String,
    /// The character set of the file.
    pub charset: Option<String>,
    /// What takes each field. The list is empty if the statement has none.
    pub targets: Vec<Target>,
    /// The columns of SET, with their expressions.
    pub sets: Vec<(String, Vec<Part>)>,
    format: Format,
    ignored: u64,
}

/// What takes a field.
#[derive(Clone, PartialEq, Eq)]
pub enum Target {
    /// A column, by its name.
    Column(String),
    /// A user variable, by its [key](variable_key).
    Variable(String),
}

/// A part of an expression in SET.
pub enum Part {
    /// SQL, as a shape has it.
    Text(String),
    /// The variable that takes the field at this place.
    Field(usize),
}

impl Load {
    /// Tells whether a shape begins with LOAD DATA.
    pub fn begins(shape: &str) -> bool {
        let mut words = each_word(shape);
        shape.starts_with(['L', 'l'])
            && ["LOAD", "DATA"]
                .iter()
                .all(|it| words.next().is_some_and(|word| word.is(it)))
    }

    /// Reads a shape that [begins](Self::begins) so.
    pub fn read(shape: &str) -> Result<Self, MysqlError> {
        if shape.len() > SHAPE_BYTES_MAX {
            return Err(MysqlError::unsupported(
                "a LOAD DATA statement of more than 64 KiB",
            ));
        }
        let mut words = Cursor {
            shape,
            words: each_word(shape).collect(),
            at: 2,
        };
        words.take_one(&["LOW_PRIORITY", "CONCURRENT"]);
        if !words.take("LOCAL") {
            let message = "This server reads no files of its own machine: use LOAD DATA LOCAL INFILE, or mysqlimport --local";
            return Err(MysqlError::of(errors::OPTION_PREVENTS_STATEMENT, message));
        }
        words.expect("INFILE")?;
        let file = words.word()?.name();
        let replaces = !words.take("IGNORE") && words.take("REPLACE");
        words.expect("INTO TABLE")?;
        let table = words.path()?.to_owned();
        if words.take("PARTITION") {
            return Err(MysqlError::unsupported("PARTITION"));
        }
        let charset = match words.take_one(&["CHARACTER SET", "CHARSET"]) {
            true => Some(words.word()?.name()),
            false => None,
        };
        let (format, ignored, targets) = (words.format()?, words.ignored()?, words.targets()?);
        let mut sets = Vec::new();
        while words.take(if sets.is_empty() { "SET" } else { "," }) {
            let column = words.word()?.name();
            if !words.take(":=") {
                words.expect("=")?;
            }
            sets.push((column, words.expression(&targets)?));
        }
        if words.peek().is_some() {
            return Err(words.syntax());
        }
        Ok(Self {
            file,
            replaces,
            table,
            charset,
            targets,
            sets,
            format,
            ignored,
        })
    }

    /// Returns a reader for the file.
    pub fn lines(&self) -> Lines<'_> {
        Lines::new(&self.format, self.ignored)
    }
}

struct Cursor<'a> {
    shape: &'a str,
    words: Vec<Word<'a>>,
    at: usize,
}

impl<'a> Cursor<'a> {
    fn format(&mut self) -> Read<Format> {
        let mut format = Format {
            field_end: vec![b'\t'],
            quote: None,
            escape: Some(b'\\'),
            line_start: Vec::new(),
            line_end: vec![b'\n'],
        };
        if self.take_one(&["FIELDS", "COLUMNS"]) {
            loop {
                if self.take("TERMINATED BY") {
                    format.field_end = self.mark(MARK_BYTES_MAX)?;
                } else if self.take_one(&["ENCLOSED BY", "OPTIONALLY ENCLOSED BY"]) {
                    format.quote = self.mark(1)?.pop();
                } else if self.take("ESCAPED BY") {
                    format.escape = self.mark(1)?.pop();
                } else {
                    break;
                }
            }
        }
        if self.take("LINES") {
            loop {
                if self.take("TERMINATED BY") {
                    format.line_end = self.mark(MARK_BYTES_MAX)?;
                } else if self.take("STARTING BY") {
                    format.line_start = self.mark(MARK_BYTES_MAX)?;
                } else {
                    break;
                }
            }
        }
        if format.field_end.is_empty()
            || format.line_end.is_empty()
            || format.field_end == format.line_end
        {
            return Err(MysqlError::unsupported(
                "LOAD DATA with empty or equal terminators",
            ));
        }
        Ok(format)
    }

    /// Reads a string or a hexadecimal constant.
    fn mark(&mut self, bytes_max: usize) -> Read<Vec<u8>> {
        let (is_hex, word) = (self.take("x"), self.word()?);
        let bytes = match word.kind {
            Kind::String if is_hex => hex::decode(word.name()).ok(),
            Kind::String => Some(word.name().into_bytes()),
            _ => word
                .text
                .strip_prefix("0x")
                .and_then(|it| hex::decode(it).ok()),
        };
        bytes.filter(|it| it.len() <= bytes_max).ok_or_else(|| {
            let message =
                format!("Field separator argument is not a string of at most {bytes_max} bytes");
            MysqlError::of(errors::WRONG_ARGUMENTS, message)
        })
    }

    fn ignored(&mut self) -> Read<u64> {
        if !self.take("IGNORE") {
            return Ok(0);
        }
        let count = self.word()?.text.parse().map_err(|_| self.syntax())?;
        if !self.take("ROWS") {
            self.expect("LINES")?;
        }
        Ok(count)
    }

    fn targets(&mut self) -> Read<Vec<Target>> {
        let mut targets = Vec::new();
        if self.take("( )") || !self.take("(") {
            return Ok(targets);
        }
        while targets.is_empty() || self.take(",") {
            targets.push(self.target()?);
        }
        self.expect(")").map(|()| targets)
    }

    fn target(&mut self) -> Read<Target> {
        let word = self.word()?;
        Ok(match word.text.strip_prefix('@') {
            Some("") => Target::Variable(variable_key(self.word()?.text)),
            Some(name) if !name.starts_with('@') => Target::Variable(variable_key(name)),
            _ => Target::Column(word.name()),
        })
    }

    /// Reads up to the next comma outside parentheses.
    fn expression(&mut self, targets: &[Target]) -> Read<Vec<Part>> {
        let (mut parts, mut depth, mut start) = (Vec::new(), 0_usize, self.place());
        while let Some(word) = self
            .peek()
            .filter(|it| depth > 0 || !matches!(it.text, "," | ")"))
        {
            if word.is(":=") {
                return Err(MysqlError::unsupported(":= in LOAD DATA"));
            }
            if !word.text.starts_with('@') {
                depth = depth + usize::from(word.is("(")) - usize::from(word.is(")"));
                self.at += 1;
                continue;
            }
            let variable = self.target()?;
            if let Some(at) = targets.iter().rposition(|it| *it == variable) {
                parts.extend([
                    Part::Text(self.shape[start..word.at].to_owned()),
                    Part::Field(at),
                ]);
                start = self.place();
            }
        }
        parts.push(Part::Text(self.shape[start..self.place()].to_owned()));
        Ok(parts)
    }

    /// Reads a name with dots.
    fn path(&mut self) -> Read<&'a str> {
        let (start, mut last) = (self.place(), self.word()?);
        while last.text.ends_with('.') || self.peek().is_some_and(|it| it.text.starts_with('.')) {
            last = self.word()?;
        }
        Ok(&self.shape[start..last.end()])
    }

    fn peek(&self) -> Option<Word<'a>> {
        self.words.get(self.at).copied()
    }

    fn place(&self) -> usize {
        self.peek().map_or(self.shape.len(), |word| word.at)
    }

    fn word(&mut self) -> Read<Word<'a>> {
        let word = self
            .peek()
            .filter(|it| it.kind != Kind::Mark)
            .ok_or_else(|| self.syntax())?;
        self.at += 1;
        Ok(word)
    }

    /// Takes all of these words or none.
    fn take(&mut self, wanted: &str) -> bool {
        let mut next = self.words.iter().skip(self.at);
        let is_next = wanted
            .split(' ')
            .all(|it| next.next().is_some_and(|word| word.is(it)));
        if is_next {
            self.at += wanted.split(' ').count();
        }
        is_next
    }

    fn take_one(&mut self, choices: &[&str]) -> bool {
        choices.iter().any(|it| self.take(it))
    }

    fn expect(&mut self, wanted: &str) -> Read<()> {
        match self.take(wanted) {
            true => Ok(()),
            false => Err(self.syntax()),
        }
    }

    fn syntax(&self) -> MysqlError {
        let near = &self.shape[self.place()..];
        MysqlError::of(
            errors::PARSE_ERROR,
            format!("You have an error in your SQL syntax near '{near:.80}'"),
        )
    }
}
