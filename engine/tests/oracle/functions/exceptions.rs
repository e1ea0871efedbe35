//! Differences whose cause is known. They are counted by cause, and fail no run. `docs/sql.md` lists them.

use super::chains::{Given, Outcome, ask};
use super::pair::{Trial, sqlite};
use super::signatures::is_among;

const DATES: &str = "date time datetime julianday unixepoch strftime timediff";

/// Why two outcomes differ, if that is known.
pub fn cause(trial: &Trial, ours: &Outcome, theirs: &Outcome) -> Option<&'static str> {
    let case = Case {
        trial,
        ours,
        theirs,
    };
    case.refused()
        .or_else(|| case.accepted())
        .or_else(|| case.open())
        .or_else(|| {
            case.joins_blobs()
                .then_some("stored schemas: two blobs are joined to a blob")
        })
}

struct Case<'c> {
    trial: &'c Trial,
    ours: &'c Outcome,
    theirs: &'c Outcome,
}

impl Case<'_> {
    /// Only the node fails.
    #[rustfmt::skip]
    fn refused(&self) -> Option<&'static str> {
        let says = |words| self.ours.as_ref().is_err_and(|error| error.contains(words));
        let is_impure = says("non-deterministic") || says("invalid expression in CREATE INDEX");
        let is_rare_word = |text: &str| ["inf", "INF", "qnan", "SNaN"].iter().any(|word| text.contains(word));
        let is_rare_json = |text: &str| ["\\v", "0x8000", "0xffff", "\\\n", "\\ud", "\\u0000"].iter().any(|it| text.contains(it));
        let is_rare = || self.has_arrow() && self.has_text(is_rare_json) || self.counts_a_day_twice()
            || self.is(DATES) && self.has_text(|it| it.find(':') == Some(2) && it.contains('+')) && self.has_text(|it| it.contains("month"));
        first([
            (says("the schema cannot compute") && is_rare(), "refused: a rare value in an index"),
            (says("refused: aggregate_window"), "refused: by the gate"),
            (is_impure && self.has_text(|text| text == "utc" || text == "localtime"), "refused: a time zone in the schema"),
            (says("invalid Unicode escape") && self.has_text(|it| it.contains("\\U0011") || it.contains("\\ud8")), "refused: unistr of what is no character"),
            (says("integer overflow") && self.is("sum") && self.trial.args.iter().any(is_huge) && self.has_text(|_| true), "refused: a sum that overflows before a text"),
            (says("printf() formats"), "refused: more than 1000 decimals"),
            (says("refused: window_subquery"), "refused: a subquery in the argument of a window function"),
            (says("malformed") && self.has_arrow() && self.has_text(is_rare_word), "refused: inf or qnan before an arrow"),
            (says("malformed") && self.trial.args.iter().any(is_damaged_jsonb), "refused: damaged JSONB, for which SQLite promises no answer"),
            (says("bad JSON path") && self.has_arrow(), "refused: a bad path that SQLite does not read to its end"),
        ])
    }

    /// Only SQLite fails.
    #[rustfmt::skip]
    fn accepted(&self) -> Option<&'static str> {
        let says = |words| self.theirs.as_ref().is_err_and(|error| error.contains(words));
        first([
            (says("is not numeric"), "accepted: a percentile of numbers in texts"),
            (says("ESCAPE expression") && self.trial.args.contains(&Given::Null), "accepted: a bad ESCAPE beside NULL"),
            (says("bad JSON path") && self.has_arrow(), "accepted: an empty label, or one with quotes, behind an arrow"),
            (says("non-deterministic use"), "accepted: a time zone in the schema"),
        ])
    }

    /// SQLite's manual leaves the result open, or contradicts it.
    #[rustfmt::skip]
    fn open(&self) -> Option<&'static str> {
        let reads_to_nul = self.is("trim ltrim rtrim unhex unistr json_group_object jsonb_group_object")
            || [self.ours, self.theirs].iter().any(|it| it.as_ref().is_err_and(|error| error.contains("ESCAPE")));
        let is_window = self.trial.script().contains(" OVER ");
        let is_null = self.ours == &Ok(vec![vec![Given::Null]]);
        let has = |word: &str| self.has_text(|text| text.eq_ignore_ascii_case(word));
        let is_numeric_cast = ["NUMERIC)", "DATE)"].iter().any(|end| self.trial.name.ends_with(end)) && self.trial.args.iter().any(is_huge);
        // A CHECK does not show its number.
        let hides_digits = self.trial.script().contains("CHECK") && self.has_text(|text| text.trim().parse::<i64>().is_err() && text.trim().parse::<i128>().is_ok());
        let has_zone = has("utc") || has("localtime");
        first([
            (reads_to_nul && self.has_text(|text| text.contains('\0')), "open: NUL in a text"),
            (self.has_invalid_text() && !self.joins_blobs(), "open: text that is not UTF-8"),
            (self.trial.script().contains("json") && self.trial.args.iter().any(is_damaged_jsonb), "open: damaged JSONB"),
            // sqlite.org/datatype3.html promises 15 digits for this conversion.
            (is_numeric_cast && (hides_digits || self.are_close(6e-15)), "open: the 16th digit of an integer beyond 64 bits as NUMERIC"),
            (self.trial.name.starts_with("jsonb_group") && self.agree_as("json(?)"), "open: the bytes of equal JSONB"),
            (self.is("avg sum total") && self.trial.args.iter().any(is_huge) && self.agree(are_near), "open: rounding in a sum of huge and small terms"),
            (self.is("acosh asinh atanh") && self.are_close(1e-15), "open: the last bit, which is the C library's"),
            (self.is(DATES) && (is_null && has_zone || self.leaves_the_calendar()), "open: a date outside the years 0 to 9999"),
            (self.is(DATES) && self.has_stray_floor(), "open: floor that follows no shift"),
            (self.is(DATES) && has("utc") && (has("subsec") || has("subsecond")), "SQLite's fault: utc cancels subsec"),
            (self.is("strftime") && self.miscounts_days(), "SQLite's fault: at 24:00, the day of the year is not that of its date"),
            (self.is(DATES) && self.agrees_with_a_day(), "SQLite's fault: a time alone is shifted otherwise than on 2000-01-01"),
            (self.counts_a_day_twice() && ask(&sqlite(), "SELECT timediff(?, julianday(?))", &self.trial.args) == *self.ours, "SQLite's fault: timediff from 24:00"),
            ((self.trial.script().contains("json") || self.has_arrow()) && self.agree(|a, b| a == b || is_misrounded(a, b)),
                "open: the last bit of a JSON number, which SQLite does not round to the nearest real"),
            (self.trial.script().contains("json") && self.has_misprinted_real(), "SQLite's fault: the 15th digit of a real in JSON is rounded the wrong way"),
            (self.is_index_wrapped() && is_null, "SQLite's fault: an array index is cut to 32 bits"),
            (self.is("round") && self.is_rounded_exactly(), "SQLite's fault: a real just below a tie is rounded up"),
            (self.is("log") && is_null && self.has_text(|_| true), "SQLite's fault: the logarithm of what is no number"),
            (self.is("group_concat string_agg") && is_window && has(""), "SQLite's fault: an empty text in a window"),
            (self.trial.name.ends_with("group_object") && self.trial.args.contains(&Given::Null) && (is_window || !self.is_theirs_valid()),
                "open: a NULL label, for which SQLite too loses members or gives malformed JSON"),
        ])
    }

    /// sqlite.org/invalidutf.html promises nothing for such text. A function that takes a blob as bytes makes none.
    fn has_invalid_text(&self) -> bool {
        let name = &self.trial.name;
        let takes_bytes = self.is("coalesce count first_value hex if ifnull iif lag last_value lead length max min nth_value nullif octet_length quote substr substring typeof")
            || name.ends_with("BLOB)") || name.starts_with("json") || self.has_arrow();
        let is_binary =
            |arg: &Given| matches!(arg, Given::Blob(bytes) if str::from_utf8(bytes).is_err());
        let is_lossy =
            |value: &Given| matches!(value, Given::Text(text) if text.contains('\u{fffd}'));
        let is_lossy_jsonb = |value: &Given| matches!(value, Given::Blob(bytes) if bytes.windows(3).any(|it| it == "\u{fffd}".as_bytes()));
        let is_in_document = name == "json_pretty" && self.trial.args.get(1).is_some_and(is_binary)
            || self.trial.script().contains("jsonb")
                && self.ours.iter().flatten().flatten().any(is_lossy_jsonb);
        // A CHECK does not show its text.
        let hides_surrogate =
            self.trial.script().contains("CHECK") && self.has_text(|text| text.contains("\\ud8"));
        !takes_bytes && self.trial.args.iter().any(is_binary)
            || hides_surrogate
            || is_in_document
            || self.theirs.iter().flatten().flatten().any(is_lossy)
    }

    fn is(&self, names: &str) -> bool {
        is_among(names, &self.trial.name)
    }

    fn joins_blobs(&self) -> bool {
        self.trial.name == "{} || {}"
            && matches!(self.trial.args[..], [Given::Blob(_), Given::Blob(_)])
    }

    fn has_arrow(&self) -> bool {
        self.trial.script().contains(" ->")
    }

    fn has_text(&self, test: impl Fn(&str) -> bool) -> bool {
        self.trial
            .args
            .iter()
            .filter_map(text_of)
            .any(|text| test(&text))
    }

    /// True when the format counts days or weeks, and SQLite's `%j` contradicts its own `%F`.
    fn miscounts_days(&self) -> bool {
        let sql = "SELECT 1 WHERE CAST(?1 AS TEXT) GLOB '*%[jUVW]*' AND strftime('%j', ?2) <> strftime('%j', strftime('%F', ?2))";
        self.trial.args.len() == 2
            && ask(&sqlite(), sql, &self.trial.args).is_ok_and(|rows| !rows.is_empty())
    }

    /// True when our answer is the nearest to all digits of a real that is no tie. SQLite 3.55 gives it too.
    fn is_rounded_exactly(&self) -> bool {
        let [Given::Real(real), Given::Integer(places @ 1..=15)] = self.trial.args[..] else {
            return false;
        };
        let (digits, places) = (format!("{real:.1100}"), places as usize);
        let fraction = digits.trim_end_matches('0').split('.').nth(1);
        let nearest = format!("{real:.places$}").parse().map(Given::Real);
        fraction.is_some_and(|it| it.len() > places + 1)
            && nearest.is_ok_and(|it| *self.ours == Ok(vec![vec![it]]))
    }

    /// True when SQLite gives our answer once the day is written out that its manual assumes for a time alone.
    fn agrees_with_a_day(&self) -> bool {
        let (mut args, at) = (self.trial.args.clone(), usize::from(self.is("strftime")));
        let Some(time) = args
            .get(at)
            .and_then(text_of)
            .filter(|it| it.find(':') == Some(2))
        else {
            return false;
        };
        args[at] = Given::Text(format!("2000-01-01 {time}"));
        let sql = format!(
            "SELECT {}(?{})",
            self.trial.name,
            ", ?".repeat(args.len() - 1)
        );
        ask(&sqlite(), &sql, &args) == *self.ours
    }

    /// True when SQLite's `timediff` from 24:00 is not that from the same moment as a number.
    fn counts_a_day_twice(&self) -> bool {
        let sql = "SELECT 1 WHERE instr(CAST(?2 AS TEXT), '24:00') AND timediff(?1, ?2) <> timediff(?1, julianday(?2))";
        self.is("timediff")
            && ask(&sqlite(), sql, &self.trial.args).is_ok_and(|rows| !rows.is_empty())
    }

    /// True when SQLite gives the answer for the low bits of an index that no array has.
    fn is_index_wrapped(&self) -> bool {
        let sql = format!("SELECT {}", self.trial.name.replace("{}", "?"));
        matches!(&self.trial.args[..], [document, Given::Integer(index)] if self.has_arrow() && index.unsigned_abs() >> 32 > 0
            && ask(&sqlite(), &sql, &[document.clone(), Given::Integer(index % (1 << 32))]) == *self.theirs)
    }

    /// True when the answers agree once SQLite's digits of an argument are replaced with the exact ones.
    fn has_misprinted_real(&self) -> bool {
        let reals = self
            .trial
            .args
            .iter()
            .filter(|it| matches!(it, Given::Real(_)));
        let printed = |real: &Given| {
            let sql = format!(
                "SELECT column1, printf('%.14e', column1) FROM (VALUES (?), ({}))",
                real.literal()
            );
            ask(&sqlite(), &sql, std::slice::from_ref(real)).unwrap_or_default()
        };
        let digits = |text: &str| text.split('e').next().unwrap_or(text).to_owned();
        reals.flat_map(printed).any(|row| {
            let [Given::Real(real), Given::Text(text)] = &row[..] else {
                return false;
            };
            let (wrong, exact) = (digits(text), digits(&format!("{real:.14e}")));
            let mended = |value: &Given| {
                text_of(value)
                    .filter(|it| it.contains(&wrong))
                    .map(|it| it.replace(&wrong, &exact))
            };
            wrong != exact
                && self.agree(|a, b| a == b || mended(b).is_some_and(|it| Some(it) == text_of(a)))
        })
    }

    fn has_stray_floor(&self) -> bool {
        let texts: Vec<_> = self.trial.args.iter().filter_map(text_of).collect();
        texts
            .windows(2)
            .any(|two| two[1] == "floor" && two[0].starts_with(char::is_alphabetic))
    }

    /// True when the date, after any of the modifiers, lies before the year 0 or at an end of the range.
    fn leaves_the_calendar(&self) -> bool {
        let args = &self.trial.args[usize::from(self.is("strftime"))..];
        let is_outside = |args: &[Given]| {
            let sql = format!(
                "SELECT 1 WHERE coalesce(date(?{}) LIKE '-%', date(?1) = '9999-12-31')",
                ", ?".repeat(args.len() - 1)
            );
            ask(&sqlite(), &sql, args).is_ok_and(|rows| !rows.is_empty())
        };
        self.has_text(|text| text.starts_with("-4713") || text.starts_with("9999-12-31"))
            || (1..=args.len()).any(|count| is_outside(&args[..count]))
    }

    fn is_theirs_valid(&self) -> bool {
        let is_valid = |row: &Vec<Given>| ask(&sqlite(), "SELECT json(?)", row).is_ok();
        self.theirs
            .as_ref()
            .is_ok_and(|rows| rows.iter().all(is_valid))
    }

    fn agree_as(&self, expression: &str) -> bool {
        let (sqlite, sql) = (sqlite(), format!("SELECT {expression}"));
        let of = |value: &Given| ask(&sqlite, &sql, std::slice::from_ref(value));
        self.agree(|ours, theirs| of(ours) == of(theirs))
    }

    fn are_close(&self, share: f64) -> bool {
        self.agree(|ours, theirs| matches!((ours, theirs), (Given::Real(a), Given::Real(b)) if (a - b).abs() <= b.abs() * share))
    }

    fn agree(&self, test: impl Fn(&Given, &Given) -> bool) -> bool {
        let (Ok(ours), Ok(theirs)) = (self.ours, self.theirs) else {
            return false;
        };
        let mut values = ours.iter().flatten().zip(theirs.iter().flatten());
        ours.len() == theirs.len() && values.all(|(ours, theirs)| test(ours, theirs))
    }
}

