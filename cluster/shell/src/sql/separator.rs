//! Which character stands between the fields of a file.
//!
//! Spreadsheets save commas, semicolons or tabs, as the language of the machine wants it. The header
//! nearly always shows which; where two could be meant, the records after it decide, and where they do
//! not, the person is asked.

use super::csv::{Complaint, Dialect, Record, Records};

const CANDIDATES: [char; 4] = [',', ';', '\t', '|'];

/// Records that are looked at.
const SAMPLE: usize = 50;

/// A character that the user names, for the command line.
pub fn parse(text: &str) -> Result<char, String> {
    let mut chars = text.chars();
    match (text, chars.next(), chars.next()) {
        ("tab" | "\\t", ..) => Ok('\t'),
        (_, Some(one), None) if !['"', '\n', '\r'].contains(&one) => Ok(one),
        _ => Err("one character, or `tab`".to_owned()),
    }
}

/// The name of a separator in messages.
pub fn shown(separator: char) -> String {
    match separator {
        '\t' => "tabs".to_owned(),
        other => format!("`{other}`"),
    }
}

/// The separator that a first line `sep=;` names, which is meant for Excel.
pub fn marked(text: &str) -> Option<char> {
    let line = text.lines().next()?.split('\r').next()?.trim_matches('"');
    let (name, separator) = line.split_at_checked(4)?;
    let separator = name.eq_ignore_ascii_case("sep=").then(|| parse(separator));
    separator?.ok()
}

/// Returns whether commas divide the first record of a text.
pub fn has_commas(text: &str, line: usize) -> bool {
    Cut::new(text, line, ',').first() > 1
}

/// The separator of a text whose first record has this line. `usual` is that of the file's kind.
pub fn find(text: &str, line: usize, usual: char) -> Result<char, Complaint> {
    let cuts = CANDIDATES.map(|separator| Cut::new(text, line, separator));
    let cutting = cuts.iter().filter(|cut| cut.first() > 1);
    let cutting: Vec<&Cut> = cutting.collect();
    match cutting.as_slice() {
        [] => match cuts.iter().filter_map(Cut::below_a_title).min() {
            Some((below, separator)) => Err(Complaint::new(
                line,
                format!(
                    "this line has one field, those from line {below} on have more, separated by {}. For a title \
                     above the header use --skip {}; otherwise set --separator",
                    shown(separator),
                    below - 1
                ),
            )),
            None => Ok(usual),
        },
        [cut] => Ok(cut.separator),
        // A tab is no letter of a text.
        several if usual == '\t' && several.iter().any(|cut| cut.separator == usual) => Ok(usual),
        several => among(several).ok_or_else(|| {
            let names: Vec<String> = several.iter().map(|cut| shown(cut.separator)).collect();
            let message = format!(
                "the fields may be separated by {}; choose one with --separator",
                names.join(" or ")
            );
            Complaint::new(line, message)
        }),
    }
}

/// The only one that gives all records the same number of fields, if need be without cutting quotes.
fn among(cuts: &[&Cut]) -> Option<char> {
    let steady = cuts.iter().copied().filter(|cut| cut.is_steady());
    let steady: Vec<&Cut> = steady.collect();
    let whole = steady.iter().copied().filter(|cut| !cut.has_cut_quotes);
    let whole: Vec<&Cut> = whole.collect();
    match (steady.as_slice(), whole.as_slice()) {
        ([one], _) | (_, [one]) => Some(one.separator),
        _ => None,
    }
}

/// What a separator makes of the first records.
struct Cut {
    separator: char,
    /// The line of each record and how many fields it has.
    widths: Vec<(usize, usize)>,
    /// Quotes without their partner.
    has_cut_quotes: bool,
}

impl Cut {
    fn new(text: &str, line: usize, separator: char) -> Self {
        let records = Records::new(text, line, Dialect::separated_by(separator));
        let records = records.map_while(Result::ok);
        let records = records.filter(|record| !record.is_blank()).take(SAMPLE);
        let records: Vec<Record> = records.collect();
        let widths = records.iter().map(|r| (r.line, r.fields.len()));
        let mut fields = records.iter().flat_map(|r| r.fields.iter().flatten());
        Self {
            separator,
            widths: widths.collect(),
            has_cut_quotes: fields.any(|field| field.matches('"').count() % 2 == 1),
        }
    }

    fn first(&self) -> usize {
        self.widths.first().map_or(0, |(_, width)| *width)
    }

    /// True if all records have the same number of fields.
    fn is_steady(&self) -> bool {
        is_steady(&self.widths)
    }

    /// The line from which on there are several fields, always as many, below some of one field.
    fn below_a_title(&self) -> Option<(usize, char)> {
        let begins = self.widths.iter().position(|(_, width)| *width > 1)?;
        let table = &self.widths[begins..];
        (table.len() > 1 && is_steady(table)).then(|| (table[0].0, self.separator))
    }
}

fn is_steady(widths: &[(usize, usize)]) -> bool {
    widths.iter().all(|(_, width)| *width == widths[0].1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_separator_is_found_where_the_file_shows_it() {
        for (text, usual, expected) in [
            ("id,name\n1,a;b\n", ',', ','),
            ("id;price\n1;2,50\n", ',', ';'),
            ("id\tname\n1\ta\n", ',', '\t'),
            ("id|name\n1|a\n", ',', '|'),
            ("name;price, net;city\nBread;2;Bern\n", ',', ';'),
            ("id,\"a;b\",c\n1,\"x;y\",2\n", ',', ','),
            ("name, first\tcity\nA, B\tBern\n", '\t', '\t'),
            ("word\nHello, you\nbye\n", ',', ','),
            ("", '\t', '\t'),
        ] {
            assert_eq!(find(text, 1, usual), Ok(expected), "{text}");
        }
    }

    #[test]
    fn the_person_is_asked_where_the_file_does_not_show_it() {
        for (text, option) in [
            ("name;price, net\nBread;2,50\n", "--separator"),
            ("Report\nMay\n\nid;name\n1;Ada\n", "--skip 5"),
        ] {
            let complaint = find(text, 3, ',').expect_err(text);
            assert!(complaint.message.contains(option), "{complaint:?}");
        }
    }

    #[test]
    fn a_first_line_for_excel_names_the_separator() {
        assert_eq!(marked("sep=;\r\na;b"), Some(';'));
        assert_eq!(marked("\"SEP=|\"\na"), Some('|'));
        assert_eq!(marked("sep\na"), None);
        assert_eq!(marked("sep=ab\na"), None);
        assert_eq!((parse("tab"), parse(";")), (Ok('\t'), Ok(';')));
        parse("||").expect_err("two characters");
    }
}
