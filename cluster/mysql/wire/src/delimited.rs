//! Cuts the file of a LOAD DATA into rows, as its bytes arrive.

use tidegate_mysql_schema::quoting::meant;

/// The FIELDS and LINES clauses.
pub(crate) struct Format {
    pub field_end: Vec<u8>,
    pub quote: Option<u8>,
    pub escape: Option<u8>,
    pub line_start: Vec<u8>,
    pub line_end: Vec<u8>,
}

/// One line of the file.
pub struct Row {
    /// `None` is NULL. A short line has fewer fields than were wanted.
    pub fields: Vec<Option<Vec<u8>>>,
    /// The line had more fields than were wanted.
    pub is_cut: bool,
}

/// Holds the bytes that have not become rows yet.
pub struct Lines<'a> {
    format: &'a Format,
    ignored: u64,
    bytes: Vec<u8>,
    at: usize,
    /// An incomplete line is read again at twice its length, which keeps the work linear.
    awaited: usize,
    is_complete: bool,
}

impl<'a> Lines<'a> {
    pub(crate) fn new(format: &'a Format, ignored: u64) -> Self {
        Self {
            format,
            ignored,
            bytes: Vec::new(),
            at: 0,
            awaited: 0,
            is_complete: false,
        }
    }

    /// Adds a packet. An empty one ends the file.
    pub fn push(&mut self, packet: &[u8]) {
        self.bytes.drain(..self.at);
        self.bytes.extend_from_slice(packet);
        (self.at, self.is_complete) = (0, packet.is_empty());
    }

    /// Returns a length that the incomplete line is known to reach. At most twice as many bytes are held.
    pub fn incomplete_bytes(&self) -> usize {
        self.awaited / 2
    }

    /// Returns the next row, unless more bytes could change it.
    pub fn next_row(&mut self, wanted: usize) -> Option<Row> {
        let format = self.format;
        let lookahead = format.field_end.len().max(format.line_end.len());
        loop {
            let mut rest = &self.bytes[self.at..];
            let length = rest.len();
            if length == 0 || (length < self.awaited && !self.is_complete) {
                return None;
            }
            let row = if self.ignored > 0 {
                format.skip_line(&mut rest);
                None
            } else {
                format.row(&mut rest, wanted)
            };
            if rest.len() < lookahead && !self.is_complete {
                self.awaited = 2 * length;
                return None;
            }
            self.at += length - rest.len();
            (self.awaited, self.ignored) = (0, self.ignored.saturating_sub(1));
            if row.is_some() {
                return row;
            }
        }
    }
}

impl Format {
    fn row(&self, rest: &mut &[u8], wanted: usize) -> Option<Row> {
        while !take(rest, &self.line_start) {
            next_byte(rest)?;
        }
        let (mut fields, mut has_ended) = (Vec::new(), false);
        while !has_ended && !rest.is_empty() && fields.len() < wanted {
            let (field, is_last) = self.field(rest);
            fields.push(field);
            has_ended = is_last;
        }
        let is_cut = !has_ended && self.skip_line(rest);
        (!fields.is_empty()).then_some(Row { fields, is_cut })
    }

    /// Returns a field, and whether it ends its line.
    fn field(&self, rest: &mut &[u8]) -> (Option<Vec<u8>>, bool) {
        let quote = self.quote.filter(|quote| take(rest, &[*quote]));
        let (mut bytes, mut has_null) = (Vec::new(), false);
        let is_last = loop {
            if let [first, second, ..] = **rest
                && Some(first) == self.escape
                && (self.escape != self.quote || first == second)
            {
                take(rest, &[first, second]);
                has_null |= second == b'N';
                bytes.push(meant(second));
                continue;
            }
            if quote.is_none()
                && let Some(is_last) = self.terminator(rest)
            {
                break is_last;
            }
            let Some(byte) = next_byte(rest) else {
                // A quote that is never closed belongs to the value.
                bytes.splice(..0, quote);
                break true;
            };
            if Some(byte) == quote
                && !take(rest, &[byte])
                && let Some(is_last) = self.terminator(rest)
            {
                break is_last;
            }
            bytes.push(byte);
        };
        let is_null = (has_null && bytes.len() == 1) || (quote != self.quote && bytes == b"NULL");
        ((!is_null).then_some(bytes), is_last)
    }

    /// Takes the end of a field, if that comes next, and tells whether the line ends too.
    fn terminator(&self, rest: &mut &[u8]) -> Option<bool> {
        if rest.is_empty() || take(rest, &self.line_end) {
            return Some(true);
        }
        take(rest, &self.field_end).then_some(false)
    }

    /// Tells whether anything stood before the end of the line. As in MySQL, quotes do not count here.
    fn skip_line(&self, rest: &mut &[u8]) -> bool {
        let mut has_skipped = false;
        while !rest.is_empty() && !take(rest, &self.line_end) {
            if next_byte(rest) == self.escape && self.escape != self.quote {
                next_byte(rest);
            }
            has_skipped = true;
        }
        has_skipped
    }
}

fn take(rest: &mut &[u8], prefix: &[u8]) -> bool {
    let Some(behind) = rest.strip_prefix(prefix) else {
        return false;
    };
    *rest = behind;
    true
}

fn next_byte(rest: &mut &[u8]) -> Option<u8> {
    let (first, behind) = rest.split_first()?;
    *rest = behind;
    Some(*first)
}
