//! Generated columns. Both kinds are ordinary columns of the engine, which each write computes (ADR 260).

use sqlparser::ast::{ColumnOption, Expr};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_sql::names::same;

use crate::column_type::{quote_name, quote_text};
use crate::definition::{ColumnDefinition, Generated, Table};
use crate::parsing::{self, is};
use crate::types::{Modes, MysqlError};

/// An expression is translated on the stack of the statement that writes its table.
const TOKENS_MAX: usize = 1_000;

/// Words that stand where a column could, and are followed by an operand.
const LEADING_WORDS: &str =
    "BETWEEN BINARY BOTH CASE FROM IN INTERVAL LEADING LIKE NOT REGEXP RLIKE SELECT TRAILING WHEN";
/// Those that are a value.
const VALUE_WORDS: &str = "CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP CURRENT_USER FALSE LOCALTIME LOCALTIMESTAMP \
    NULL TRUE UTC_DATE UTC_TIME UTC_TIMESTAMP";
/// Those that follow an operand, and are followed by another one.
const JOINING_WORDS: &str =
    "AND BETWEEN DIV ELSE ESCAPE FOR FROM IN LIKE MOD OR REGEXP RLIKE THEN WHEN XOR";
/// Functions whose first argument is a unit or a type.
const CALLS_OF_A_WORD: &str = "EXTRACT GET_FORMAT TIMESTAMPADD TIMESTAMPDIFF";

impl Generated {
    /// `[GENERATED ALWAYS] AS (…) [VIRTUAL | STORED | PERSISTENT]`, if that comes next. The parser lacks some of these
    /// words, and cannot print every expression, so the option holds the kind and the text.
    pub(crate) fn parse_option(
        parser: &mut Parser,
        pipes_as_concat: bool,
    ) -> Result<Option<ColumnOption>, ParserError> {
        let long = [Keyword::GENERATED, Keyword::ALWAYS, Keyword::AS];
        if !parser.parse_keywords(&long) && !parser.parse_keyword(Keyword::AS) {
            return Ok(None);
        }
        parser.expect_token(&Token::LParen)?;
        let mut tokens = crate::parentheses::item(parser);
        parser.expect_token(&Token::RParen)?;
        for next in tokens
            .iter_mut()
            .filter(|it| !pipes_as_concat && it.token == Token::StringConcat)
        {
            next.token = Token::make_keyword(" OR ");
        }
        let kind = [parser.peek_token()];
        let is_stored = is(&kind, 0, "STORED") || is(&kind, 0, "PERSISTENT");
        if is_stored || is(&kind, 0, "VIRTUAL") {
            parser.advance_token();
        }
        let kind = Token::make_keyword(if is_stored { "STORED" } else { "VIRTUAL" });
        let text = Token::SingleQuotedString(print(&with_quoted_columns(tokens)));
        Ok(Some(ColumnOption::DialectSpecific(vec![kind, text])))
    }

    /// What [`Self::parse_option`] made.
    pub(crate) fn of_option(option: &ColumnOption) -> Option<Self> {
        match option {
            ColumnOption::DialectSpecific(tokens) => match tokens.as_slice() {
                [Token::Word(kind), Token::SingleQuotedString(text)] => Some(Self {
                    expression: text.clone(),
                    is_stored: kind.keyword == Keyword::STORED,
                }),
                _ => None,
            },
            _ => None,
        }
    }

