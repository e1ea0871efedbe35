//! A file of separated values as rows of a table, as spreadsheets save it.
//!
//! A table that is wrong is worse than none. What a file shows beyond doubt is taken; where it could be
//! read in two ways, it is refused with the line and the option that decides.

use std::borrow::Cow;

use clap::Args;
use tidegate_engine::Value;
use tidegate_engine::names::same;

use super::columns::{Column, Seen, is_code, is_number, may_be_code, with_decimal_point};
use super::csv::{Complaint, Dialect, Record, Records, after_line_end};
use super::header::header_of;
use super::separator;

/// What helps where a column of numbers gets something else.
const NOT_A_NUMBER: &str = "--null sets the text that stands for NULL, --decimal , reads 12,5, and a line of units or totals must be \
     removed. To keep it as text";

/// Records that are searched for a title.
const LOOKED_AT: usize = 50;

/// What a person says about a file.
#[derive(Debug, Default, Args)]
pub struct Form {
    /// The character between fields, or `tab`
    #[arg(long, value_parser = separator::parse, allow_hyphen_values = true)]
    separator: Option<char>,
    /// Commas separate the fields, as in sqlite3, unless the first line has none
    #[arg(long, conflicts_with = "separator")]
    csv: bool,
    /// Lines above the header
    #[arg(long, default_value_t = 0)]
    skip: usize,
    /// A text that stands for NULL; an empty field is an empty text then
    #[arg(long, allow_hyphen_values = true)]
    null: Vec<String>,
    /// What stands before the fraction of a number: `,` or `.`
    #[arg(long, value_parser = [",", "."])]
    decimal: Option<String>,
    /// In a numeric column, `007` and `12E3` are numbers and not codes
    #[arg(long)]
    numbers: bool,
    /// Rows may end before their last fields, which are empty
    #[arg(long)]
    fill: bool,
    /// Quotes are letters like others
    #[arg(long)]
    no_quotes: bool,
    /// The first line is a row
    #[arg(long)]
    no_header: bool,
}

/// A file whose columns are known.
pub struct Sheet<'a> {
    /// Those that its rows fill, in its order.
    pub columns: Vec<Column>,
    /// What a person should know.
    pub remarks: Vec<String>,
    /// Rows without any value, which are passed over.
    pub blank_rows: usize,
    form: &'a Form,
    records: Records<'a>,
    /// Fields of a record: the columns, and nameless ones behind them that are empty.
    width: usize,
    /// The line of a first record that was no header.
    first_row: Option<usize>,
    /// This says for each field whether some record has a point there that cannot make thousands.
    has_fractions: Vec<bool>,
}

/// One row.
#[derive(Debug, PartialEq)]
pub struct Row {
    /// The line where it begins.
    pub line: usize,
    /// A value for each column.
    pub values: Vec<Value>,
}

impl<'a> Sheet<'a> {
    /// Finds out what a text holds. `known` are the columns of the table; none if there is no table
    /// yet. `usual` separates the fields of such files if nothing else is seen.
    pub fn open(
        text: &'a str,
        usual: char,
        form: &'a Form,
        table: &str,
        known: &[Column],
    ) -> Result<Self, Complaint> {
        let (text, line, marked) = below(text, form.skip);
        let separator = match form.separator.or(marked) {
            Some(separator) => separator,
            None if form.csv && separator::has_commas(text, line) => ',',
            None => separator::find(text, line, usual)?,
        };
        let dialect = Dialect {
            has_quotes: !form.no_quotes,
            ..Dialect::separated_by(separator)
        };
        let mut records = Records::new(text, line, dialect);
        let mut rows = records.clone();
        let first = loop {
            match records.next().transpose()? {
                Some(blank) if blank.is_blank() => rows = records.clone(),
                first => break first,
            }
        };
        let mut has_fractions = Vec::new();
        for record in rows.clone().map_while(Result::ok) {
            has_fractions.resize(has_fractions.len().max(record.fields.len()), false);
            for (has, field) in has_fractions.iter_mut().zip(&record.fields) {
                *has = *has || field.as_deref().is_some_and(is_fraction);
            }
        }
        let mut sheet = Self {
            columns: known.to_vec(),
            remarks: Vec::new(),
            blank_rows: 0,
            form,
            records: rows,
            width: known.len(),
            first_row: None,
            has_fractions,
        };
        match first {
            Some(first) => sheet.begin(&first, records, table)?,
            None if known.is_empty() => {
                return Err(Complaint::new(line, "the file has no header line"));
            }
            None => {}
        }
        Ok(sheet)
    }

