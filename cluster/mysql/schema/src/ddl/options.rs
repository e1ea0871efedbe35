//! The options of tables and of keys.

use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::definition::Charset;
use crate::parsing::is;
use crate::reader::{Read, Reader};
use crate::types::MysqlError;

/// Options with a value that say how a table is stored or changed. There is one way of each here.
const STORAGE: [&str; 26] = [
    "ALGORITHM",
    "AUTOEXTEND_SIZE",
    "AVG_ROW_LENGTH",
    "CHECKSUM",
    "COMPRESSION",
    "DATA DIRECTORY",
    "DELAY_KEY_WRITE",
    "ENGINE_ATTRIBUTE",
    "INDEX DIRECTORY",
    "INSERT_METHOD",
    "KEY_BLOCK_SIZE",
    "LOCK",
    "MAX_ROWS",
    "MIN_ROWS",
    "PACK_KEYS",
    "PAGE_CHECKSUM",
    "PAGE_COMPRESSED",
    "PAGE_COMPRESSION_LEVEL",
    "PASSWORD",
    "ROW_FORMAT",
    "STATS_AUTO_RECALC",
    "STATS_PERSISTENT",
    "STATS_SAMPLE_PAGES",
    "STORAGE",
    "TABLESPACE",
    "TRANSACTIONAL",
];

/// Clauses that would change where rows come from, or what becomes of them.
const UNSUPPORTED: [&str; 13] = [
    "ADD PARTITION",
    "ADD SYSTEM VERSIONING",
    "CONNECTION",
    "DISCARD TABLESPACE",
    "DROP PARTITION",
    "EXCHANGE PARTITION",
    "IMPORT TABLESPACE",
    "PARTITION BY",
    "REORGANIZE PARTITION",
    "START TRANSACTION",
    "TRUNCATE PARTITION",
    "UNION",
    "WITH SYSTEM VERSIONING",
];

/// They hold for the whole statement, wherever they stand in it.
#[derive(Default)]
pub struct Options {
    /// `DEFAULT CHARSET`, `COLLATE`
    pub default: Charset,
    /// `CONVERT TO`
    pub convert: Charset,
    /// `ENGINE`
    pub engine: Option<String>,
    /// `COMMENT`
    pub comment: Option<String>,
    /// `AUTO_INCREMENT`
    pub next_id: Option<i64>,
    /// `FORCE`
    pub force: bool,
    /// It has the [attribute](crate::definition::LOOSE_ATTRIBUTE) of loose constraints.
    pub is_loose: bool,
}

impl Reader {
    /// One option of CREATE TABLE and ALTER TABLE; false when none comes next.
    pub(super) fn table_option(&mut self, options: &mut Options) -> Read<bool> {
        self.refuse(&UNSUPPORTED)?;
        if self.take("ENGINE") {
            let name = self.plain_value()?;
            let is_innodb = name.eq_ignore_ascii_case("InnoDB");
            options.engine = Some(if is_innodb { "InnoDB".into() } else { name });
        } else if self.take("COMMENT") {
            options.comment = Some(self.value()?);
        } else if self.take("AUTO_INCREMENT") {
            let Ok(next) = self.value()?.parse() else {
                self.parser.prev_token();
                return self.expected("a number below 2^63");
            };
            options.next_id = Some(next);
        } else if self.take("ENCRYPTION") {
            if !self.value()?.eq_ignore_ascii_case("N") {
                return Err(MysqlError::unsupported("ENCRYPTION (encrypt the disk)"));
            }
        } else if self.take("SECONDARY_ENGINE_ATTRIBUTE") {
            options.is_loose = self.value()? == crate::definition::LOOSE_ATTRIBUTE;
        } else if self.take_one(&STORAGE) {
            self.value()?;
        } else {
            return self.charset(&mut options.default);
        }
        Ok(true)
    }

    /// One `CHARACTER SET` or `COLLATE`; false when neither comes next.
    pub(super) fn charset(&mut self, charset: &mut Charset) -> Read<bool> {
        let mut take = |words: &str| self.take(words) || self.take(&format!("DEFAULT {words}"));
        if take("CHARACTER SET") || take("CHAR SET") || take("CHARSET") {
            charset.name = Some(match self.plain_value()?.to_ascii_lowercase() {
                name if name == "default" => "utf8mb4".into(),
                name => name,
            });
        } else if take("COLLATE") {
            let name = self.plain_value()?.to_ascii_lowercase();
            charset.collation = Some(name).filter(|name| name != "default");
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Reads the options behind the columns of a key, and takes them off. Other items stay as they are.
    pub(super) fn strip_key_options(&self, item: &mut Vec<TokenWithSpan>) -> Read<()> {
        const KEYS: [&str; 7] = [
            "CONSTRAINT",
            "PRIMARY",
            "UNIQUE",
            "KEY",
            "INDEX",
            "FULLTEXT",
            "SPATIAL",
        ];
        let first = usize::from(is(item, 0, "ADD"));
        let open = item.iter().position(|token| token.token == Token::LParen);
        let Some(open) = open.filter(|_| KEYS.iter().any(|word| is(item, first, word))) else {
            return Ok(());
        };
        if (0..open).any(|at| is(item, at, "FOREIGN") || is(item, at, "CHECK")) {
            return Ok(());
        }
        let mut depth = crate::parentheses::Depth::default();
        let close = item[open..]
            .iter()
            .position(|it| depth.before(&it.token) == 1 && it.token == Token::RParen);
        match close {
            Some(close) => self.whole(item.split_off(open + close + 1), Self::key_options),
            None => Ok(()),
        }
    }

    /// None of them changes a result.
    pub(super) fn key_options(&mut self) -> Read<()> {
        const WITH_VALUE: [&str; 8] = [
            "ALGORITHM",
            "COMMENT",
            "ENGINE_ATTRIBUTE",
            "KEY_BLOCK_SIZE",
            "LOCK",
            "SECONDARY_ENGINE_ATTRIBUTE",
            "TYPE",
            "USING",
        ];
        loop {
            self.refuse(&["WITH PARSER"])?;
            if self.take_one(&WITH_VALUE) {
                self.value()?;
            } else if !self.take("VISIBLE") {
                return self.refuse(&["INVISIBLE", "IGNORED"]);
            }
        }
    }
}
