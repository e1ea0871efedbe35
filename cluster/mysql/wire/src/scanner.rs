//! The one pass over a client's bytes that makes a [`Statement`] of them. Strings are in `constants`.

use std::borrow::Cow;
use std::ops::Range;
use std::time::Duration;

use super::literals::variable_key;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::latin1;
use tidegate_mysql_schema::grammar::VARIABLE;
use tidegate_mysql_schema::introducer::not_utf8;
use tidegate_mysql_schema::quoting::{is_blank, is_word, put_name, unquoted};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::Value;

use super::literals::{Rules, Slot, Statement};
use super::numbers;
use super::time_limit;

/// The version that conditional comments are compared with.
pub const VERSION: u32 = 80_036;
/// From this length of a shape on, several blanks become one: the parser takes memory for each.
const BLANKS_BYTES_MAX: usize = 64 << 10;
/// Most differences between text and shape that are remembered for the names of columns.
const EDITS_MAX: usize = 4_096;
/// A NOT in front of these is a part of their operator.
const NEGATED: [&str; 5] = ["IN", "LIKE", "BETWEEN", "REGEXP", "RLIKE"];
/// Statements whose strings are values.
const ABOUT_ROWS: [&str; 7] = [
    "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "DO",
];

/// In longer texts numbers stay where they are: an INSERT of thousands of rows has no plan to be found again.
const NUMBERS_BYTES_MAX: usize = 8 << 10;

/// Variables that one statement assigns.
const ASSIGNED_MAX: usize = 64;

/// The kind of a statement, by its first word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verb {
    /// No word has come yet.
    Unknown,
    /// Its strings are values.
    Rows,
    /// SET or CALL, whose values are scanned again one by one.
    Set,
    /// SHOW.
    Show,
    Other,
}

/// What stands in front of where the scanner is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Last {
    /// A string that became a parameter: another one behind it is a part of it.
    Literal,
    /// A string here is a name or an option.
    Option,
    /// Behind a closing parenthesis or a name it is an alias.
    Named,
    Other,
}

impl Last {
    /// Returns what a string is behind this word. Behind most words, as in `SELECT price 'p'`, it is a name.
    fn word(word: &[u8]) -> Self {
        let mut buffer = [0; "SQL_NO_CACHE".len()];
        let Some(upper) = buffer.get_mut(..word.len()) else {
            return Self::Named;
        };
        for (to, from) in upper.iter_mut().zip(word) {
            *to = from.to_ascii_uppercase();
        }
        match &*upper {
            b"AS" | b"SEPARATOR" | b"INTERVAL" | b"ESCAPE" | b"COLLATE" | b"USING" | b"CHARSET"
            | b"DATE" | b"TIME" | b"TIMESTAMP" => Self::Option,
            b"SELECT" | b"DISTINCT" | b"ALL" | b"LIKE" | b"REGEXP" | b"RLIKE" | b"AND" | b"OR"
            | b"XOR" | b"NOT" | b"WHERE" | b"WHEN" | b"THEN" | b"ELSE" | b"CASE" | b"BETWEEN"
            | b"BY" | b"ON" | b"HAVING" | b"DIV" | b"MOD" | b"BINARY" | b"IN" | b"DO"
            | b"SQL_NO_CACHE" | b"IS" | b"LEADING" | b"TRAILING" | b"BOTH" | b"FROM" | b"FOR" => {
                Self::Other
            }
            _ => Self::Named,
        }
    }
}

pub struct Scanner<'a> {
    pub text: &'a [u8],
    pub at: usize,
    pub rules: Rules,
    pub shape: Vec<u8>,
    pub slots: Vec<Slot>,
    pub last: Last,
    pub verb: Verb,
    edits: Vec<(Range<usize>, String)>,
    /// Conditional comments that are open.
    conditions: usize,
    /// Brackets that are open.
    depth: usize,
    /// Behind VALUES each bracket is a row.
    is_behind_values: bool,
    /// The bracket, by its depth, in which numbers are values: a row, or a list behind IN.
    list: Option<usize>,
    /// The depth of the select list that is open.
    select_list: Option<usize>,
    time_limit: Option<Duration>,
    /// The variables that were assigned so far, or in all of the statement when it is read the second time.
    pub assigned: Vec<String>,
    into: Vec<String>,
}