    /// Takes the first record as the header, if it is one. `below` are the records after it.
    fn begin(
        &mut self,
        first: &Record,
        mut below: Records<'a>,
        table: &str,
    ) -> Result<(), Complaint> {
        let rest = first.fields.get(1..).unwrap_or_default();
        let is_spaced = |field: &Option<String>| field.as_ref().is_some_and(|f| f.starts_with(' '));
        let is_spaced = !rest.is_empty() && rest.iter().all(is_spaced);
        self.records.dialect.is_spaced = is_spaced;
        below.dialect.is_spaced = is_spaced;

        let names = first
            .fields
            .iter()
            .map(|field| field.as_deref().map(str::trim));
        let names: Vec<Option<&str>> = names.map(|n| n.filter(|n| !n.is_empty())).collect();
        // Lines that end with a separator have a last column without a name.
        let named = names
            .iter()
            .rposition(Option::is_some)
            .map_or(0, |at| at + 1);
        let known: Vec<&str> = self
            .columns
            .iter()
            .map(|column| column.name.as_str())
            .collect();
        let header = match self.form.no_header && !known.is_empty() {
            true => Ok(None),
            false => header_of(&names[..named], table, &known),
        };
        let header = header.map_err(|message| Complaint::new(first.line, message))?;
        let Some(header) = header else {
            if self.form.no_header {
                return Ok(());
            }
            // Only a number in a column of numbers shows that the line is a row.
            let is_value = |(column, field): (&Column, &Option<String>)| {
                column.is_number && field.as_ref().is_some_and(|it| is_number(&self.number(it)))
            };
            if !self.columns.iter().zip(&first.fields).any(is_value) {
                let message = format!(
                    "this line names no column of {table} (it has {}). If it is a row, use --no-header; if it is a \
                     title, skip it with --skip",
                    known.join(", ")
                );
                return Err(Complaint::new(first.line, message));
            }
            self.first_row = Some(first.line);
            let remark = format!(
                "line {} names no column of {table} and was taken as a row",
                first.line
            );
            self.remarks.push(remark);
            return Ok(());
        };
        self.records = below;
        self.width = names.len();
        if self.columns.is_empty() {
            return self.invent(&header, first.line);
        }
        let of = |name: &String| self.columns.iter().find(|c| same(&c.name, name)).cloned();
        self.columns = header.iter().filter_map(of).collect();
        Ok(())
    }

    /// Columns for a new table, with types that fit all their values.
    fn invent(&mut self, header: &[String], line: usize) -> Result<(), Complaint> {
        let mut seen = vec![Seen::default(); header.len()];
        self.columns = header.iter().map(|name| Column::new(name, "")).collect();
        self.look_for_title(line)?;
        // A column whose values may all be codes is read as it is written.
        let mut has_amounts = vec![false; header.len()];
        for record in self.records.clone().map_while(Result::ok) {
            for (has, field) in has_amounts.iter_mut().zip(record.fields) {
                *has |=
                    (self.text(field)).is_some_and(|it| !it.trim().is_empty() && !may_be_code(&it));
            }
        }
        for record in self.records.clone() {
            let record = record?;
            if record.is_blank() {
                continue;
            }
            self.check(&record)?;
            for (at, field) in record.fields.into_iter().take(header.len()).enumerate() {
                match self.text(field) {
                    Some(text) if has_amounts[at] => seen[at].add(record.line, &self.number(&text)),
                    Some(text) => seen[at].add(record.line, &text),
                    None => {}
                }
            }
        }
        let columns = header.iter().zip(&seen);
        for (name, seen) in columns.clone() {
            if let Some((line, text)) = seen.intruder() {
                let message = format!(
                    "`{text}` is not a number, and {name} looks like a column of numbers; {NOT_A_NUMBER}, create \
                     the table first"
                );
                return Err(Complaint::new(line, message));
            }
        }
        self.columns = columns
            .clone()
            .map(|(name, seen)| Column::new(name, seen.declared()))
            .collect();
        self.remarks
            .extend(columns.filter_map(|(name, seen)| seen.remark(name)));
        Ok(())
    }

