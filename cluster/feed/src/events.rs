//! Events as they are sent: `event: TYPE`, and one line of JSON that repeats the type.

use axum::body::Bytes;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_engine::ValueRef;
use tidegate_engine::schema::TableShape;
use tidegate_front::error::WireError;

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
}

/// Writes the events of one table's rows.
pub(crate) struct RowEvents {
    /// `put` and `gone`, up to the rowid.
    put: String,
    gone: String,
    /// `"name":` for each column.
    columns: Vec<String>,
}

impl Reset {
    pub(crate) const ALL: [Self; 5] = [
        Self::Start,
        Self::Trimmed,
        Self::Failover,
        Self::Cluster,
        Self::Diverged,
    ];

    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Trimmed => "trimmed",
            Self::Failover => "failover",
            Self::Cluster => "cluster",
            Self::Diverged => "diverged",
        }
    }

    /// It has an id, so that a client that reconnects before the next `position` begins again.
    pub(crate) fn event(self) -> Bytes {
        let (begin, reason) = (begin("reset"), self.word());
        format!("id: {START}\n{begin},\"reason\":\"{reason}\"}}\n\n").into()
    }
}

impl RowEvents {
    pub(crate) fn of(shape: &TableShape) -> Self {
        let table = quoted(&shape.name);
        let head = |kind| format!("{},\"table\":{table},\"rowid\":", begin(kind));
        Self {
            put: head("put"),
            gone: head("gone"),
            columns: shape.columns.iter().map(|c| quoted(c) + ":").collect(),
        }
    }

    pub(crate) fn gone(&self, out: &mut String, rowid: i64) {
        out.push_str(&self.gone);
        push_rowid(out, rowid);
        out.push_str("}\n\n");
    }

    pub(crate) fn put(&self, out: &mut String, rowid: i64) {
        out.push_str(&self.put);
        push_rowid(out, rowid);
        out.push_str("}\n\n");
    }

    pub(crate) fn put_row<'v>(
        &self,
        out: &mut String,
        rowid: i64,
        values: impl Iterator<Item = ValueRef<'v>>,
    ) {
        out.push_str(&self.put);
        push_rowid(out, rowid);
        out.push_str(",\"row\":{");
        for (index, (column, value)) in self.columns.iter().zip(values).enumerate() {
            if index > 0 {
                out.push(',');
            }
            out.push_str(column);
            push_value(out, value);
        }
        out.push_str("}}\n\n");
    }
}

/// The table is as `shape` and `sql` define it, and has no rows but those that follow.
pub(crate) fn schema(shape: &TableShape, sql: &str) -> String {
    let list = |names: &[String]| Vec::from_iter(names.iter().map(|name| quoted(name))).join(",");
    format!(
        "{},\"table\":{},\"columns\":[{}],\"key\":[{}],\"sql\":{}}}\n\n",
        begin("schema"),
        quoted(&shape.name),
        list(&shape.columns),
        list(&shape.primary_key),
        quoted(sql),
    )
}

/// There is no table of this name.
pub(crate) fn no_schema(table: &str) -> String {
    let (begin, table) = (begin("schema"), quoted(table));
    format!("{begin},\"table\":{table},\"columns\":[],\"key\":[],\"sql\":null}}\n\n")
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
    let (code, message) = (quoted(&error.code), quoted(&error.message));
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

fn push_value(out: &mut String, value: ValueRef<'_>) {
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
