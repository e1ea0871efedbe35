//! `.import`: a file of separated values into a table, whole or not at all.
//!
//! What the file holds, `sheet` says. A savepoint makes it one step, inside a transaction of the
//! client's as well as outside.

use std::path::Path;

use clap::Parser;
use encoding_rs::Encoding;
use tidegate_engine::Value;
use tidegate_engine::names::quote;

use tidegate_engine::sentences::{Mistake, Rule};

use super::client::{Call, Refusal};
use super::columns::Column;
use super::csv::Complaint;
use super::sheet::{Form, Sheet};
use super::{Failure, Shell, failure};
use crate::text;

/// Rows of one request.
const ROWS_MAX: usize = 500;
/// Bytes of one request, after which it is sent.
const BYTES_MAX: usize = 1 << 20;

/// What is read, and into which table.
#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
pub struct ImportArgs {
    /// The file; `-` reads standard input
    file: String,
    /// The table; made if there is none
    table: String,
    /// How the text was saved, such as `windows-1252`
    #[arg(long, value_parser = text::encoding)]
    encoding: Option<&'static Encoding>,
    #[command(flatten)]
    form: Form,
}

impl Shell {
    /// Puts a file's rows into a table; what a person should know of that.
    pub(super) async fn import(&mut self, args: &ImportArgs) -> Result<String, Failure> {
        let known = self.columns_of(&args.table).await?;
        let text = text::read(&args.file, args.encoding, &format!("{}:", args.file))?;
        let sheet = Sheet::open(
            &text,
            args.usual_separator(),
            &args.form,
            &args.table,
            &known,
        );
        let mut sheet = sheet.map_err(|complaint| args.complain(&complaint))?;
        self.ask("SAVEPOINT \"tidegate import\"").await?;
        let imported = self.import_inside(args, &mut sheet, known.is_empty()).await;
        if imported.is_err() {
            // What undoes it may find the transaction gone, which has undone it.
            self.ask("ROLLBACK TO \"tidegate import\"").await.ok();
        }
        let released = self.ask("RELEASE \"tidegate import\"").await;
        let rows = imported?;
        released?;
        Ok(summary(rows, &sheet))
    }

    async fn import_inside(
        &mut self,
        args: &ImportArgs,
        sheet: &mut Sheet<'_>,
        is_new: bool,
    ) -> Result<usize, Failure> {
        if is_new {
            self.create_table(&args.table, &sheet.columns).await?;
        }
        let names: Vec<String> = sheet.columns.iter().map(|c| quote(&c.name)).collect();
        let insert = format!(
            "INSERT INTO {} ({}) VALUES ({})",
            quote(&args.table),
            names.join(", "),
            vec!["?"; names.len()].join(", ")
        );
        let mut rows = 0;
        let mut ignored = 0;
        loop {
            let calls = calls(sheet, &insert);
            let (lines, calls) = calls.map_err(|complaint| args.complain(&complaint))?;
            if calls.is_empty() {
                sheet.remarks.extend((ignored > 0).then(|| {
                    format!(
                        "{ignored} of the rows added nothing to {}, because of its ON CONFLICT clause or a trigger",
                        args.table
                    )
                }));
                return Ok(rows);
            }
            let answers = self.client.execute_all(&calls).await;
            let done = answers.answers.len();
            rows += done;
            ignored += answers.answers.iter().filter(|it| it.changes == 0).count();
            match answers.failure {
                Some(Refusal::Sql { message, code }) => {
                    let help = help(&message, &sheet.columns);
                    let message = format!("{message} [{code}]{help}");
                    return Err(args.complain(&Complaint::new(lines[done], message)));
                }
                Some(refusal) => return Err(failure(refusal)),
                None => {}
            }
        }
    }

    async fn create_table(&mut self, table: &str, columns: &[Column]) -> Result<(), Failure> {
        let columns = columns
            .iter()
            .map(|column| format!("{} {}", quote(&column.name), column.declared));
        let columns: Vec<String> = columns.collect();
        let sql = format!("CREATE TABLE {} ({})", quote(table), columns.join(", "));
        self.ask(&sql).await.map(drop)
    }

    /// A table's columns; none if there is no such table.
    async fn columns_of(&mut self, table: &str) -> Result<Vec<Column>, Failure> {
        let answer = self
            .ask(&format!("PRAGMA table_info({})", quote(table)))
            .await?;
        let columns = answer.rows.iter().filter_map(|row| {
            let declared = row.get(2).and_then(Value::as_text);
            Some(Column::new(
                row.get(1)?.as_text()?,
                declared.unwrap_or_default(),
            ))
        });
        Ok(columns.collect())
    }
}

impl ImportArgs {
    /// By the file's name, in whatever letters.
    fn usual_separator(&self) -> char {
        let extension = Path::new(&self.file).extension().unwrap_or_default();
        let is_tabs = ["tsv", "tab"]
            .iter()
            .any(|tabs| extension.eq_ignore_ascii_case(tabs));
        if is_tabs { '\t' } else { ',' }
    }

    fn complain(&self, complaint: &Complaint) -> Failure {
        Failure::failed(format!(
            "{}:{}: {}",
            self.file, complaint.line, complaint.message
        ))
    }
}

/// Statements for the next rows, and the line of each.
fn calls(sheet: &mut Sheet<'_>, insert: &str) -> Result<(Vec<usize>, Vec<Call>), Complaint> {
    let (mut lines, mut calls, mut bytes) = (Vec::new(), Vec::new(), 0);
    while calls.len() < ROWS_MAX && bytes < BYTES_MAX {
        let Some(row) = sheet.next_row()? else { break };
        bytes += row.values.iter().map(Value::size_bytes).sum::<usize>();
        lines.push(row.line);
        calls.push(Call {
            sql: insert.to_owned(),
            args: row.values,
        });
    }
    Ok((lines, calls))
}

/// What helps where an empty field of a text column was NULL and may not be.
fn help(message: &str, columns: &[Column]) -> &'static str {
    let Mistake::Violation {
        rule: Rule::NotNull,
        place,
    } = Mistake::of(message)
    else {
        return "";
    };
    let is_about = |column: &&Column| place.ends_with(&format!(".{}", column.name));
    match columns.iter().find(is_about) {
        Some(column) if !column.is_number => {
            "; an empty field is NULL, unless --null names another text for it, such as --null NULL"
        }
        _ => "",
    }
}

fn summary(rows: usize, sheet: &Sheet<'_>) -> String {
    let mut lines = sheet.remarks.clone();
    let s = if rows == 1 { "" } else { "s" };
    let blank = match sheet.blank_rows {
        0 => String::new(),
        blank => format!(", {blank} without any value skipped"),
    };
    lines.push(format!("{rows} row{s} imported{blank}"));
    lines.join("\n")
}
