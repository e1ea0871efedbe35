//! Commands of the shell that start with a dot.

use clap::{Parser, ValueEnum};
use encoding_rs::Encoding;

use super::format::Mode;
use super::values::literal;
use super::{Failure, Next, Shell, dump, print};
use crate::text;

/// All commands, for completion.
pub const COMMANDS: [&str; 10] = [
    ".dump", ".help", ".import", ".indexes", ".mode", ".quit", ".read", ".schema", ".tables",
    ".timer",
];

const HELP: &str = "\
.tables [PATTERN]       list tables and views; PATTERN as in LIKE
.schema [TABLE]         show the CREATE statements
.indexes [TABLE]        list indexes
.mode MODE [TABLE]      set the output format: table, line, csv, tabs, json, list, markdown,
                        spreadsheet (CSV in which no text starts a formula), or insert (INSERT
                        statements for TABLE)
.import FILE TABLE      load CSV or TSV into a table, in one transaction; the first line names the
                        columns of a new table, or those of an existing one in any order
    --separator C       field separator, or `tab`; detected by default
    --csv               take commas as the separator if the first line has one
    --encoding NAME     character encoding, such as windows-1252; not needed for UTF-8 or for
                        files with a byte order mark
    --skip N            skip N lines before the header
    --null TEXT         text that stands for NULL; an empty field is then an empty string
    --decimal C         decimal separator: `,` for 1.234,50, or `.` to read 1.234 as a fraction
    --fill              treat missing fields at the end of a row as empty
    --no-quotes         treat quotes as ordinary characters
    --no-header         treat the first line as data
.read FILE              run statements and commands from a file, stopping at the first error;
                        --encoding as above
.dump [TABLE]           print the database or one table as SQL statements, for .read
.timer on|off           show how long statements take
.quit                   exit the shell, as does Ctrl-D

Statements end with `;` and may span several lines. Ctrl-C discards the input, or cancels the
running statement. Tab completes keywords, names, commands and files.
";

/// A script to run.
#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct ReadArgs {
    /// The file; `-` reads standard input
    file: String,
    /// How the text was saved, such as `windows-1252`
    #[arg(long, value_parser = text::encoding)]
    encoding: Option<&'static Encoding>,
}

impl Shell {
    /// Runs one command.
    pub(super) async fn dot(&mut self, line: &str) -> Result<Next, Failure> {
        let words = words(line);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        match words.as_slice() {
            [".quit" | ".exit"] => return Ok(Next::Quit),
            [".help"] => print(HELP).await?,
            [".tables"] => self.tables("%").await?,
            [".tables", pattern] => self.tables(pattern).await?,
            [".schema", table @ ..] if table.len() < 2 => self.schema("", table).await?,
            [".indexes" | ".indices", table @ ..] if table.len() < 2 => {
                self.schema(" AND type = 'index'", table).await?;
            }
            [".dump"] => dump::dump(&mut self.client, None).await?,
            [".dump", table] => dump::dump(&mut self.client, Some(table)).await?,
            [".read", rest @ ..] => return self.read(&parse(".read", rest)?).await,
            [".import", rest @ ..] => {
                let told = self.import(&parse(".import", rest)?).await?;
                eprintln!("{told}");
            }
            [".mode", mode, table @ ..] if table.len() < 2 => self.set_mode(mode, table)?,
            [".timer" | ".timing", on @ ("on" | "off")] => self.timing = *on == "on",
            [command, ..] => {
                let known = COMMANDS.contains(command);
                let what = if known {
                    "takes other arguments"
                } else {
                    "is not a command"
                };
                return Err(Failure::usage(format!("{command} {what}: see .help")));
            }
            [] => {}
        }
        Ok(Next::Continue)
    }

    fn set_mode(&mut self, mode: &str, table: &[&str]) -> Result<(), Failure> {
        self.mode = Mode::from_str(mode, true).map_err(|_| {
            let modes: Vec<String> = modes().collect();
            Failure::usage(format!("the modes are {}", modes.join(", ")))
        })?;
        if let [table] = table {
            self.insert_into = (*table).to_owned();
        }
        Ok(())
    }

    async fn read(&mut self, args: &ReadArgs) -> Result<Next, Failure> {
        let name = format!("{}:", args.file);
        let text = text::read_shell_script(&args.file, args.encoding, &name)?;
        Box::pin(self.script(&text, &name)).await
    }

    async fn tables(&mut self, pattern: &str) -> Result<(), Failure> {
        let pattern = literal(&pattern.into());
        let sql = format!(
            "SELECT name FROM sqlite_schema WHERE type IN ('table', 'view') \
             AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name LIKE {pattern} ORDER BY name"
        );
        self.lines(&sql, "").await
    }

    async fn schema(&mut self, and: &str, table: &[&str]) -> Result<(), Failure> {
        let table = match table.first() {
            Some(&table) => format!(" AND lower(tbl_name) = lower({})", literal(&table.into())),
            None => String::new(),
        };
        let sql = format!(
            "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL \
             AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'{and}{table} ORDER BY rowid"
        );
        self.lines(&sql, ";").await
    }

    /// Prints the first column, one value a line.
    async fn lines(&mut self, sql: &str, end: &str) -> Result<(), Failure> {
        let answer = self.ask(sql).await?;
        let lines = answer.rows.iter().filter_map(|row| row[0].as_text());
        let text: String = lines.map(|line| format!("{line}{end}\n")).collect();
        print(&text).await
    }
}

/// The names of the modes.
pub fn modes() -> impl Iterator<Item = String> {
    let modes = Mode::value_variants().iter();
    modes.filter_map(|mode| Some(mode.to_possible_value()?.get_name().to_owned()))
}

/// The arguments of a command that has options.
fn parse<T: Parser>(command: &str, words: &[&str]) -> Result<T, Failure> {
    T::try_parse_from(words).map_err(|error| {
        let text = error.to_string();
        // What follows is the usage of a program.
        let what = text.split("\n\n").next().unwrap_or_default();
        let what: Vec<&str> = what.split_whitespace().skip(1).collect();
        Failure::usage(format!("{command}: {}: see .help", what.join(" ")))
    })
}

/// Words with spaces in them stand in quotes. A semicolon at the end is a habit, not a part, unless it
/// is the separator.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let line = line.trim();
    let bare = line.trim_end_matches(';').trim_end();
    let mut rest = match bare.trim_end_matches('=').ends_with("--separator") {
        true => line,
        false => bare,
    };
    while let Some(first) = rest.chars().next() {
        let quoted = matches!(first, '"' | '\'');
        let inside = if quoted { &rest[1..] } else { rest };
        let end = match quoted {
            true => inside.find(first),
            false => inside.find(char::is_whitespace),
        };
        let (word, after) = inside.split_at(end.unwrap_or(inside.len()));
        words.push(word.to_owned());
        rest = after.get(usize::from(quoted)..).unwrap_or_default();
        rest = rest.trim_start();
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_may_be_quoted_and_end_with_a_semicolon() {
        assert_eq!(words(".tables ;"), [".tables"]);
        let line = ".import 'my file.csv'  \"a table\"";
        assert_eq!(words(line), [".import", "my file.csv", "a table"]);
        assert_eq!(words(".read 'open"), [".read", "open"]);
        let line = ".import a.csv t --separator ;";
        assert_eq!(words(line)[3..], ["--separator", ";"]);
    }

    #[test]
    fn every_command_is_explained() {
        for command in COMMANDS {
            assert!(
                HELP.contains(&format!("\n{command} "))
                    || HELP.starts_with(command)
                    || command == ".help"
            );
        }
    }
}