impl<'a> Scanner<'a> {
    pub fn new(text: &'a [u8], at: usize, rules: Rules) -> Self {
        Self {
            text,
            at,
            rules,
            shape: Vec::with_capacity((text.len() - at).min(4_096)),
            slots: Vec::new(),
            last: Last::Other,
            verb: Verb::Unknown,
            edits: Vec::new(),
            conditions: 0,
            depth: 0,
            is_behind_values: false,
            list: None,
            select_list: None,
            time_limit: None,
            assigned: Vec::new(),
            into: Vec::new(),
        }
    }

    /// The statement, if there was one.
    pub fn finish(mut self) -> Result<Option<Statement>, MysqlError> {
        let blanks = self.shape.iter().rev().take_while(|byte| is_blank(**byte));
        let length = self.shape.len() - blanks.count();
        self.shape.truncate(length);
        let mut shape = String::from_utf8(self.shape).map_err(|_| not_utf8())?;
        let lock_wait = time_limit::take_lock_wait(&mut shape, &mut self.slots);
        Ok((!shape.is_empty()).then_some(Statement {
            shape,
            slots: self.slots,
            edits: self.edits,
            time_limit: self.time_limit,
            lock_wait,
            assigned: self.assigned,
            into: self.into,
        }))
    }

    pub fn peek(&self, ahead: usize) -> u8 {
        self.text.get(self.at + ahead).copied().unwrap_or_default()
    }

    fn has(&self, word: &[u8]) -> bool {
        self.text[self.at..].starts_with(word)
    }

    /// One token. False at the end of the statement; empty statements are passed over.
    pub fn step(&mut self) -> Result<bool, MysqlError> {
        let Some(byte) = self.text.get(self.at).copied() else {
            return Ok(false);
        };
        // The parser takes any character behind `@@` for part of a name, also one that opens a string.
        if matches!(byte, b'\'' | b'"' | b'`') && self.shape.ends_with(b"@@") {
            if self.verb == Verb::Set && self.unquote_word() {
                return Ok(true);
            }
            self.separate();
        }
        match byte {
            b';' => {
                self.at += 1;
                return Ok(self.shape.is_empty());
            }
            b'\'' => self.string()?,
            b'"' if !self.rules.ansi_quotes => self.string()?,
            b'"' | b'`' => self.name()?,
            b'#' => self.skip_line(),
            b'-' if self.has(b"--") => self.dashes(),
            b'/' if self.has(b"/*") => self.comment()?,
            b'*' if self.has(b"*/") && self.conditions > 0 => {
                self.conditions -= 1;
                self.skip(2);
            }
            b'?' => {
                // `@?` is an operator for the parser.
                if self.shape.ends_with(b"@") {
                    self.separate();
                }
                self.slots.push(Slot::Given);
                self.copy(1, Last::Named);
            }
            b'@' if self.verb == Verb::Rows => self.variable()?,
            _ if is_word(byte) => self.word()?,
            _ if is_blank(byte) => {
                self.at += 1;
                self.blank(byte);
            }
            b'(' => self.open(),
            b')' => {
                self.list = self.list.filter(|depth| *depth != self.depth);
                self.select_list = self.select_list.filter(|depth| *depth != self.depth);
                self.depth = self.depth.saturating_sub(1);
                self.copy(1, Last::Named);
            }
            b'|' if self.rules.pipes_as_or && self.has(b"||") => self.respell(2, b"OR"),
            b'-' if self.has(b"->>") => self.copy(3, Last::Option),
            b'-' if self.has(b"->") => self.copy(2, Last::Option),
            _ => self.copy(1, Last::Other),
        }
        Ok(true)
    }

