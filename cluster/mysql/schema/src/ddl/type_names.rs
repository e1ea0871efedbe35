//! MySQL's grammar of column types, of which the parser knows only the usual spellings (ADR 456).
//!
//! A type that a client declares is respelled before the parser reads it. Stored definitions and the types of other
//! clients' columns do not come here, so they keep their meaning.

use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parentheses::Depth;
use crate::parsing::{is, keyword};

/// What may follow the name and the size of a type.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    /// SIGNED, UNSIGNED and ZEROFILL, in any order and number.
    Number,
    /// The same words, which have no effect.
    Year,
    /// A character set, and BINARY.
    Text,
    /// The character set is utf8mb3.
    National,
    /// Nothing.
    Other,
}

/// The usual name of each type, and all its names. The longest one that matches counts.
const TYPES: [(&str, Family, &str); 21] = [
    ("TINYINT", Family::Number, "TINYINT,INT1"),
    ("SMALLINT", Family::Number, "SMALLINT,INT2"),
    ("MEDIUMINT", Family::Number, "MEDIUMINT,MIDDLEINT,INT3"),
    ("INT", Family::Number, "INT,INTEGER,INT4"),
    ("BIGINT", Family::Number, "BIGINT,INT8"),
    ("DECIMAL", Family::Number, "DECIMAL,DEC,NUMERIC,FIXED"),
    ("FLOAT", Family::Number, "FLOAT,FLOAT4"),
    (
        "DOUBLE",
        Family::Number,
        "DOUBLE,DOUBLE PRECISION,REAL,FLOAT8,FLOAT8 PRECISION",
    ),
    ("YEAR", Family::Year, "YEAR,SQL_TSI_YEAR"),
    ("CHAR", Family::Text, "CHAR,CHARACTER"),
    (
        "CHAR",
        Family::National,
        "NCHAR,NATIONAL CHAR,NATIONAL CHARACTER",
    ),
    (
        "VARCHAR",
        Family::Text,
        "VARCHAR,VARCHARACTER,CHAR VARYING,CHARACTER VARYING",
    ),
    (
        "VARCHAR",
        Family::National,
        "NVARCHAR,NCHAR VARCHAR,NCHAR VARCHARACTER,NCHAR VARYING,NATIONAL VARCHAR,NATIONAL VARCHARACTER,\
         NATIONAL CHAR VARYING,NATIONAL CHARACTER VARYING",
    ),
    ("TINYTEXT", Family::Text, "TINYTEXT"),
    ("TEXT", Family::Text, "TEXT"),
    (
        "MEDIUMTEXT",
        Family::Text,
        "MEDIUMTEXT,LONG,LONG VARCHAR,LONG VARCHARACTER,LONG CHAR VARYING,LONG CHARACTER VARYING",
    ),
    ("LONGTEXT", Family::Text, "LONGTEXT"),
    ("ENUM", Family::Text, "ENUM"),
    ("SET", Family::Text, "SET"),
    ("MEDIUMBLOB", Family::Other, "LONG VARBINARY"),
    ("GEOMETRYCOLLECTION", Family::Other, "GEOMCOLLECTION"),
];

/// Words that stand for a character set, and their usual spelling.
const CHARSETS: [(&str, &str); 3] = [
    ("ASCII", "CHARSET latin1"),
    ("UNICODE", "CHARSET ucs2 COLLATE ucs2_general_ci"),
    ("BYTE", "CHARSET binary"),
];

/// An item of a table that begins with one of these words is no column.
const CONSTRAINTS: &str = "CONSTRAINT PRIMARY UNIQUE KEY INDEX FULLTEXT SPATIAL FOREIGN CHECK";

/// Respells the type of a column whose name stands at `at`. Any other item stays as it is.
pub(super) fn respell_column(item: &mut Vec<TokenWithSpan>, at: usize) {
    if at >= item.len() || CONSTRAINTS.split(' ').any(|word| is(item, at, word)) {
        return;
    }
    let mut rest = Rest(&item[at + 1..]);
    if let Some(usual) = rest.usual_type() {
        let end = item.len() - rest.0.len();
        item.splice(at + 1..end, usual);
    }
    let serial = (at + 2..item.len()).find(|at| Rest(&item[*at..]).take("SERIAL DEFAULT VALUE"));
    if let Some(at) = serial {
        item.splice(
            at..at + 3,
            ["NOT", "NULL", "AUTO_INCREMENT", "UNIQUE"].map(keyword),
        );
    }
}

/// Does the same in a clause of ALTER TABLE.
pub(super) fn respell_clause(item: &mut Vec<TokenWithSpan>) {
    let name = 1 + usize::from(is(item, 1, "COLUMN"));
    let is_list = item.get(name).is_some_and(|it| it.token == Token::LParen);
    if is(item, 0, "CHANGE") {
        respell_column(item, name + 1);
    } else if !is_list && (is(item, 0, "ADD") || is(item, 0, "MODIFY")) {
        respell_column(item, name);
    }
}

/// Tokens that have not been read.
struct Rest<'a>(&'a [TokenWithSpan]);

impl<'a> Rest<'a> {
    /// Takes all of these words or none. Blanks separate them.
    fn take(&mut self, words: &str) -> bool {
        let is_next = (words.split(' ').enumerate()).all(|(at, word)| is(self.0, at, word));
        if is_next {
            self.0 = &self.0[words.split(' ').count()..];
        }
        is_next
    }

    fn usual_type(&mut self) -> Option<Vec<TokenWithSpan>> {
        let (usual, family, name) = TYPES
            .iter()
            .flat_map(|(usual, family, all)| all.split(',').map(move |it| (usual, *family, it)))
            .filter(|(.., name)| Rest(self.0).take(name))
            .max_by_key(|(.., name)| name.len())?;
        self.take(name);
        let mut tokens = vec![keyword(usual)];
        tokens.extend_from_slice(self.parentheses());
        match family {
            Family::Number => tokens.extend(self.sign()),
            Family::Year => drop(self.sign()),
            Family::Text => tokens.extend(self.charset()),
            Family::National => tokens.extend(["CHARSET", "utf8mb3"].map(keyword)),
            Family::Other => {}
        }
        Some(tokens)
    }

    /// Takes the size or the members, if they come next.
    fn parentheses(&mut self) -> &'a [TokenWithSpan] {
        let mut depth = Depth::default();
        let is_inside =
            |it: &&TokenWithSpan| depth.before(&it.token) > 0 || it.token == Token::LParen;
        let length = self.0.iter().take_while(is_inside).count();
        self.0.split_off(..length).unwrap_or_default()
    }

    fn sign(&mut self) -> Option<TokenWithSpan> {
        let mut strongest = None;
        let words = ["SIGNED", "UNSIGNED", "ZEROFILL"];
        while let Some(at) = words.iter().position(|word| self.take(word)) {
            strongest = strongest.max(Some(at));
        }
        strongest.filter(|at| *at > 0).map(|at| keyword(words[at]))
    }

    /// The name that follows `CHAR SET` is left to the parser.
    fn charset(&mut self) -> Vec<TokenWithSpan> {
        let mut words = Vec::from_iter(self.take("BINARY").then_some("BINARY"));
        if let Some((_, usual)) = CHARSETS.iter().find(|(word, _)| self.take(word)) {
            words.splice(..0, usual.split(' '));
        } else if self.take("CHAR SET") {
            words.push("CHARSET");
        }
        words.into_iter().map(keyword).collect()
    }
}