    /// `VIRTUAL` or `STORED`
    pub fn kind(&self) -> &'static str {
        if self.is_stored { "STORED" } else { "VIRTUAL" }
    }

    /// The columns that it reads, each once, in the order of the text.
    pub fn inputs(&self) -> Vec<String> {
        let mut inputs: Vec<String> = Vec::new();
        for token in self.tokens() {
            if let Token::Word(word) = token.token
                && word.quote_style.is_some()
                && !inputs.iter().any(|known| same(known, &word.value))
            {
                inputs.push(word.value);
            }
        }
        inputs
    }

    /// Gives each column of `old` the name at its place in `new`.
    pub fn rename(&mut self, old: &[String], new: &[String]) {
        let mut tokens = self.tokens();
        for token in &mut tokens {
            if let Token::Word(word) = &mut token.token
                && word.quote_style.is_some()
                && let Some((_, name)) = old.iter().zip(new).find(|(old, _)| same(old, &word.value))
            {
                word.value.clone_from(name);
            }
        }
        self.expression = print(&tokens);
    }

    /// Its expression as a tree.
    pub fn parsed(&self) -> Result<Expr, MysqlError> {
        let tokens = parsing::tokens(&self.expression)?;
        if tokens.len() > TOKENS_MAX || tokens.iter().any(|it| it.token == Token::StringConcat) {
            return Err(MysqlError::unsupported(&format!(
                "a generated column or DEFAULT with || as CONCAT, or with more than {TOKENS_MAX} tokens"
            )));
        }
        parsing::expression(
            tokens.into_iter().map(|it| it.token).collect(),
            Modes::DEFAULT,
        )
    }

    /// Returns the expression that these tokens spell.
    pub(crate) fn of_tokens(tokens: Vec<TokenWithSpan>) -> Self {
        Self {
            expression: print(&with_quoted_columns(tokens)),
            is_stored: true,
        }
    }

    /// Tells whether the expression has a variable, a parameter or a subquery.
    pub(crate) fn reads_outside_row(&self) -> bool {
        let tokens = self.tokens();
        let is_foreign = |at: usize| match &tokens[at].token {
            Token::Placeholder(_) | Token::AtSign => true,
            Token::Word(word) => word.value.starts_with('@') || is(&tokens, at, "SELECT"),
            _ => false,
        };
        (0..tokens.len()).any(is_foreign)
    }

    fn tokens(&self) -> Vec<TokenWithSpan> {
        parsing::tokens(&self.expression).unwrap_or_default()
    }
}

impl Table {
    /// Its generated columns. Each comes after those that it reads.
    pub fn generated(&self) -> impl Iterator<Item = (&ColumnDefinition, &Generated)> {
        (self.columns.iter()).filter_map(|column| Some((column, column.generated.as_ref()?)))
    }

    /// True for a generated column, and for one that such a column reads.
    pub fn is_in_generation(&self, name: &str) -> bool {
        self.generated().any(|(column, generated)| {
            same(&column.name, name) || generated.inputs().iter().any(|input| same(input, name))
        })
    }

    /// Keeps the generated columns that the engine's text has marked, with the names that their inputs have there.
    /// False if a mark is left over.
    pub(crate) fn follow_generated(&mut self, marks: &[Vec<String>]) -> bool {
        for column in &mut self.columns {
            let mark = marks.iter().find(|mark| same(&mark[0], &column.name));
            column.generated = column.generated.take().and_then(|mut generated| {
                let (old, new) = (generated.inputs(), &mark?[1..]);
                generated.rename(&old, new);
                (old.len() == new.len()).then_some(generated)
            });
        }
        self.generated().count() + self.computed_defaults().count() == marks.len()
    }

    /// MySQL's rules for what a generated column may read. `old` is the table before an ALTER TABLE.
    pub fn check_generated(&self, old: Option<&Table>) -> Result<(), MysqlError> {
        for (at, column) in self.columns.iter().enumerate() {
            let Some(generated) = &column.generated else {
                continue;
            };
            if column.default.is_some() || column.on_update_now || column.auto_increment {
                let message =
                    "Incorrect usage of DEFAULT, ON UPDATE or AUTO_INCREMENT and generated column";
                return Err(MysqlError::of(errors::WRONG_USAGE, message));
            }
            if generated.reads_outside_row() {
                return Err(column.disallowed_function());
            }
            for input in generated.inputs() {
                self.check_input(at, &input, old)?;
            }
        }
        let changes = |action| matches!(action, Some("SET NULL" | "SET DEFAULT"));
        let acting = self.foreign_keys.iter().filter(|key| {
            changes(key.on_delete) || changes(key.on_update) || key.on_update == Some("CASCADE")
        });
        let mut columns = acting.flat_map(|key| &key.columns);
        match columns.find(|name| self.is_in_generation(name)) {
            Some(name) => Err(MysqlError::unsupported(&format!(
                "ON UPDATE CASCADE or SET NULL on '{name}', which is a generated column or the input of one"
            ))),
            None => Ok(()),
        }
    }

    fn check_input(&self, at: usize, input: &str, old: Option<&Table>) -> Result<(), MysqlError> {
        let mut columns = self.columns.iter().enumerate();
        let (code, message) = match columns.find(|(_, it)| same(&it.name, input)) {
            None if old.is_some_and(|old| old.is_in_generation(input)) => (
                errors::DEPENDENT_BY_GENERATED_COLUMN,
                format!("Column '{input}' has a generated column dependency."),
            ),
            None => (
                errors::BAD_FIELD,
                format!("Unknown column '{input}' in 'generated column function'"),
            ),
            Some((_, read)) if read.auto_increment => (
                errors::GENERATED_COLUMN_REF_AUTO_INC,
                format!(
                    "Generated column '{}' cannot refer to auto-increment column.",
                    self.columns[at].name
                ),
            ),
            Some((place, read)) if read.generated.is_some() && place >= at => (
                errors::GENERATED_COLUMN_NON_PRIOR,
                "Generated column can refer only to generated columns defined prior to it.".into(),
            ),
            Some(_) => return Ok(()),
        };
        Err(MysqlError::of(code, message))
    }
}

