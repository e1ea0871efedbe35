//! `.dump`: a database as statements that make it again, read in one transaction.
//!
//! Row ids that no column holds are written down too, because they are part of what two nodes
//! compare. Rows come before indexes, so that those are built once, and before triggers, so that
//! none fires.

use tidegate_engine::Value;
use tidegate_engine::names::{quote, same};

use super::client::{Client, Refusal};
use super::dump_search::Shadows;
use super::values::{literal, literals};
use super::{Failure, ask, failure, print};

/// Rows read at a time; fewer when they are large.
const PAGE_ROWS: usize = 500;
/// Bytes of one INSERT, after which the next begins.
const INSERT_BYTES: usize = 64 << 10;

/// How a table's rows are read and written.
pub struct Rows {
    /// The quoted name.
    table: String,
    /// A name of the row id that no column has taken.
    rowid: String,
    /// The columns that take a value: all but the generated ones.
    columns: String,
    /// What stands behind INSERT INTO.
    target: String,
    /// The row id is written down.
    with_rowid: bool,
}

/// Reads a table in pages, by row id: OFFSET would read everything again for each page.
pub struct Pages<'a> {
    how: &'a Rows,
    after: String,
    page_rows: usize,
    is_over: bool,
}

/// Prints the schema and rows of one table or of all.
pub async fn dump(client: &mut Client, table: Option<&str>) -> Result<(), Failure> {
    if client.in_transaction() {
        return Err(Failure::usage(
            ".dump needs a transaction of its own: COMMIT or ROLLBACK first",
        ));
    }
    ask(client, "BEGIN TRANSACTION READONLY").await?;
    let dumped = dump_inside(client, table).await;
    let ended = ask(client, "COMMIT").await;
    dumped.and(ended.map(drop))
}

async fn dump_inside(client: &mut Client, table: Option<&str>) -> Result<(), Failure> {
    print("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n").await?;
    let only = match table {
        Some(table) => format!(" AND lower(tbl_name) = lower({})", literal(&table.into())),
        None => String::new(),
    };
    let objects = ask(
        client,
        &format!(
            "SELECT type, name, sql, tbl_name FROM sqlite_schema WHERE sql IS NOT NULL \
             AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'{only} ORDER BY rowid"
        ),
    )
    .await?;
    if let Some(table) = table
        && objects.rows.is_empty()
    {
        return Err(Failure::failed(format!("no such table: {table}")));
    }
    let shadows = Shadows::read(client).await?;
    let text = |value: &Value| value.as_text().unwrap_or_default().to_owned();
    for row in objects.rows.iter().filter(|row| text(&row[0]) == "table") {
        let (name, sql) = (text(&row[1]), text(&row[2]));
        if shadows.has(&name) {
            continue;
        }
        // C SQLite does not know the indexes by which MySQL clients change a default.
        let own =
            (objects.rows.iter()).filter(|it| it[3].as_text().is_some_and(|of| same(of, &name)));
        let sql = tidegate_engine::with_defaults(&sql, own.filter_map(|it| it[2].as_text()))
            .unwrap_or(sql);
        print(&format!("{sql};\n")).await?;
        if !sql.starts_with("CREATE VIRTUAL") || shadows.dump(client, &name).await? {
            rows(client, &name).await?;
        }
    }
    for row in objects.rows.iter().filter(|row| text(&row[0]) != "table") {
        print(&format!("{};\n", text(&row[2]))).await?;
    }
    sequences(client, table).await?;
    if table.is_none() {
        header(client).await?;
    }
    print("COMMIT;\n").await
}

async fn rows(client: &mut Client, table: &str) -> Result<(), Failure> {
    let how = Rows::of(client, table).await?;
    let mut pages = Pages::of(&how);
    while let Some(page) = pages.next(client).await.map_err(failure)? {
        print(&how.inserts(&page)).await?;
    }
    Ok(())
}

impl<'a> Pages<'a> {
    /// From the first row on.
    pub fn of(how: &'a Rows) -> Self {
        Self {
            how,
            after: String::new(),
            page_rows: PAGE_ROWS,
            is_over: false,
        }
    }

    /// The next rows, as many as fit into a result.
    pub async fn next(&mut self, client: &mut Client) -> Result<Option<Vec<Vec<Value>>>, Refusal> {
        while !self.is_over {
            match self.take(client, self.page_rows).await {
                Err(refusal) if refusal.is_too_large() && self.page_rows > 1 => self.page_rows /= 2,
                page => return page.map(Some),
            }
        }
        Ok(None)
    }

    /// The next rows, at most `count`. Each begins with its row id.
    pub async fn take(
        &mut self,
        client: &mut Client,
        count: usize,
    ) -> Result<Vec<Vec<Value>>, Refusal> {
        let Rows {
            table,
            rowid,
            columns,
            ..
        } = self.how;
        let sql = format!(
            "SELECT {rowid} AS \"\u{1}key\", {columns} FROM {table}{} ORDER BY {rowid} LIMIT {count}",
            self.after
        );
        let rows = client.execute(&sql).await?.rows;
        if let Some(last) = rows.last() {
            self.after = format!(" WHERE {rowid} > {}", literal(&last[0]));
        }
        self.is_over = rows.len() < count;
        Ok(rows)
    }
}

