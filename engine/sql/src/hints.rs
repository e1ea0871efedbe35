//! MySQL's index hints, as comments in a translated statement. Earlier releases ignore them.

use std::fmt::Write;

const START: &str = "/*tidegate: index ";
const END: &str = "*/";
/// Later hints of a statement are ignored.
const HINTS_MAX: usize = 256;

/// A client's wish for one table of a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hint {
    /// The name of the table in the statement.
    pub alias: String,
    /// If true, the keys must not be used. Otherwise no others should be.
    pub excludes: bool,
    /// The columns of each key.
    pub keys: Vec<Vec<String>>,
}

impl Hint {
    /// Returns the comment. Names are written in hexadecimal, so that none can end it.
    pub fn comment(&self) -> String {
        let verb = if self.excludes { "ignore" } else { "use" };
        let mut text = format!("{START}{verb} {}", encoded(&self.alias));
        for key in &self.keys {
            text += " ";
            text += &Vec::from_iter(key.iter().map(|it| encoded(it))).join(",");
        }
        text + END
    }

    /// Returns the hints whose comments a statement has.
    pub fn all_in(sql: &str) -> Vec<Self> {
        let comments = sql.split(START).skip(1).take(HINTS_MAX);
        Vec::from_iter(comments.filter_map(|it| Self::read(it.split_once(END)?.0)))
    }

    fn read(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        Some(Self {
            excludes: words.next()? == "ignore",
            alias: decoded(words.next()?)?,
            keys: (words.map(|key| key.split(',').map(decoded).collect()))
                .collect::<Option<_>>()?,
        })
    }
}

fn encoded(name: &str) -> String {
    name.bytes().fold(String::new(), |mut text, byte| {
        _ = write!(text, "{byte:02x}");
        text
    })
}

fn decoded(digits: &str) -> Option<String> {
    let byte = |at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
    let bytes: Option<Vec<u8>> = (0..digits.len()).step_by(2).map(byte).collect();
    String::from_utf8(bytes?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_survives_its_comment() {
        let hint = Hint {
            alias: "a */ é".into(),
            excludes: true,
            keys: vec![vec!["x, y".into(), "z".into()], vec!["'".into()]],
        };
        let sql = format!("SELECT '{START}x{END}' FROM t {}", hint.comment());
        assert_eq!(Hint::all_in(&sql), [hint]);
    }
}
