//! Events as they are sent: `event: TYPE`, and one line of JSON that repeats the type.

use axum::body::Bytes;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_engine::log::former_keys::is_recorded;
use tidegate_engine::schema::TableShape;
use tidegate_engine::{ValueRef, names};
use tidegate_front::error::WireError;

use crate::columns::{Column, Numbers};
use crate::filter::Form;
use crate::position::START;

/// A comment. No empty line follows, because some libraries would report an empty event.
pub(crate) const KEEP_ALIVE: &str = ":\n";
/// JavaScript reads larger integers inexactly.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// Why a consumer must discard everything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reset {
    /// It asked for the current rows.
    Start,
    /// The log no longer reaches back to its position.
    Trimmed,
    /// Its position is not on this node's history.
    Failover,
    /// Its position is of another cluster.
    Cluster,
    /// This node's rows were found to differ from the primary's.
    Diverged,
    /// It wants keys, which were not recorded for all changes since its position.
    Keys,
}

/// Writes the events of one table's rows, in one form.
pub(crate) struct RowEvents {
    pub(crate) form: Form,
    pub(crate) out: String,
    /// `put` and `gone`, up to the rowid.
    put: String,
    gone: String,
    /// `"name":` for each column of `row`.
    row: Vec<(String, Field)>,
    /// Empty where the rowid is the key, or stands for it.
    key: Vec<Field>,
}

/// A value's place among the columns that are read, and how it is sent.
type Field = (usize, Numbers);

impl Reset {
    pub(crate) const ALL: [Self; 6] = [
        Self::Start,
        Self::Trimmed,
        Self::Failover,
        Self::Cluster,
        Self::Diverged,
        Self::Keys,
    ];

    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Trimmed => "trimmed",
            Self::Failover => "failover",
            Self::Cluster => "cluster",
            Self::Diverged => "diverged",
            Self::Keys => "keys",
        }
    }

    /// It has an id, so that a client that reconnects before the next `position` begins again.
    pub(crate) fn event(self) -> Bytes {
        let (begin, reason) = (begin("reset"), self.word());
        format!("id: {START}\n{begin},\"reason\":\"{reason}\"}}\n\n").into()
    }
}

impl RowEvents {
    /// `columns` are those that are read, for this form or another.
    pub(crate) fn of(shape: &TableShape, columns: &[Column], form: Form) -> Self {
        let table = quoted(&shape.name);
        let head = |kind| format!("{},\"table\":{table},\"rowid\":", begin(kind));
        let field = |at: usize| match form.decimals {
            true => (at, columns[at].numbers()),
            false => (at, Numbers::Stored),
        };
        let row = (0..columns.len()).filter(|at| form.generated || !columns[*at].is_generated);
        let key = (shape.primary_key.iter())
            .filter(|_| form.keys && is_recorded(shape))
            .filter_map(|name| columns.iter().position(|it| names::same(&it.name, name)));
        Self {
            form,
            out: String::new(),
            put: head("put"),
            gone: head("gone"),
            row: row
                .map(|at| (quoted(&columns[at].name) + ":", field(at)))
                .collect(),
            key: key.map(field).collect(),
        }
    }

    /// The table is as these define it, and has no rows but those that follow.
    pub(crate) fn schema(&mut self, shape: &TableShape, columns: &[Column], sql: &str) {
        fn list<'a>(texts: impl Iterator<Item = &'a String>) -> String {
            Vec::from_iter(texts.map(|text| quoted(text))).join(",")
        }
        let generated = self.form.generated;
        let columns = columns.iter().filter(|it| generated || !it.is_generated);
        self.out += &format!(
            "{},\"table\":{},\"columns\":[{}],\"key\":[{}],\"sql\":{},\"types\":[{}],\"key_is_rowid\":{}}}\n\n",
            begin("schema"),
            quoted(&shape.name),
            list(columns.clone().map(|it| &it.name)),
            list(shape.primary_key.iter()),
            quoted(sql),
            list(columns.map(|it| &it.declared)),
            shape.integer_primary_key.is_some(),
        );
    }

    /// No row has this rowid.
    pub(crate) fn rowid_gone(&mut self, rowid: i64) {
        if self.key.is_empty() {
            self.gone(rowid, &[]);
        }
    }

    /// A row has lost this key.
    pub(crate) fn key_gone(&mut self, rowid: i64, key: &[ValueRef<'_>]) {
        if !self.key.is_empty() {
            self.gone(rowid, key);
        }
    }

    /// `value` gives a column that was read, by its place.
    pub(crate) fn put<'v>(&mut self, rowid: i64, value: impl Fn(usize) -> ValueRef<'v>) {
        let out = &mut self.out;
        out.push_str(&self.put);
        push_rowid(out, rowid);
        if self.form.keys {
            push_key(
                out,
                rowid,
                self.key.iter().map(|&(at, numbers)| (value(at), numbers)),
            );
        }
        if self.form.rows {
            out.push_str(",\"row\":{");
            for (index, (name, (at, numbers))) in self.row.iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                out.push_str(name);
                push_value(out, value(*at), *numbers);
            }
            out.push('}');
        }
        out.push_str("}\n\n");
    }

    fn gone(&mut self, rowid: i64, key: &[ValueRef<'_>]) {
        let out = &mut self.out;
        out.push_str(&self.gone);
        push_rowid(out, rowid);
        if self.form.keys {
            let numbers = self.key.iter().map(|(_, numbers)| *numbers);
            push_key(out, rowid, key.iter().copied().zip(numbers));
        }
        out.push_str("}\n\n");
    }
}

