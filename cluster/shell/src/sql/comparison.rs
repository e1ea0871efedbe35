//! Compares a table that was written into a cluster with the copy that it came from, value by value.

use tidegate_engine::Value;

use super::client::{Client, Refusal};
use super::dump::{Pages, Rows};
use super::dump_search::Shadows;
use super::failure;
use super::values::literal;

/// Bytes of rows asked of the cluster at a time, unless one row has more.
const REQUEST_BYTES: usize = 512 << 10;

/// The first difference, for people; none if the table has the same rows on both sides.
pub async fn difference(
    copy: &mut Client,
    cluster: &mut Client,
    table: &str,
) -> Result<Option<String>, Refusal> {
    let shadows = Shadows::read(copy).await.map_err(Refusal::Node)?;
    let table = shadows.dumped_for(table);
    let how = Rows::of(copy, &table).await.map_err(Refusal::Node)?;
    let (mut wanted, mut found) = (Pages::of(&how), Pages::of(&how));
    let of_copy = |refusal| Refusal::Node(failure(refusal));
    while let Some(page) = wanted.next(copy).await.map_err(of_copy)? {
        let mut rest = page.as_slice();
        while !rest.is_empty() {
            let rows;
            (rows, rest) = rest.split_at(fitting(rest));
            let there = found.take(cluster, rows.len()).await?;
            let is_there = |at: usize| {
                let there = there.get(at).map(|row| how.written(row));
                there.is_some_and(|there| are_same(there, how.written(&rows[at])))
            };
            if let Some(at) = (0..rows.len()).find(|at| !is_there(*at)) {
                let id = literal(&rows[at][0]);
                return Ok(Some(format!("row {id} of {table} differs from the backup")));
            }
        }
    }
    let more = found.take(cluster, 1).await?;
    Ok((!more.is_empty()).then(|| format!("{table} has rows that the backup lacks")))
}

/// How many of these rows make one request.
fn fitting(rows: &[Vec<Value>]) -> usize {
    let size = |value: &Value| match value {
        Value::Text(text) => text.len(),
        Value::Blob(bytes) => bytes.len(),
        _ => 0,
    };
    let mut bytes = 0;
    let fit = rows.iter().take_while(|row| {
        bytes += size_of_val(row.as_slice()) + row.iter().map(size).sum::<usize>();
        bytes <= REQUEST_BYTES
    });
    fit.count().max(1)
}

fn are_same(left: &[Value], right: &[Value]) -> bool {
    left.iter().zip(right).all(|pair| match pair {
        (Value::Real(left), Value::Real(right)) => left.to_bits() == right.to_bits(),
        (left, right) => left == right,
    })
}