impl Rows {
    /// Of an existing table.
    pub async fn of(client: &mut Client, table: &str) -> Result<Self, Failure> {
        let quoted = quote(table);
        let columns = ask(client, &format!("PRAGMA table_xinfo({quoted})")).await?;
        let text = |row: &[Value], at: usize| row[at].as_text().unwrap_or_default().to_owned();
        let is_taken = |name: &&str| columns.rows.iter().any(|row| same(&text(row, 1), name));
        let listed = ask(client, &format!("PRAGMA table_list({quoted})")).await?;
        let is_without_rowid = listed.rows.iter().any(|row| row[4] == Value::Integer(1));
        // A node has row ids for such a table too, under one name only.
        let free = ["rowid", "_rowid_", "oid"]
            .into_iter()
            .skip(usize::from(is_without_rowid))
            .find(|n| !is_taken(n));
        let keys: Vec<&Vec<Value>> = columns
            .rows
            .iter()
            .filter(|row| row[5] != Value::Integer(0))
            .collect();
        let key = match keys.as_slice() {
            [key] if same(&text(key, 2), "INTEGER") => Some(quote(&text(key, 1))),
            _ => None,
        };
        // A table that hides its row id has such a key, or the node would have refused it.
        let rowid = free.map(str::to_owned).or_else(|| key.clone());
        let rowid = rowid.ok_or_else(|| Failure::failed(format!("{table} has no row id")))?;
        // Some keys look like the row id and are none: INTEGER PRIMARY KEY DESC.
        let with_rowid = match &key {
            _ if is_without_rowid => false,
            Some(key) => {
                let sql = format!("SELECT 1 FROM {quoted} WHERE {rowid} IS NOT {key} LIMIT 1");
                !ask(client, &sql).await?.rows.is_empty()
            }
            None => true,
        };
        let stored = columns
            .rows
            .iter()
            .filter(|row| row[6] == Value::Integer(0));
        let columns: Vec<String> = stored.map(|row| quote(&text(row, 1))).collect();
        let columns = columns.join(",");
        let target = match with_rowid {
            true => format!("{quoted}({rowid},{columns})"),
            false => quoted.clone(),
        };
        Ok(Self {
            table: quoted,
            rowid,
            columns,
            target,
            with_rowid,
        })
    }

    /// The values of a row that a dump writes.
    pub fn written<'a>(&self, row: &'a [Value]) -> &'a [Value] {
        &row[usize::from(!self.with_rowid)..]
    }

    /// Several rows for each statement, one a line.
    fn inserts(&self, rows: &[Vec<Value>]) -> String {
        let (mut text, mut begun) = (String::new(), 0);
        for (index, row) in rows.iter().enumerate() {
            let values = literals(self.written(row));
            let fits = index > 0 && text.len() - begun + values.len() < INSERT_BYTES;
            if fits {
                text += ",\n";
            } else {
                text += if index > 0 { ";\n" } else { "" };
                begun = text.len();
                text += &format!("INSERT INTO {} VALUES\n", self.target);
            }
            text += &format!("({values})");
        }
        text + if rows.is_empty() { "" } else { ";\n" }
    }
}

/// What AUTOINCREMENT remembers beyond the rows that are there.
async fn sequences(client: &mut Client, table: Option<&str>) -> Result<(), Failure> {
    let exists = "SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'";
    if ask(client, exists).await?.rows.is_empty() {
        return Ok(());
    }
    let kept = ask(
        client,
        "SELECT name, seq FROM sqlite_sequence ORDER BY name",
    )
    .await?;
    for row in &kept.rows {
        let name = row[0].as_text().unwrap_or_default();
        if table.is_none_or(|table| same(table, name)) {
            let (name, row) = (literal(&row[0]), literals(row));
            print(&format!(
                "DELETE FROM sqlite_sequence WHERE name={name};\n\
                 INSERT INTO sqlite_sequence VALUES({row});\n"
            ))
            .await?;
        }
    }
    Ok(())
}

async fn header(client: &mut Client) -> Result<(), Failure> {
    for field in ["user_version", "application_id"] {
        let answer = ask(client, &format!("PRAGMA {field}")).await?;
        let value = answer.rows.first().and_then(|row| row.first());
        if let Some(value) = value.filter(|value| **value != Value::Integer(0)) {
            print(&format!("PRAGMA {field}={};\n", literal(value))).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_share_statements_up_to_a_size() {
        let how = Rows {
            table: "\"t\"".into(),
            rowid: "rowid".into(),
            columns: String::new(),
            target: "\"t\"".into(),
            with_rowid: false,
        };
        assert_eq!(how.inserts(&[]), "");
        let row = |text: &str| vec![Value::Integer(1), Value::from(text)];
        let small = how.inserts(&[row("a"), row("b")]);
        assert_eq!(small, "INSERT INTO \"t\" VALUES\n('a'),\n('b');\n");
        let large = "x".repeat(INSERT_BYTES);
        let two = how.inserts(&[row(&large), row("b"), row("c")]);
        assert_eq!(two.matches("INSERT").count(), 2);
        assert!(two.ends_with(";\nINSERT INTO \"t\" VALUES\n('b'),\n('c');\n"));
    }
}