    /// Refuses what may be lines above the header, taken for the header itself and for rows: an empty
    /// line follows them, or words follow that and numbers stand below the words.
    fn look_for_title(&self, line: usize) -> Result<(), Complaint> {
        let records = self.records.clone().map_while(Result::ok).take(LOOKED_AT);
        let records: Vec<Record> = records.collect();
        let first = records.iter().position(|record| !record.is_blank());
        let first = first.filter(|at| *at > 0).map(|at| &records[at]);
        let below = records.windows(3).find_map(|rows| match rows {
            [blank, names, row] if blank.is_blank() && names.is_words() && row.has_number() => {
                Some(names)
            }
            _ => None,
        });
        first.or(below).map_or(Ok(()), |record| {
            let message = format!(
                "there is an empty line above line {}. If the header is below it, use --skip {}; if it is line \
                 {line}, remove the empty line",
                record.line,
                record.line - 1
            );
            Err(Complaint::new(record.line - 1, message))
        })
    }

    /// The next row with a value in it.
    pub fn next_row(&mut self) -> Result<Option<Row>, Complaint> {
        loop {
            match self.records.next().transpose()? {
                Some(record) if record.is_blank() => self.blank_rows += 1,
                Some(record) => return self.row(record).map(Some),
                None => return Ok(None),
            }
        }
    }

    fn row(&self, record: Record) -> Result<Row, Complaint> {
        let line = record.line;
        self.check(&record)?;
        let fields = record.fields.into_iter().chain(std::iter::repeat(None));
        let values = (0..self.columns.len()).zip(fields);
        let values = values.map(|(at, field)| self.value(at, field));
        match values.collect::<Result<_, _>>() {
            Ok(values) => Ok(Row { line, values }),
            Err(message) => {
                let help = match self.first_row == Some(line) {
                    true => {
                        "a header must name columns of the table, and a title needs --skip".into()
                    }
                    false => format!("{NOT_A_NUMBER}, import the file into a new table"),
                };
                Err(Complaint::new(line, format!("{message}; {help}")))
            }
        }
    }

    /// Whether a record's fields can be those of the columns.
    fn check(&self, record: &Record) -> Result<(), Complaint> {
        let complain = |message: String| Err(Complaint::new(record.line, message));
        let (found, columns) = (record.fields.len(), self.columns.len());
        if found != self.width && found != columns && !(self.form.fill && found < columns) {
            let help = match record.fields.last() {
                _ if found < columns => "if rows may end early, use --fill",
                Some(None) => "where lines end with a separator, the header must too",
                _ => "a value that contains the separator needs quotes",
            };
            return complain(format!(
                "{found} fields instead of {columns}, separated by {}; {help}. --skip skips lines above the \
                 header, --separator sets another separator",
                separator::shown(self.records.dialect.separator),
            ));
        }
        let mut nameless = record.fields.iter().skip(columns).flatten();
        if let Some(text) = nameless.find(|text| !text.trim().is_empty()) {
            return complain(format!(
                "`{text}` is in a column without a name. Name it in the header; if that is a title, skip it with \
                 --skip"
            ));
        }
        let is_name = |text: &String| self.columns.iter().any(|c| same(&c.name, text.trim()));
        let is_header = |field: &Option<String>| field.as_ref().is_some_and(is_name);
        if columns > 1 && record.fields.iter().take(columns).all(is_header) {
            return complain(format!(
                "this is a header below other lines. For a title above it use --skip {}; remove a second header",
                record.line - 1
            ));
        }
        Ok(())
    }