/// There is no table of this name.
pub(crate) fn no_schema(table: &str) -> String {
    let (begin, table) = (begin("schema"), quoted(table));
    format!(
        "{begin},\"table\":{table},\"columns\":[],\"key\":[],\"sql\":null,\"types\":[],\"key_is_rowid\":false}}\n\n"
    )
}

pub(crate) fn position(position: &str) -> Bytes {
    let begin = begin("position");
    format!("id: {position}\n{begin},\"position\":\"{position}\"}}\n\n").into()
}

/// A field for the first event of a stream that `Last-Event-ID` resumes. A client's last id becomes empty with an event
/// that comes before the stream's first `id` (HTML, 9.2.6), and it would then resume with the next change.
pub(crate) fn resumed(id: &[u8]) -> Bytes {
    [b"id: ", id, b"\n"].concat().into()
}

/// The last event of a stream.
pub fn end(error: &WireError) -> Bytes {
    let (code, message) = (quoted(error.code.as_str()), quoted(&error.message));
    format!(
        "{},\"code\":{code},\"message\":{message}}}\n\n",
        begin("end")
    )
    .into()
}

fn begin(kind: &str) -> String {
    format!("event: {kind}\ndata: {{\"type\":\"{kind}\"")
}

fn push_rowid(out: &mut String, rowid: i64) {
    let quote = match rowid.unsigned_abs() <= EXACT_MAX {
        true => "",
        false => "\"",
    };
    out.extend([quote, itoa::Buffer::new().format(rowid), quote]);
}

/// The rowid ends a key that would not be unique: one without columns, or with a NULL.
fn push_key<'v>(
    out: &mut String,
    rowid: i64,
    key: impl ExactSizeIterator<Item = (ValueRef<'v>, Numbers)>,
) {
    let mut is_unique = key.len() > 0;
    out.push_str(",\"key\":[");
    for (value, numbers) in key {
        is_unique &= !value.is_null();
        push_value(out, value, numbers);
        out.push(',');
    }
    if is_unique {
        out.pop();
    } else {
        push_value(out, ValueRef::Integer(rowid), Numbers::Stored);
    }
    out.push(']');
}

fn push_value(out: &mut String, value: ValueRef<'_>, numbers: Numbers) {
    if let Some(json) = numbers.json(value) {
        return out.push_str(&json);
    }
    match value {
        ValueRef::Null => out.push_str("null"),
        ValueRef::Integer(number) if number.unsigned_abs() <= EXACT_MAX => {
            out.push_str(itoa::Buffer::new().format(number));
        }
        ValueRef::Integer(number) => {
            out.extend(["{\"integer\":\"", itoa::Buffer::new().format(number), "\"}"]);
        }
        ValueRef::Real(number) => match serde_json::Number::from_f64(number) {
            // Always with a point or an exponent, and with the digits that read back exactly.
            Some(number) => out.push_str(&number.to_string()),
            None if number > 0.0 => out.push_str("{\"real\":\"Infinity\"}"),
            None => out.push_str("{\"real\":\"-Infinity\"}"),
        },
        // The engine reads no text that is not UTF-8.
        ValueRef::Text(bytes) => push_text(out, &String::from_utf8_lossy(bytes)),
        ValueRef::Blob(bytes) => {
            out.push_str("{\"base64\":\"");
            STANDARD.encode_string(bytes, out);
            out.push_str("\"}");
        }
    }
}

fn quoted(text: &str) -> String {
    let mut out = String::new();
    push_text(&mut out, text);
    out
}

/// Escapes more than JSON requires: all that a terminal obeys, or that Python's `splitlines` takes for a line end.
fn push_text(out: &mut String, text: &str) {
    let is_special = |c: char| c.is_control() || matches!(c, '"' | '\\' | '\u{2028}' | '\u{2029}');
    out.push('"');
    let mut done = 0;
    for (at, c) in text.char_indices().filter(|(_, c)| is_special(*c)) {
        out.push_str(&text[done..at]);
        done = at + c.len_utf8();
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            '\n' => out.push_str("\\n"),
            _ => out.push_str(&format!("\\u{:04x}", u32::from(c))),
        }
    }
    out.push_str(&text[done..]);
    out.push('"');
}
