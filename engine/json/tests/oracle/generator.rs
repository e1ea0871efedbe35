//! Seeded chains of calls, with C SQLite's answers. A call's document is often the result of the one before.
//!
//! The engine's tests include this file too.

#[path = "words.rs"]
mod words;

use rusqlite::types::{Value, ValueRef};
use words::*;

/// An SQL value.
#[derive(Debug, Clone, PartialEq)]
pub enum Given {
    Null,
    Integer(i64),
    Real(f64),
    Text(String),
    /// Text with the JSON subtype.
    Json(String),
    Blob(Vec<u8>),
}

/// Rows, or the message of an error.
pub type Outcome = Result<Vec<Vec<Given>>, String>;

/// The scalar functions that are called. Each of the first eight is also called as `jsonb…`.
#[rustfmt::skip]
const SCALAR_NAMES: [&str; 18] = [
    "json_set", "json_insert", "json_replace", "json_remove", "json_patch", "json_extract", "json_array", "json_object",
    "json", "jsonb", "json_array_length", "json_type", "json_valid", "json_error_position", "json_pretty", "json_quote", "->", "->>",
];

impl Given {
    /// As it is written in a statement.
    pub fn literal(&self) -> String {
        let hex = |bytes: &[u8]| {
            bytes
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect::<String>()
        };
        match self {
            Self::Null => "NULL".into(),
            Self::Integer(number) => format!("({number})"),
            Self::Real(number) => format!("({number:?})").replace("inf", "9e999"),
            Self::Text(text) if text.contains('\0') => {
                format!("CAST(x'{}' AS TEXT)", hex(text.as_bytes()))
            }
            Self::Text(text) => format!("'{}'", text.replace('\'', "''")),
            Self::Json(text) => format!("json({})", Self::Text(text.clone()).literal()),
            Self::Blob(bytes) => format!("x'{}'", hex(bytes)),
        }
    }
}

/// A call of a function, a table function or an operator.
#[derive(Debug, Clone)]
pub struct Call {
    pub name: String,
    pub args: Vec<Given>,
}

impl Call {
    pub fn is_table(&self) -> bool {
        matches!(&*self.name, "json_each" | "json_tree")
    }

    /// Its SQL. `source` writes an argument by its position, without the subtype.
    pub fn sql(&self, source: impl Fn(usize) -> String) -> String {
        let arg = |(index, arg): (usize, &Given)| match arg {
            Given::Json(_) => format!("json({})", source(index)),
            _ => source(index),
        };
        let args: Vec<String> = self.args.iter().enumerate().map(arg).collect();
        match self.name.starts_with("->") {
            true => format!("({} {} {})", args[0], self.name, args[1]),
            false => format!("{}({})", self.name, args.join(", ")),
        }
    }

    /// A query of its result. Each value is followed by its subtype.
    pub fn query(&self, source: impl Fn(usize) -> String) -> String {
        let call = self.sql(source);
        match self.is_table() {
            true => format!(
                "SELECT key, value, type, atom, id, parent, fullkey, path, json, root, subtype(value) FROM {call}"
            ),
            false => format!("SELECT {call}, subtype({call}) AND typeof({call}) = 'text'"),
        }
    }

    /// The query with its arguments written out.
    pub fn statement(&self) -> String {
        self.query(|index| self.args[index].literal())
    }
}

/// For some generated documents, the rows of SQLite's `json_tree` do not end.
const ROWS_MAX: usize = 100_000;

/// Runs a statement in SQLite.
pub fn ask(sqlite: &rusqlite::Connection, sql: &str, params: &[Given]) -> Outcome {
    let params = params.iter().map(|param| match param.clone() {
        Given::Null => Value::Null,
        Given::Integer(number) => Value::Integer(number),
        Given::Real(number) => Value::Real(number),
        Given::Text(text) | Given::Json(text) => Value::Text(text),
        Given::Blob(bytes) => Value::Blob(bytes),
    });
    let value = |value: ValueRef<'_>| match value {
        ValueRef::Null => Given::Null,
        ValueRef::Integer(number) => Given::Integer(number),
        ValueRef::Real(number) => Given::Real(number),
        ValueRef::Text(text) => Given::Text(String::from_utf8_lossy(text).into_owned()),
        ValueRef::Blob(bytes) => Given::Blob(bytes.to_vec()),
    };
    let rows = sqlite.prepare_cached(sql).and_then(|mut statement| {
        let row = |row: &rusqlite::Row<'_>| {
            (0..row.as_ref().column_count())
                .map(|at| row.get_ref(at).map(value))
                .collect()
        };
        statement
            .query_map(rusqlite::params_from_iter(params), row)?
            .take(ROWS_MAX)
            .collect()
    });
    rows.map_err(|error| error.to_string())
}