    /// Returns whether the point in a column's `1.250` may make thousands. No other column says anything about that.
    fn may_group(&self, at: usize) -> bool {
        let is_suspect = self.records.dialect.separator != ',' || self.columns[at].is_integer();
        is_suspect && self.form.decimal.is_none() && self.has_fractions.get(at) != Some(&true)
    }

    fn value(&self, at: usize, field: Option<String>) -> Result<Value, String> {
        let column = &self.columns[at];
        let Some(text) = self.text(field) else {
            return Ok(Value::Null);
        };
        let read = match column.is_number {
            true => self.number(&text),
            false => Cow::Borrowed(text.trim()),
        };
        if column.rounds(&read) {
            return Err(format!(
                "`{read}` would lose digits, because {} is {}",
                column.name, column.declared
            ));
        }
        if !column.is_number {
            return Ok(Value::Text(text));
        }
        match &*read {
            "" => Ok(Value::Null),
            number if self.may_group(at) && may_be_thousands(number) => Err(format!(
                "`{number}` may have thousands or a fraction, and {} is {}; use --decimal , or --decimal .",
                column.name, column.declared
            )),
            number if is_number(number) && is_code(number) && !self.form.numbers => Err(format!(
                "`{number}` may be a code, and {} is {}; use --numbers to store its value",
                column.name, column.declared
            )),
            // The column's affinity makes a number of it.
            number if is_number(number) => Ok(Value::from(number)),
            other => Err(format!(
                "`{other}` is not a number, and {} is {}",
                column.name, column.declared
            )),
        }
    }

    /// A text as SQL would write it if it is a number.
    fn number<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let text = text.trim();
        let has_comma = self.form.decimal.as_deref() == Some(",");
        let number = has_comma.then(|| with_decimal_point(text));
        number.flatten().map_or(Cow::Borrowed(text), Cow::Owned)
    }

    /// A field's text, unless it means NULL.
    fn text(&self, field: Option<String>) -> Option<String> {
        let nulls = &self.form.null;
        match nulls.is_empty() {
            true => field,
            false => Some(field.unwrap_or_default()).filter(|text| !nulls.contains(text)),
        }
    }
}

/// True for a number whose point cannot make thousands: `1.5`, `0.125`.
fn is_fraction(text: &str) -> bool {
    let text = text.trim();
    text.contains('.') && is_number(text) && !may_be_thousands(text)
}

/// True for `1.234`.
fn may_be_thousands(text: &str) -> bool {
    text.contains('.') && !text.starts_with('0') && with_decimal_point(text).is_some()
}