    fn open(&mut self) {
        self.depth += 1;
        if numbers::follows(&self.shape, "IN") || (self.is_behind_values && self.depth == 1) {
            self.list = Some(self.depth);
        }
        self.copy(1, Last::Other);
    }

    pub fn copy(&mut self, count: usize, last: Last) {
        let end = (self.at + count).min(self.text.len());
        let copied = self.decoded(&self.text[self.at..end]);
        self.shape.extend_from_slice(&copied);
        self.at = end;
        self.last = last;
    }

    /// A part of the client's text as UTF-8.
    fn decoded<'t>(&self, bytes: &'t [u8]) -> Cow<'t, [u8]> {
        match self.rules.latin1 && !bytes.is_ascii() {
            true => Cow::Owned(latin1::decode(bytes).into_bytes()),
            false => Cow::Borrowed(bytes),
        }
    }

    /// Writes something else for the text that was read since `start`, and gives its place in the shape.
    pub fn write(&mut self, start: usize, instead: &[u8]) -> Range<usize> {
        let place = self.shape.len()..self.shape.len() + instead.len();
        self.shape.extend_from_slice(instead);
        let written = &self.text[start..self.at];
        if self.select_list.is_some() && self.edits.len() < EDITS_MAX && written != instead {
            let written = String::from_utf8_lossy(&self.decoded(written)).into_owned();
            self.edits.push((place.clone(), written));
        }
        place
    }

    /// Keeps what comes next from becoming one token with what is there.
    pub fn separate(&mut self) {
        if self.shape.last().is_some_and(|byte| !is_blank(*byte)) {
            self.write(self.at, b" ");
        }
    }

    /// Copies the word in the quotes that come next. Returns false if they hold anything else.
    fn unquote_word(&mut self) -> bool {
        let (quote, inner) = (self.peek(0), &self.text[self.at + 1..]);
        let length = inner
            .iter()
            .take_while(|it| it.is_ascii() && is_word(**it))
            .count();
        let is_plain =
            length > 0 && self.peek(length + 1) == quote && self.peek(length + 2) != quote;
        if is_plain {
            let start = self.at;
            self.at += length + 2;
            self.write(start, &inner[..length]);
            self.separate_from_next();
            self.last = Last::Named;
        }
        is_plain
    }

    /// Another word or operator for the next so many bytes.
    fn respell(&mut self, count: usize, instead: &[u8]) {
        self.separate();
        self.at += count;
        self.write(self.at - count, instead);
        self.separate_from_next();
        self.last = Last::Other;
    }

    fn separate_from_next(&mut self) {
        if !is_blank(self.peek(0)) {
            self.separate();
        }
    }

    fn wants_blank(&self) -> bool {
        let is_long = self.shape.len() > BLANKS_BYTES_MAX;
        let last = self.shape.last();
        last.is_some_and(|last| !(is_long && is_blank(*last)))
    }

    fn blank(&mut self, byte: u8) {
        if self.wants_blank() {
            self.shape.push(byte);
        }
    }

    /// A blank for the next so many bytes.
    fn skip(&mut self, count: usize) {
        self.at += count;
        if self.wants_blank() {
            self.write(self.at - count, b" ");
        }
    }

    fn skip_line(&mut self) {
        let rest = &self.text[self.at..];
        let line = rest.iter().position(|byte| *byte == b'\n');
        let start = self.at;
        self.at += line.unwrap_or(rest.len());
        self.write(start, b"");
    }

    /// A comment, or two signs. The parser has its own idea of which, so it never sees them side by side.
    fn dashes(&mut self) {
        if self.peek(2) <= b' ' || self.peek(2) == 0x7f {
            return self.skip_line();
        }
        self.copy(1, Last::Other);
        self.separate();
    }

    fn comment(&mut self) -> Result<(), MysqlError> {
        let is_conditional = self.has(b"/*!");
        if is_conditional {
            let digits = self.text[self.at + 3..].iter().take(6);
            let digits = digits.take_while(|b| b.is_ascii_digit()).count();
            // Fewer digits are no version.
            let digits = if digits < 5 { 0 } else { digits };
            let version = String::from_utf8_lossy(&self.text[self.at + 3..][..digits]);
            if version.parse().unwrap_or(0) <= VERSION {
                self.conditions += 1;
                self.skip(3 + digits);
                return Ok(());
            }
        }
        // One for a later version may hold comments.
        let (mut length, mut is_nested) = (2, false);
        loop {
            match self.text.get(self.at + length..self.at + length + 2) {
                None => return Err(self.unfinished("comment")),
                Some(b"*/") if !is_nested => break,
                Some(b"*/") => (length, is_nested) = (length + 2, false),
                Some(b"/*") if is_conditional && !is_nested => {
                    (length, is_nested) = (length + 2, true);
                }
                Some(_) => length += 1,
            }
        }
        if self.has(b"/*+") && self.is_behind_outer_select() {
            let (hints, level) = (
                &self.text[self.at + 3..self.at + length],
                b"tidegate_freshness",
            );
            if hints
                .windows(level.len())
                .any(|it| it.eq_ignore_ascii_case(level))
            {
                return Err(MysqlError::unsupported(
                    "tidegate_freshness in a hint instead of SET",
                ));
            }
            let hint = time_limit::of_hint(hints);

            self.time_limit = hint.or(self.time_limit);
        }
        self.skip(length + 2);
        Ok(())
    }

    /// Only there does MySQL take a hint for the time limit.
    fn is_behind_outer_select(&self) -> bool {
        let start = self.shape.iter().take(64).position(|byte| is_word(*byte));
        let words = self.shape[start.unwrap_or_default()..].trim_ascii_end();
        let is_with = |first: &[u8]| self.depth == 0 && first.eq_ignore_ascii_case(b"WITH");
        words.eq_ignore_ascii_case(b"SELECT")
            || (words.get(..4).is_some_and(is_with) && numbers::follows(words, "SELECT"))
    }

    /// What stands between the quotes that begin here.
    pub fn quoted(&mut self, what: &str, has_escapes: bool) -> Result<Vec<u8>, MysqlError> {
        let read = unquoted(&self.text[self.at..], has_escapes);
        let (bytes, length) = read.ok_or_else(|| self.unfinished(what))?;
        self.at += length;
        Ok(bytes)
    }

    /// A name in quotes.
    fn name(&mut self) -> Result<(), MysqlError> {
        let start = self.at;
        let name = self.quoted("name", false)?;
        if name.contains(&0) {
            return Err(not_utf8());
        }
        self.write_name(start, &name);
        Ok(())
    }

    pub fn write_name(&mut self, start: usize, name: &[u8]) {
        if self.shape.ends_with(b"`") {
            self.separate();
        }
        let mut quoted = Vec::with_capacity(name.len() + 2);
        put_name(&mut quoted, &self.decoded(name));
        self.write(start, &quoted);
        self.last = Last::Named;
    }

    /// The word that begins at this place of the text; it may be empty.
    pub fn word_at(&self, at: usize) -> &'a [u8] {
        let rest = &self.text[at..];
        let length = rest.iter().position(|byte| !is_word(*byte));
        &rest[..length.unwrap_or(rest.len())]
    }

    /// The first place from this one on that is no blank.
    pub fn past_blanks(&self, at: usize) -> usize {
        let blanks = self.text[at..].iter().take_while(|byte| is_blank(**byte));
        at + blanks.count()
    }

    fn word(&mut self) -> Result<(), MysqlError> {
        let word = self.word_at(self.at);
        let is = |known: &&str| word.eq_ignore_ascii_case(known.as_bytes());
        if self.verb == Verb::Unknown {
            self.verb = match () {
                () if ABOUT_ROWS.iter().any(is) => Verb::Rows,
                () if is(&"SET") || is(&"CALL") => Verb::Set,
                () if is(&"SHOW") => Verb::Show,
                () => Verb::Other,
            };
        }
        if self.verb == Verb::Set
            && is(&"FOR")
            && let Some(limit) = time_limit::of_prefix(&self.shape)
        {
            let rest = Self::new(self.text, self.at + word.len(), self.rules);
            *self = Self {
                time_limit: Some(limit),
                conditions: self.conditions,
                ..rest
            };
            return Ok(());
        }
        match self.shape.last() {
            // The rest of a name is never a keyword or a constant.
            Some(b'.' | b'@') => {
                self.copy(word.len(), Last::Named);
                return Ok(());
            }
            // The parser would take `?1` for one parameter.
            Some(b'?') if !word[0].is_ascii_alphabetic() => self.separate(),
            _ => {}
        }
        if self.verb == Verb::Rows && self.depth == 0 && is(&"INTO") && self.take_into()? {
            return Ok(());
        }
        if self.constant(word)? {
            return Ok(());
        }
        if let Some(number) = self.value_of(word) {
            self.at += word.len();
            let place = self.write(self.at - word.len(), b"?");
            self.slots.push(Slot::Literal(number, place));
            self.last = Last::Other;
        } else if self.rules.high_not && is(&"NOT") && self.is_negation() {
            self.respell(word.len(), b"!");
        } else if self.rules.real_as_float && is(&"REAL") {
            self.respell(word.len(), b"FLOAT");
        } else {
            self.plain_word(word);
        }
        Ok(())
    }

    fn plain_word(&mut self, word: &[u8]) {
        let is = |known: &&str| word.eq_ignore_ascii_case(known.as_bytes());
        if self.depth == 0 {
            self.is_behind_values = is(&"VALUES") || is(&"VALUE");
        }
        // The bracket holds a subquery, and a number behind GROUP BY or ORDER BY is the place of a column.
        if is(&"BY") {
            self.list = self.list.filter(|depth| *depth != self.depth);
        }
        match self.select_list {
            None if is(&"SELECT") => self.select_list = Some(self.depth),
            Some(depth) if depth == self.depth && is(&"FROM") => self.select_list = None,
            _ => {}
        }
        self.copy(word.len(), Last::word(word));
    }

    /// True when the NOT that begins here is an operator by itself.
    fn is_negation(&self) -> bool {
        let next = self.word_at(self.past_blanks(self.at + "NOT".len()));
        let is = |known: &&str| next.eq_ignore_ascii_case(known.as_bytes());
        let follows = |word: &&str| numbers::follows(&self.shape, word);
        self.verb != Verb::Other && !["IS", "IF"].iter().any(follows) && !NEGATED.iter().any(is)
    }

    /// A whole number that stands where any other could: the statement has the same plan with all of them.
    fn value_of(&self, word: &[u8]) -> Option<Value> {
        // The plan of a LATERAL subquery depends on its having one row.
        let is_one_row = word == b"1" && self.depth > 0 && numbers::follows(&self.shape, "LIMIT");
        if self.verb != Verb::Rows
            || is_one_row
            || !word[0].is_ascii_digit()
            || self.text.len() > NUMBERS_BYTES_MAX
        {
            return None;
        }
        let number = std::str::from_utf8(word).ok()?.parse().ok()?;
        let is_listed = self.list == Some(self.depth);
        let is_value = numbers::ends(&self.text[self.at + word.len()..])
            && numbers::is_wanted(&self.shape, is_listed);
        is_value.then_some(Value::Integer(number))
    }

    /// True when what was just read is a whole value of a row behind VALUES.
    pub fn is_cell(&self) -> bool {
        self.is_behind_values
            && self.depth == 1
            && matches!(self.shape.trim_ascii_end(), [.., b'(' | b','])
            && matches!(self.text.get(self.past_blanks(self.at)), Some(b',' | b')'))
    }

    fn variable(&mut self) -> Result<(), MysqlError> {
        let start = self.at;
        let name = self.variable_name()?;
        let is_it = |known: &String| variable_key(known) == variable_key(&name);
        let mut number = self
            .assigned
            .iter()
            .position(is_it)
            .filter(|_| !name.starts_with("@@"));
        if number.is_none() && self.text[self.past_blanks(self.at)..].starts_with(b":=") {
            if name.starts_with("@@") || self.assigned.len() == ASSIGNED_MAX {
                let what =
                    format!(":= for a system variable, or for more than {ASSIGNED_MAX} variables");
                return Err(MysqlError::unsupported(&what));
            }
            number = Some(self.assigned.len());
            self.assigned.push(name.clone());
        }
        self.slots.push(Slot::Variable(name));
        match number {
            Some(number) => {
                let is_apart = self.shape.last().is_none_or(|byte| !is_word(*byte));
                let blank = if is_apart { "" } else { " " };
                self.write(start, format!("{blank}{VARIABLE}{number} ?").as_bytes())
            }
            None => self.write(start, b"?"),
        };
        self.last = Last::Named;
        Ok(())
    }

    /// Takes `INTO @a, @b` out of a query. False for another INTO.
    fn take_into(&mut self) -> Result<bool, MysqlError> {
        let mut next = self.past_blanks(self.at + "INTO".len());
        let is_file = |word: &&str| self.word_at(next).eq_ignore_ascii_case(word.as_bytes());
        let is_query = self
            .shape
            .trim_ascii_start()
            .get(..6)
            .is_some_and(|first| first.eq_ignore_ascii_case(b"SELECT"));
        if is_query && ["OUTFILE", "DUMPFILE"].iter().any(is_file) {
            return Err(MysqlError::unsupported("SELECT … INTO OUTFILE"));
        }
        if !self.into.is_empty() {
            return Ok(false);
        }
        while matches!(self.text.get(next..next + 2), Some([b'@', second]) if *second != b'@') {
            self.at = next;
            let name = self.variable_name()?;
            self.into.push(name);
            let comma = self.past_blanks(self.at);
            if self.text.get(comma) != Some(&b',') || self.into.len() == ASSIGNED_MAX {
                break;
            }
            next = self.past_blanks(comma + 1);
        }
        Ok(!self.into.is_empty())
    }

    /// With its `@` or `@@`.
    fn variable_name(&mut self) -> Result<String, MysqlError> {
        let start = self.at;
        while is_word(self.peek(0)) || matches!(self.peek(0), b'@' | b'.') {
            self.at += 1;
        }
        let takes_quotes = matches!(self.text[self.at - 1], b'@' | b'.');
        let name = match self.peek(0) {
            quote @ (b'`' | b'\'' | b'"') if takes_quotes => {
                let is_name = quote == b'`' || (quote == b'"' && self.rules.ansi_quotes);
                let mut name = self.text[start..self.at].to_vec();
                let inner = self.quoted("name", !is_name && !self.rules.no_escapes)?;
                put_name(&mut name, &inner);
                name
            }
            _ => self.text[start..self.at].to_vec(),
        };
        String::from_utf8(name).map_err(|_| not_utf8())
    }

    pub fn unfinished(&self, what: &str) -> MysqlError {
        let from = self.at.min(self.text.len().saturating_sub(20));
        let near = String::from_utf8_lossy(&self.text[from..self.text.len().min(from + 80)]);
        let message = format!(
            "You have an error in your SQL syntax: a {what} is unterminated or invalid, near '{near}'"
        );
        MysqlError::of(errors::PARSE_ERROR, message)
    }
}