impl ColumnDefinition {
    /// 3102
    pub fn disallowed_function(&self) -> MysqlError {
        let message = format!(
            "Expression of generated column '{}' contains a disallowed function.",
            self.name
        );
        MysqlError::of(errors::GENERATED_COLUMN_FUNCTION, message)
    }
}

/// Quotes the words that stand where an operand does, and drops the table's name in front of them. The `date` of
/// `CAST(date AS date)` is a column once.
fn with_quoted_columns(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let is_among = |tokens: &[TokenWithSpan], at: usize, words: &str| {
        words.split_whitespace().any(|word| is(tokens, at, word))
    };
    // For each open bracket: it is that of CONVERT, whose second argument is a type.
    let (mut converts, mut wants_operand) = (Vec::new(), true);
    for at in 0..tokens.len() {
        let before = at.wrapping_sub(1);
        let is_applied = matches!(
            tokens.get(at + 1).map(|next| &next.token),
            Some(Token::LParen | Token::SingleQuotedString(_) | Token::HexStringLiteral(_))
        );
        wants_operand = match &tokens[at].token {
            Token::LParen => {
                converts.push(is(&tokens, before, "CONVERT"));
                !is_among(&tokens, before, CALLS_OF_A_WORD)
            }
            Token::RParen => {
                converts.pop();
                false
            }
            Token::Comma => converts.last() != Some(&true),
            Token::Word(word) if word.value == " OR " => true,
            Token::Word(word) if !wants_operand => {
                tokens[at].token = Token::make_word(&word.value, None);
                is_among(&tokens, at, JOINING_WORDS)
            }
            Token::Word(_) if is_among(&tokens, at, LEADING_WORDS) => true,
            Token::Word(_) if is_applied || is_among(&tokens, at, VALUE_WORDS) => false,
            Token::Word(word) => {
                tokens[at].token = Token::make_word(&word.value, Some('`'));
                false
            }
            Token::Number(..)
            | Token::SingleQuotedString(_)
            | Token::DoubleQuotedString(_)
            | Token::NationalStringLiteral(_)
            | Token::HexStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_)
            | Token::Placeholder(_) => false,
            _ => true,
        };
    }
    while let Some(at) = (1..tokens.len()).find(|at| tokens[*at].token == Token::Period) {
        let start = tokens[at - 1].span.start;
        tokens.drain(at - 1..=at);
        if let Some(column) = tokens.get_mut(at - 1) {
            column.span.start = start;
        }
    }
    tokens
}

/// With one space wherever the text had any.
fn print(tokens: &[TokenWithSpan]) -> String {
    let mut text = String::new();
    for (at, token) in tokens.iter().enumerate() {
        if at > 0 && tokens[at - 1].span.end != token.span.start {
            text.push(' ');
        }
        text += &match &token.token {
            Token::Word(word) if word.quote_style.is_some() => quote_name(&word.value),
            Token::SingleQuotedString(string)
            | Token::DoubleQuotedString(string)
            | Token::NationalStringLiteral(string) => quote_text(string),
            other => other.to_string(),
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use crate::types::Definitions;

    #[test]
    fn only_columns_are_quoted() {
        for (written, kept) in [
            ("CAST(date AS date)", "CAST(`date` AS date)"),
            ("t.day+INTERVAL day  day", "`day`+INTERVAL `day` day"),
            ("EXTRACT(year FROM year)", "EXTRACT(year FROM `year`)"),
            ("CONVERT(date, date)", "CONVERT(`date`, date)"),
            (
                "CASE end WHEN 1 THEN NULL END",
                "CASE `end` WHEN 1 THEN NULL END",
            ),
            (
                "a NOT IN (b) AND c IS NOT NULL",
                "`a` NOT IN (`b`) AND `c` IS NOT NULL",
            ),
            (
                r#"a->>_utf8mb4'$.\\''' = "b""#,
                r"`a`->>_utf8mb4'$.\\''' = 'b'",
            ),
        ] {
            let definitions = Definitions::of(&[&format!("CREATE TABLE t (g int AS ({written}))")]);
            let table = definitions.table("t").unwrap();
            assert_eq!(table.generated().next().unwrap().1.expression, kept);
        }
    }
}