/// What is below the first lines, with the number of its first line, and the separator that the very
/// first line may name.
fn below(text: &str, skip: usize) -> (&str, usize, Option<char>) {
    let marked = separator::marked(text);
    let skip = skip.max(usize::from(marked.is_some()));
    let mut rest = text;
    for _ in 0..skip {
        let end = rest.find(['\n', '\r']).unwrap_or(rest.len());
        rest = after_line_end(&rest[end..]).unwrap_or_default();
    }
    (rest, skip + 1, marked)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: [(&str, &str); 3] = [("id", "INTEGER"), ("name", "TEXT"), ("price", "REAL")];

    /// The rows of a text, `|` between values and NULL as `-`; otherwise the complaint. `arguments` are
    /// those of the command.
    fn read(text: &str, arguments: &str, known: &[(&str, &str)]) -> Result<Vec<String>, String> {
        #[derive(clap::Parser)]
        #[command(no_binary_name = true)]
        struct Line {
            #[command(flatten)]
            form: Form,
        }
        let line = <Line as clap::Parser>::parse_from(arguments.split_whitespace());
        let known = known
            .iter()
            .map(|(name, declared)| Column::new(name, declared));
        let known: Vec<Column> = known.collect();
        let complain = |complaint: Complaint| format!("{}: {}", complaint.line, complaint.message);
        let sheet = Sheet::open(text, ',', &line.form, "goods", &known);
        let mut sheet = sheet.map_err(complain)?;
        let columns = sheet.columns.iter();
        let mut rows = vec![
            columns
                .map(|c| format!("{} {}", c.name, c.declared))
                .collect(),
        ];
        while let Some(row) = sheet.next_row().map_err(complain)? {
            let values = row
                .values
                .iter()
                .map(|v| v.as_text().unwrap_or("-").to_owned());
            rows.push(values.collect());
        }
        Ok(rows.iter().map(|row: &Vec<String>| row.join("|")).collect())
    }

    /// However it is saved, it is this table.
    const GOODS: [&str; 3] = [
        "id INTEGER|name TEXT|price REAL",
        "1|Ada, L.|1.5",
        "2|6\" pipe|-",
    ];

    #[test]
    fn one_table_is_read_from_all_the_forms_it_is_saved_in() {
        for (text, arguments) in [
            ("id,name,price\n1,\"Ada, L.\",1.5\n2,\"6\"\" pipe\",\n", ""),
            ("id;name;price\r\n1;Ada, L.;1.5\r\n2;6\" pipe;\r\n", ""),
            ("sep=;\r\nid;name;price\r\n1;Ada, L.;1.5\r\n2;6\" pipe;", ""),
            (
                "sep=;\r\nid;name;price\r\n1;Ada, L.;1.5\r\n2;6\" pipe;",
                "--skip 1",
            ),
            ("id\tname\tprice\r1\tAda, L.\t1.5\r2\t6\" pipe\t\r", ""),
            ("id|name|price\n1|Ada, L.|1.5\n2|6\" pipe|\n", ""),
            (
                "id#name#price\n1#Ada, L.#1.5\n2#6\" pipe#\n",
                "--separator #",
            ),
            ("\n\nid,name,price\n1,\"Ada, L.\",1.5\n2,6\" pipe,\n", ""),
            ("id,name,price,\n1,\"Ada, L.\",1.5,\n2,6\" pipe,,\n", ""),
            ("id, name, price\n1, \"Ada, L.\", 1.5\n2, 6\" pipe, \n", ""),
            (
                "id ,name ,price\n1,\"Ada, L.\",1.5\n,,\n   \n2,6\" pipe,\n,,\n\n",
                "",
            ),
            (
                "\"id\",\"name\",\"price\"\n\"1\",\"Ada, L.\",\"1.5\"\n\"2\",\"6\"\" pipe\",\"\"\n",
                "",
            ),
            (
                "Goods of May\n\nid,name,price\n1,\"Ada, L.\",1.5\n2,6\" pipe,\n",
                "--skip 2",
            ),
            ("id,name,price\n1,\"Ada, L.\",1.5\n2,6\" pipe\n", "--fill"),
            (
                "id,name,price\n1,\"Ada, L.\",1.5\n2,6\" pipe,n/a\n",
                "--null n/a",
            ),
        ] {
            for known in [&[][..], &KNOWN] {
                let rows = read(text, arguments, known);
                assert_eq!(rows.as_deref(), Ok(&GOODS.map(str::to_owned)[..]), "{text}");
            }
        }
    }

    #[test]
    fn numbers_of_other_countries_are_read_if_an_option_says_so() {
        let text = "id;name;price\n1;Ada, L.;1,5\n2;6\" pipe;\n";
        for known in [&[][..], &KNOWN] {
            let rows = read(text, "--decimal ,", known);
            assert_eq!(rows.as_deref(), Ok(&GOODS.map(str::to_owned)[..]));
            let refused = read(text, "", known).expect_err("a text");
            assert!(refused.contains("--decimal ,"), "{refused}");
        }
    }

    #[test]
    fn what_could_be_another_table_is_refused_with_its_line_and_a_way() {
        let words = [("id", "TEXT"), ("name", "")];
        for (text, known, line, says) in [
            (
                "Goods of May\n\nid,name\n1,Ada\n2,Bob\n",
                &[][..],
                1,
                "--skip 2",
            ),
            ("Goods of May,\n,\nid,name\n1,Ada\n", &[][..], 2, "--skip 2"),
            (
                "Goods of May,\n,\nid,name\n1,Ada\n",
                &words[..],
                1,
                "skip it with --skip",
            ),
            ("Goods,,May\nid,name,price\n", &[][..], 1, "--skip"),
            (
                "Made by,Ada\nOn,Monday\n\nid,name\n1,Ada\n",
                &[][..],
                3,
                "--skip 3",
            ),
            ("1,Ada\n2,Bob\n", &[][..], 1, "add a header above"),
            ("id,name\n1,Ada\nid,name\n", &[][..], 3, "second header"),
            (
                "id,name\n1\n",
                &[][..],
                2,
                "1 fields instead of 2, separated by `,`; if rows may end early",
            ),
            ("id,name\n1,Smith, Ada\n", &[][..], 2, "needs quotes"),
            ("id,name,\n1,Smith, Ada\n", &[][..], 2, "without a name"),
            (
                "id,name,price\n1,Ada,\"1,5\"\n",
                &KNOWN[..],
                2,
                "`1,5` is not a number, and price is REAL",
            ),
            (
                "Nummer,Name X,Preis\n1,Ada,1\n",
                &KNOWN[..],
                1,
                "--no-header",
            ),
        ] {
            let complaint = read(text, "", known).expect_err(text);
            let begins = complaint.starts_with(&format!("{line}: "));
            assert!(begins && complaint.contains(says), "{text}{complaint}");
        }
    }

    #[test]
    fn a_line_that_names_nothing_is_a_row_if_it_has_numbers_or_an_option_says_so() {
        let born = [("name", "TEXT"), ("born", "INT")];
        assert_eq!(read("Ada,1815\n", "", &born).map(|rows| rows.len()), Ok(2));
        let known = [("first", "TEXT"), ("last", "TEXT")];
        read("Full name,Address 1\nAda,x\n", "", &known).expect_err("a header with a digit");
        let text = "Vorname,Nachname\nAda,Lovelace\n";
        read(text, "", &known).expect_err("a header in another language");
        assert_eq!(
            read(text, "--no-header", &known).map(|rows| rows.len()),
            Ok(3)
        );
    }

    #[test]
    fn points_between_semicolons_may_be_thousands() {
        let text = "id;price\n1;1.200\n2;950\n";
        let price = |arguments| read(text, arguments, &[]).map(|rows| rows[1].clone());
        read(text, "", &KNOWN).expect_err("1200 or 1.2");
        read("id;price\n1;1.234\n2;950\n", "", &[]).expect_err("1234 or 1.234");
        let kept = read(text, "", &[]).map(|rows| rows[0].clone());
        assert_eq!(kept, Ok("id INTEGER|price TEXT".into()));
        assert_eq!(price("--decimal ,"), Ok("1|1200".into()));
        assert_eq!(price("--decimal ."), Ok("1|1.200".into()));
        let rows = read("id;price\n1;1.200\n2;9.5\n", "", &KNOWN);
        assert_eq!(rows.map(|rows| rows[1].clone()), Ok("1|1.200".into()));
        for text in ["id;name\n1.250;2.1\n", "id\tname\n1.250\t2.1\n"] {
            let refused = read(text, "", &KNOWN).expect_err("a text decides nothing");
            assert!(refused.contains("--decimal"), "{refused}");
        }
    }

    #[test]
    fn a_decimal_comma_makes_no_number_of_a_code() {
        let text = "ip;v;people\n192.168.100.200;0.125;1.234.567\n192.168.100.201;2,5;12.000\n";
        let rows = read(text, "--decimal ,", &[]).map(|rows| rows[1].clone());
        assert_eq!(rows, Ok("192.168.100.200|0.125|1234567".into()));
        read("id\tprice\n1\t1.250\n2\t980\n", "", &KNOWN).expect_err("1250 or 1.25");
    }

    #[test]
    fn an_empty_field_is_null_unless_another_text_stands_for_it() {
        let text = "id,name,price\n1,,\n2,NULL,NULL\n";
        let rows = |arguments| read(text, arguments, &KNOWN).map(|rows| rows[1..].to_vec());
        assert_eq!(rows("--null NULL"), Ok(vec!["1||-".into(), "2|-|-".into()]));
        rows("").expect_err("a text in a column of numbers");
        assert_eq!(read("", "", &KNOWN).map(|rows| rows.len()), Ok(1));
        read("", "", &[]).expect_err("no header");
    }
}