fn first<const N: usize>(causes: [(bool, &'static str); N]) -> Option<&'static str> {
    causes
        .into_iter()
        .find_map(|(applies, cause)| applies.then_some(cause))
}

fn is_huge(value: &Given) -> bool {
    let text = text_of(value).unwrap_or_else(|| super::places::literal(value));
    text.parse::<f64>().is_ok_and(|number| number.abs() > 1e15)
}

fn are_near(ours: &Given, theirs: &Given) -> bool {
    ours == theirs
        || matches!((ours, theirs), (Given::Real(a), Given::Real(b)) if (a - b).abs() <= 1e-9 * b.abs().max(1.0))
}

/// True when SQLite reads the digits of our real as its neighbor. sqlite.org/datatype3.html promises only 15 of them.
fn is_misrounded(ours: &Given, theirs: &Given) -> bool {
    let read = |real: &f64| {
        ask(
            &sqlite(),
            "SELECT CAST(? AS REAL)",
            &[Given::Text(format!("{real:e}"))],
        )
    };
    matches!((ours, theirs), (Given::Real(a), Given::Real(b))
        if a.to_bits().abs_diff(b.to_bits()) == 1 && read(a) == Ok(vec![vec![theirs.clone()]]))
}

fn text_of(value: &Given) -> Option<String> {
    match value {
        Given::Text(text) | Given::Json(text) => Some(text.clone()),
        Given::Blob(bytes) => Some(String::from_utf8_lossy(bytes).into_owned()),
        _ => None,
    }
}

fn is_damaged_jsonb(arg: &Given) -> bool {
    let sql = "SELECT 1 WHERE json_valid(?1, 4) AND NOT json_valid(?1, 8)";
    ask(&sqlite(), sql, std::slice::from_ref(arg)).is_ok_and(|rows| !rows.is_empty())
}
