//! The rows of JSON_TABLE.

use super::Json;
use super::path::Leg;
use crate::convert::text;
use crate::json_functions::{document, path};
use crate::memory::may_expand;
use crate::value::Value;
use crate::{Function, MANY, Outcome, TEXT_MAX, errors, function, too_large, unless_null};

// mysql_json_table(document, layout, paths…): an array of rows, each an array of cells. The layout has `(` and `)` around
// the columns of each path of rows. It has `o` for a column of ordinals, `j` for one of JSON, and `v` for any other. A
// cell is null where its nested path has no row, or an ordinal, or the text of an array of all that its path has found.
pub(crate) const FUNCTIONS: &[Function] = &[function("mysql_json_table", (3, MANY), |a| {
    unless_null(a, table)
})];

/// The engine holds about so many copies of the result while it reads the rows.
const COPIES: usize = 3;

enum Column {
    Ordinal,
    /// A column that `is_json` takes several values as one array.
    Value {
        path: Vec<Leg>,
        is_json: bool,
    },
    Nested(Rows),
}

struct Rows {
    path: Vec<Leg>,
    columns: Vec<Column>,
    /// The number of its cells, with those of nested paths.
    width: usize,
}

/// Takes a finished row, and returns `None` once the result is too large.
type Sink<'s> = &'s mut dyn FnMut(&[Json]) -> Option<()>;

fn table(args: &[Value]) -> Outcome {
    let layout = text(&args[1]).unwrap_or_default();
    let rows = Rows::read(&mut layout.chars().skip(1), &mut args[2..].iter(), 0)?;
    let mut json = document(&args[0])?;
    json.read_doubles();
    let mut out = String::from("[");
    let mut print = |row: &[Json]| {
        let capacity = out.capacity();
        out.push_str(if out.len() > 1 { "," } else { "" });
        Json::Array(row.to_vec()).print(&mut out);
        // Nested paths repeat the cells of their parents, so the rows can be much larger than the document.
        let fits = out.capacity() == capacity || may_expand(&out, || COPIES * out.capacity());
        (fits && out.len() <= TEXT_MAX).then_some(())
    };
    let mut row = vec![Json::Null; rows.width];
    rows.expand(&json, (&mut row, 0), &mut print)
        .ok_or_else(too_large)?;
    Ok(Value::Text(out + "]"))
}

impl Column {
    fn width(&self) -> usize {
        match self {
            Self::Nested(rows) => rows.width,
            _ => 1,
        }
    }
}

impl Rows {
    /// Reads a layout from behind its opening parenthesis.
    fn read<'v>(
        layout: &mut impl Iterator<Item = char>,
        paths: &mut impl Iterator<Item = &'v Value>,
        depth: usize,
    ) -> Result<Self, String> {
        let wrong = || errors::WRONG_ARGUMENTS.text("Incorrect arguments to JSON_TABLE");
        let (own, mut columns) = (path(paths.next().ok_or_else(wrong)?)?, Vec::new());
        loop {
            columns.push(match layout.next().ok_or_else(wrong)? {
                ')' => break,
                '(' if depth < super::DEPTH_MAX => {
                    Column::Nested(Self::read(layout, paths, depth + 1)?)
                }
                'o' => Column::Ordinal,
                letter => Column::Value {
                    path: path(paths.next().ok_or_else(wrong)?)?,
                    is_json: letter == 'j',
                },
            });
        }
        Ok(Self {
            path: own,
            width: columns.iter().map(Column::width).sum(),
            columns,
        })
    }

    /// Gives the sink each row below `parent`, whose cells begin at `start`. Returns whether there was one.
    fn expand(
        &self,
        parent: &Json,
        (row, start): (&mut [Json], usize),
        sink: Sink<'_>,
    ) -> Option<bool> {
        let found = parent.along(&self.path, true);
        let placed = || {
            self.columns.iter().scan(start, |at, column| {
                Some((std::mem::replace(at, *at + column.width()), column))
            })
        };
        for (ordinal, json) in (1_u64..).zip(&found) {
            for (at, column) in placed() {
                match column {
                    Column::Ordinal => row[at] = Json::Number(ordinal.to_string()),
                    Column::Value { path, is_json } => {
                        row[at] = cell(&json.along(path, true), *is_json)
                    }
                    Column::Nested(_) => {}
                }
            }
            // Each nested path has rows of its own, in which the cells of its siblings are null.
            let mut has_rows = false;
            for (at, column) in placed() {
                if let Column::Nested(rows) = column {
                    has_rows |= rows.expand(json, (row, at), sink)?;
                }
            }
            if !has_rows {
                sink(row)?;
            }
        }
        row[start..start + self.width].fill(Json::Null);
        Some(!found.is_empty())
    }
}

fn cell(found: &[&Json], is_json: bool) -> Json {
    let all = Vec::from_iter(found.iter().map(ToString::to_string)).join(",");
    Json::Text(match is_json && found.len() > 1 {
        true => format!("[[{all}]]"),
        false => format!("[{all}]"),
    })
}
