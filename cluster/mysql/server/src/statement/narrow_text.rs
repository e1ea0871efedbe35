//! Keeps a dump from losing characters on another server.
//!
//! A column in a narrow character set takes any character here. MySQL loads a dump in a lenient mode, and stores `?`
//! for those that the character set lacks. The dumped definition of such a table therefore ends with an option that
//! Tidegate ignores, and that MySQL and MariaDB quote in a syntax error. A wider character set in its place would
//! change the collation of a restored backup.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::{errors, warnings};
use tidegate_mysql_schema::column_type::{quote_name, quote_text};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::words::words;

use super::{Destination, Execution};
use crate::error::{ends_connection, ends_transaction};

/// The name of a column, and its character set.
type Narrow<'a> = (&'a str, &'a str);

impl Execution<'_> {
    /// Returns the table of a SHOW CREATE TABLE as it is written, if the client asks for bytes as dump programs do.
    pub(super) fn dumped_table<'s>(&self, shape: &'s str) -> Option<&'s str> {
        if !self.session.variables().usual().reads_bytes || self.environment.depth() > 0 {
            return None;
        }
        match words(shape, 4)[..] {
            [show, create, table, name]
                if show.is("SHOW") && create.is("CREATE") && table.is("TABLE") =>
            {
                Some(&shape[name.at..])
            }
            _ => None,
        }
    }

    /// Answers that statement.
    pub(super) async fn dumped_definition(
        &mut self,
        shape: &str,
        given: &[Value],
        written: &str,
    ) -> Result<Answer, MysqlError> {
        self.destination = Destination::Server;
        let mut answer = self.planned(shape, given).await?;
        if let Answer::Rows { rows, .. } = &mut answer
            && let Some([Value::Text(name), Value::Text(text)]) =
                rows.first_mut().map(Vec::as_mut_slice)
            && text.starts_with("CREATE TABLE")
            && let Some(objection) = self.objection_to_dump(shape, name, written).await?
        {
            *text = format!("{text}\nROW_FORMAT={}\n", quote_text(&objection));
        }
        Ok(answer)
    }

    /// The remedy comes first, because a syntax error quotes only 80 bytes.
    async fn objection_to_dump(
        &mut self,
        shape: &str,
        name: &str,
        written: &str,
    ) -> Result<Option<String>, MysqlError> {
        let definitions = self
            .transaction
            .schema(self.session, shape)
            .await?
            .definitions;
        let Some(table) = definitions.stored(name) else {
            return Ok(None);
        };
        let mut narrow = Vec::new();
        for column in &table.columns {
            if let Some(charset) = table.narrow_charset(column)
                && column.generated.is_none()
                && !column.is_hidden()
            {
                narrow.push((column.name.as_str(), charset));
            }
        }
        if narrow.is_empty() {
            return Ok(None);
        }
        let found = self.first_unfit_column(written, &narrow).await;
        if self.transaction.is_streaming() {
            self.transaction.abandon_rows().await;
        }
        match found {
            Ok(found) => Ok(found.map(|at| {
                let (column, charset) = narrow[at];
                format!(
                    "Convert {name} to utf8mb4 and dump again: {column} has text beyond {charset}"
                )
            })),
            Err(error)
                if self.transaction.is_lost()
                    || ends_transaction(&error)
                    || ends_connection(&error)
                    || error.is(errors::QUERY_INTERRUPTED) =>
            {
                Err(error)
            }
            Err(error) => Ok(Some(format!(
                "Delete this line, load, and compare {name}: error {} kept its text from being checked",
                error.number
            ))),
        }
    }

    /// The rows are streamed, so the search has the limits of the dump's own reading.
    async fn first_unfit_column(
        &mut self,
        table: &str,
        narrow: &[Narrow<'_>],
    ) -> Result<Option<usize>, MysqlError> {
        let names = Vec::from_iter(narrow.iter().map(|(name, _)| quote_name(name)));
        let select = format!("SELECT {} FROM {table}", names.join(", "));
        self.destination = Destination::Client;
        let Answer::Rows { columns, mut rows } = self.planned(&select, &[]).await? else {
            return Ok(None);
        };
        loop {
            let _memory = self.transaction.take_result_memory();
            let found = first_unfit(&rows, narrow);
            if found.is_some() || rows.is_empty() || !self.transaction.is_streaming() {
                return Ok(found);
            }
            rows = self.transaction.next_rows(self.session, &columns).await?;
        }
    }
}

/// Returns the place of the first value that `CONVERT … USING` would not keep.
fn first_unfit(rows: &[Vec<Value>], narrow: &[Narrow<'_>]) -> Option<usize> {
    let convert = tidegate_mysql_functions::all().find(|it| it.name == "mysql_in_charset")?;
    let fits = |text: &str, charset: &str| {
        let charset = if charset == "utf8" {
            "utf8mb3"
        } else {
            charset
        };
        let kept = warnings::quietly(|| (convert.run)(&[text.into(), charset.into()]));
        kept.is_ok_and(|kept| kept.as_text() == Some(text))
    };
    rows.iter().find_map(|row| {
        row.iter().zip(narrow).position(|(value, (_, charset))| {
            matches!(value, Value::Text(text) if !text.is_ascii() && !fits(text, charset))
        })
    })
}