/// The calls of one seed.
pub struct Chain<'s> {
    sqlite: &'s rusqlite::Connection,
    state: u64,
    is_json5: bool,
    document: Given,
}

impl<'s> Chain<'s> {
    pub fn new(sqlite: &'s rusqlite::Connection, seed: u64) -> Self {
        let mut chain = Self {
            sqlite,
            state: seed,
            is_json5: false,
            document: Given::Null,
        };
        chain.is_json5 = chain.one_in(3);
        chain.document = chain.new_document();
        chain
    }

    /// SplitMix64.
    pub fn below(&mut self, limit: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ self.state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % limit as u64) as usize
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    /// Half of the picks are among the first six.
    pub fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        let limit = if self.one_in(2) {
            all.len().min(6)
        } else {
            all.len()
        };
        all[self.below(limit)]
    }

    fn either(&mut self, json: &[&'static str], json5: &[&'static str]) -> &'static str {
        match self.is_json5 && self.one_in(3) {
            true => self.pick(json5),
            false => self.pick(json),
        }
    }

    fn blank(&mut self) -> &'static str {
        if self.one_in(8) {
            self.either(BLANKS, BLANKS5)
        } else {
            ""
        }
    }

    fn string(&mut self) -> String {
        // Around the sizes at which a header grows.
        let text = match self.below(2000) {
            0 => "y".repeat(65_520 + self.below(20)),
            1..40 => "z".repeat(235 + self.below(25)),
            _ => self.either(STRINGS, STRINGS5).to_owned(),
        };
        match self.is_json5 && self.one_in(4) {
            true => format!("'{}{}'", text.replace("t's", "t"), self.pick(&["", "\""])),
            false => format!("\"{text}\""),
        }
    }

    fn text(&mut self, depth: usize) -> String {
        let is_object = match self.below(4 + 3 * depth) {
            0 | 1 => return self.either(SCALARS, SCALARS5).to_owned(),
            2 | 3 => return self.string(),
            choice => choice % 2 == 0,
        };
        let mut items = Vec::new();
        for _ in 0..self.below(5) {
            let mut item = self.blank().to_owned();
            if is_object {
                let is_bare = self.is_json5 && self.one_in(3);
                item += &if is_bare {
                    self.pick(LABELS5).to_owned()
                } else {
                    self.string()
                };
                item = item + self.blank() + ":" + self.blank();
            }
            items.push(item + &self.text(depth - 1) + self.blank());
        }
        let comma = if self.is_json5 && !items.is_empty() && self.one_in(5) {
            ","
        } else {
            ""
        };
        let inside = items.join(",") + comma + self.blank();
        if is_object {
            format!("{{{inside}}}")
        } else {
            format!("[{inside}]")
        }
    }

    fn spoiled(&mut self, text: &str) -> String {
        let mut characters: Vec<char> = text.chars().collect();
        let start = self.below(characters.len() + 1);
        let end = characters.len().min(start + self.below(2));
        let added = if self.one_in(4) {
            ""
        } else {
            SPOILERS[self.below(SPOILERS.len())]
        };
        characters.splice(start..end, added.chars());
        characters.into_iter().collect()
    }

    /// What one of SQLite's functions makes of a value, or NULL.
    fn through(&self, function: &str, value: Given) -> Given {
        let rows = ask(self.sqlite, &format!("SELECT {function}(?)"), &[value]);
        rows.map_or(Given::Null, |rows| rows[0][0].clone())
    }

    pub fn new_document(&mut self) -> Given {
        let depth = 1 + self.below(3);
        let text = self.blank().to_owned() + &self.text(depth) + self.blank();
        match self.below(24) {
            0 => self.value(),
            1 => Given::Blob(text.into_bytes()),
            2 | 3 => Given::Text(self.spoiled(&text)),
            4..10 => self.through("jsonb", Given::Text(text)),
            _ => Given::Text(text),
        }
    }

    pub fn value(&mut self) -> Given {
        let depth = self.below(2);
        match self.below(24) {
            0 | 1 => Given::Null,
            2..7 => Given::Integer(self.pick(INTEGERS)),
            7..9 => Given::Real(self.pick(REALS)),
            9 => Given::Real(self.below(2_000_000) as f64 / self.pick(&[100.0, 7.0, 3e9, -1e-12])),
            10..16 => Given::Text(self.pick(TEXTS).into()),
            16..20 => {
                let text = self.text(depth);
                match self.through("json", Given::Text(text)) {
                    Given::Text(json) => Given::Json(json),
                    other => other,
                }
            }
            20..23 => {
                let text = self.text(depth);
                self.through("jsonb", Given::Text(text))
            }
            _ => Given::Blob(self.pick(BLOBS).into()),
        }
    }

    /// Most begin with the path of an element of the document.
    fn path(&mut self) -> Given {
        let mut path = "$".to_owned();
        let keys = "SELECT fullkey FROM json_tree(?)";
        if let Ok(rows) = ask(self.sqlite, keys, std::slice::from_ref(&self.document))
            && !rows.is_empty()
            && !self.one_in(4)
            && let Given::Text(key) = &rows[self.below(rows.len())][0]
        {
            path.clone_from(key);
        }
        for _ in 0..self.pick(&[0, 0, 0, 1, 1, 2, 3]) {
            path += if self.one_in(20) {
                self.pick(WRONG_STEPS)
            } else {
                self.pick(STEPS)
            };
        }
        match self.below(90) {
            0 => self.value(),
            1 => Given::Blob(path.into_bytes()),
            2 => Given::Text(path[1..].to_owned()),
            _ => Given::Text(path),
        }
    }

    fn operand(&mut self) -> Given {
        match self.below(9) {
            0..3 => self.path(),
            3..6 => Given::Text(self.pick(OPERANDS).into()),
            6 | 7 => Given::Integer(self.pick(&[0, 1, -1, 2, -2, 3, -9, 4_294_967_295])),
            _ => self
                .pick(&[&Given::Null, &Given::Real(1.0), &Given::Real(1.5)])
                .clone(),
        }
    }

    /// A JSONB document with a changed byte. Only the functions that judge it have a defined result.
    pub fn damaged(&mut self) -> Given {
        let text = self.text(2);
        let Given::Blob(mut bytes) = self.through("jsonb", Given::Text(text)) else {
            return Given::Null;
        };
        let at = self.below(bytes.len());
        bytes[at] = match self.below(3) {
            0 => self.pick(b".e-0\\x\"u+"),
            1 => bytes[at] & 0xf0 | self.below(16) as u8,
            _ => 1 + self.below(255) as u8,
        };
        Given::Blob(bytes)
    }

    fn args(&mut self, name: &str) -> Vec<Given> {
        let mut args = vec![self.document.clone()];
        let count = self.pick(&[1, 1, 1, 2, 2, 3, 0]);
        match name {
            "json_set" | "json_insert" | "json_replace" => {
                (0..count).for_each(|_| args.extend([self.path(), self.value()]));
            }
            "json_remove" | "json_extract" => args.extend((0..count).map(|_| self.path())),
            "json_patch" => args.push(self.new_document()),
            "json_array" => args = (0..count * 2).map(|_| self.value()).collect(),
            "json_object" => {
                args.clear();
                for _ in 0..count {
                    let label = if self.one_in(20) {
                        self.value()
                    } else {
                        Given::Text(self.pick(TEXTS).into())
                    };
                    args.extend([label, self.value()]);
                }
            }
            "json_quote" => args = vec![self.value()],
            "json_valid" | "json_error_position" => {
                let text = self.text(2);
                args[0] = match self.below(4) {
                    0 => self.damaged(),
                    1 => Given::Text(self.spoiled(&text)),
                    _ => self.new_document(),
                };
                if name == "json_valid" && count != 2 {
                    args.push(if self.one_in(8) {
                        self.value()
                    } else {
                        Given::Integer(1 + self.below(15) as i64)
                    });
                }
            }
            "->" | "->>" => args.push(self.operand()),
            "json_pretty" if count > 1 => args.push(self.value()),
            "json" | "jsonb" | "json_pretty" => {}
            _ => args.extend((count < 2).then(|| self.path())),
        }
        if args.len() > 1
            && matches!(name, "json_set" | "json_insert" | "json_object")
            && self.one_in(60)
        {
            args.pop();
        }
        args
    }

    /// The next call, and SQLite's answer to its [`Call::query`].
    pub fn call(&mut self) -> (Call, Outcome) {
        let choice = self.below(SCALAR_NAMES.len() + 9);
        let (name, is_binary) = match choice.checked_sub(SCALAR_NAMES.len()) {
            None => (SCALAR_NAMES[choice], choice < 8 && self.one_in(2)),
            Some(0) => ("json_each", false),
            Some(1) => ("json_tree", false),
            Some(edit) => (SCALAR_NAMES[(edit - 2) % 5], self.one_in(2)),
        };
        let args = self.args(name);
        let call = Call {
            name: name.replace("json", if is_binary { "jsonb" } else { "json" }),
            args,
        };
        let outcome = ask(
            self.sqlite,
            &call.query(|index| format!("?{}", index + 1)),
            &call.args,
        );
        let is_edit = SCALAR_NAMES[..5].contains(&name) || name == "jsonb";
        match &outcome {
            Ok(rows) if is_edit && rows[0][0] != Given::Null => self.document = rows[0][0].clone(),
            _ if self.one_in(4) => self.document = self.new_document(),
            _ => {}
        }
        (call, outcome)
    }
}
