//! The comments in which release 0.5.0 exchanges the options of a statement, and the column type that holds its report.
//!
//! A forwarded session translates here if its other end runs that release, and nothing else reads or writes these texts.
//! They are part of the peer protocol and must not change. The next release deletes this file.
//!
//! That release looks at the two ends of a text without parsing it, and searches all of it for index hints. A client's
//! own text is therefore set off from both ends where it resembles a comment of ours. No byte of it is changed.

use std::fmt::Write;

use tidegate_engine::Failure;
use tidegate_engine::activity::Protocol;
use tidegate_engine::functions::errors::Code;
use tidegate_engine::functions::report::{Counts, Report};
use tidegate_engine::functions::warnings::{KEPT_MAX, Level, Warnings};
use tidegate_engine::statement_options::{
    Extent, HINTS_MAX, Hint, LockMode, OnLocked, OnWarning, Piece, ReadLocks,
};
use tidegate_engine::{Column, Error, ResultSet, StatementOptions};
use tidegate_proto::peer::v1 as pb;

use crate::wire::{Answer, Call};

/// Each of these is a whole text.
const NEXT: &str = "/*tidegate:next*/";
const LASTING: &str = "SELECT 1 /*tidegate:lasting*/";
const UNTIMED: &str = "SELECT 1 /*tidegate:untimed*/";
const LOST_PRAGMA: &str = "PRAGMA foreign_keys = OFF /*tidegate: lost*/";
/// A replica answers its client's PRAGMA itself, so it forwards this text only in [`lost_pragma`].
const FOREIGN_KEYS_OFF: &str = "PRAGMA foreign_keys = OFF";

/// These begin a text. An extent follows the comment of a locking read.
const FIRST: &str = "/*tidegate:stream*/";
const LOCKING_READS: [(&str, (LockMode, OnLocked)); 6] = {
    use {LockMode::*, OnLocked::*};
    [
        ("/*tidegate:update*/", (Exclusive, Wait)),
        ("/*tidegate:update nowait*/", (Exclusive, Fail)),
        ("/*tidegate:update skip*/", (Exclusive, Skip)),
        ("/*tidegate:share*/", (Shared, Wait)),
        ("/*tidegate:share nowait*/", (Shared, Fail)),
        ("/*tidegate:share skip*/", (Shared, Skip)),
    ]
};
const EXTENTS: [(&str, Extent); 3] = [
    ("/*tidegate:tables*/", Extent::WholeTables),
    ("/*tidegate:outer*/", Extent::OuterQuery),
    ("/*tidegate:ids*/", Extent::NextIds),
];

/// These end a text, in this order.
const REPORTS: [(&str, OnWarning); 2] = [
    (" /*tidegate: warn*/", OnWarning::Continue),
    (" /*tidegate: strict*/", OnWarning::Fail),
];
const FOREIGN_KEYS: [(&str, bool); 2] = [
    (" /*tidegate: foreign keys on*/", true),
    (" /*tidegate: foreign keys off*/", false),
];
const LEGACY_ALTER_TABLE: &str = "\n;PRAGMA legacy_alter_table=on/*tidegate*/";
const RECURSIVE_TRIGGERS: &str = "\n;PRAGMA recursive_triggers=on/*tidegate*/";
const CASE_SENSITIVE_LIKE: &str = "\n;PRAGMA case_sensitive_like=on/*tidegate*/";

/// This begins an index hint, which can stand anywhere.
const HINT: &str = "/*tidegate: index ";
/// This comment means nothing.
const SPACER: &str = "/**/";
/// This begins a declared type that is a report.
const REPORT_MARK: char = '\0';

/// Returns the call that tells a primary of release 0.5.0 that a client has closed its stream with foreign keys off.
/// That primary recognizes some rebuilds only after it. A later release takes it for the plain PRAGMA.
pub fn lost_pragma() -> Call {
    Call::Execute {
        sql: FOREIGN_KEYS_OFF.into(),
        options: StatementOptions::default(),
        params: Default::default(),
        wants_rows: false,
        key: None,
    }
}

/// Moves the options of a call into its texts, for a primary of release 0.5.0.
pub(crate) fn write_options(call: &mut Call) -> Result<(), Failure> {
    for (sql, options) in statements_of(call) {
        *sql = commented(sql, &std::mem::take(options))?;
    }
    Ok(())
}

/// Takes the reports out of the column types in an answer of such a primary.
pub(crate) fn read_reports(answer: &mut Answer) {
    for result in results_of(answer) {
        let Some(column) = result.columns.first_mut() else {
            continue;
        };
        let Some(text) = column.decltype.take_if(|it| it.starts_with(REPORT_MARK)) else {
            continue;
        };
        result.report = parse_report(&text[1..]).map(Box::new);
        if result.columns.len() == 1 && result.columns[0].name.is_empty() {
            result.columns.clear();
        }
    }
}

/// Translates the session of a replica of release 0.5.0.
///
/// That replica forwards a client's comments like its own. A comment is therefore obeyed only where the replica could
/// have written it.
#[derive(Default)]
pub(crate) struct Translator {
    /// The last call has failed or has begun a read-only transaction. A replica streams a result only after those.
    may_stream: bool,
}

impl Translator {
    /// Moves the comments of a call into its options.
    pub(crate) fn read_options(&mut self, call: &mut Call, client: Option<&pb::SessionClient>) {
        let is_mysql = client.is_some_and(|it| it.protocol == Protocol::Mysql.as_str());
        let may_stream = std::mem::take(&mut self.may_stream) || is_mysql;
        for (sql, options) in statements_of(call) {
            let mut text = sql.as_str();
            self.may_stream = text == "BEGIN READONLY";
            if text == NEXT {
                (text, options.piece) = ("", Some(Piece::Next));
            } else if may_stream && take_prefix(&mut text, &[(FIRST, ())]).is_some() {
                options.piece = Some(Piece::First);
            }
            match is_mysql {
                true => read_of_mysql(&mut text, options),
                false => read_of_others(&mut text, options, client.is_some()),
            }
            if text.len() < sql.len() {
                *sql = text.to_owned();
            }
        }
    }

    /// Moves the reports of an answer into its column types.
    pub(crate) fn write_reports(&mut self, answer: &mut Answer) {
        self.may_stream |= matches!(answer, Answer::Failed(_));
        for result in results_of(answer) {
            let Some(report) = result.report.take() else {
                continue;
            };
            let decltype = Some(print_report(&report));
            match result.columns.first_mut() {
                Some(column) => column.decltype = decltype,
                None => result.columns.push(Column {
                    name: String::new(),
                    decltype,
                }),
            }
        }
    }
}

/// A script has no options, and release 0.5.0 cuts the comments off both ends of its statements.
fn statements_of(call: &mut Call) -> Vec<(&mut String, &mut StatementOptions)> {
    match call {
        Call::Execute { sql, options, .. } => vec![(sql, options)],
        Call::Batch(steps) => {
            Vec::from_iter(steps.iter_mut().map(|it| (&mut it.sql, &mut it.options)))
        }
        _ => Vec::new(),
    }
}

fn results_of(answer: &mut Answer) -> &mut [ResultSet] {
    match answer {
        Answer::Result(result) => std::slice::from_mut(result),
        Answer::Results(results, _) => results,
        _ => &mut [],
    }
}

fn commented(sql: &str, options: &StatementOptions) -> Result<String, Error> {
    let mut text = match options.piece {
        Some(Piece::Next) => return Ok(NEXT.into()),
        _ if options.is_lasting => return Ok(LASTING.into()),
        _ if options.is_untimed => return Ok(UNTIMED.into()),
        _ if sql == FOREIGN_KEYS_OFF => return Ok(LOST_PRAGMA.into()),
        Some(Piece::First) => FIRST.to_owned(),
        None => String::new(),
    };
    if let Some(locks) = options.locks {
        text += comment_for(&LOCKING_READS, (locks.mode, locks.on_locked));
        text += comment_for(&EXTENTS, locks.extent);
    }
    text.extend(options.plan.hints().iter().map(print_hint));
    if sql.contains(HINT) {
        // The primary reads no further hint after so many, even if they are empty.
        text += &format!("{HINT}*/").repeat(HINTS_MAX);
    }
    if sql.starts_with("/*tidegate") {
        text += SPACER;
    }
    text += sql;
    // Any other text stays as it is, because an idempotency key is bound to it.
    let last_comment = sql
        .rsplit_once("/*")
        .map_or("", |(_, rest)| rest.trim_end());
    if last_comment.starts_with("tidegate") && last_comment.ends_with("*/") {
        text += " ";
        text += SPACER;
    }
    if let Some(report) = options.report {
        text += comment_for(&REPORTS, report);
    }
    Ok(text + &settings(options)?)
}

/// Returns the end of a text. The primary looks there both for the PRAGMAs and for the setting of foreign keys.
fn settings(options: &StatementOptions) -> Result<String, Error> {
    let switches = options.plan.switches;
    let Some(on) = options.plan.foreign_keys else {
        let marks = [
            (switches.legacy_alter_table, LEGACY_ALTER_TABLE),
            (switches.recursive_triggers, RECURSIVE_TRIGGERS),
            (switches.case_sensitive_like, CASE_SENSITIVE_LIKE),
        ];
        return Ok(marks.iter().filter(|it| it.0).map(|it| it.1).collect());
    };
    // `legacy_alter_table` concerns no statement that has its own setting.
    if switches.recursive_triggers || switches.case_sensitive_like {
        return Err(Error::refused(
            "older_member",
            "foreign keys cannot be switched while PRAGMA recursive_triggers or case_sensitive_like is on, because the \
             primary runs release 0.5.0: update it, or keep one setting throughout the transaction",
        ));
    }
    Ok(comment_for(&FOREIGN_KEYS, on).into())
}

/// The MySQL listener has translated this text, and has dropped its client's comments.
fn read_of_mysql(text: &mut &str, options: &mut StatementOptions) {
    (options.is_lasting, options.is_untimed) = (*text == LASTING, *text == UNTIMED);
    options.locks = take_prefix(text, &LOCKING_READS).map(|(mode, on_locked)| ReadLocks {
        extent: take_prefix(text, &EXTENTS).unwrap_or(Extent::Everything),
        mode,
        on_locked,
    });
    options.plan.foreign_keys = take_suffix(text, &FOREIGN_KEYS);
    options.report = take_suffix(text, &REPORTS);
    let hints = text.split(HINT).skip(1);
    (options.plan).set_hints(hints.filter_map(|it| parse_hint(it.split_once("*/")?.0)));
}

/// Only a migration switches foreign keys. It is no client, and gives the comment a line of its own.
fn read_of_others(text: &mut &str, options: &mut StatementOptions, is_client: bool) {
    let switches = &mut options.plan.switches;
    for (is_on, mark) in [
        (&mut switches.case_sensitive_like, CASE_SENSITIVE_LIKE),
        (&mut switches.recursive_triggers, RECURSIVE_TRIGGERS),
        (&mut switches.legacy_alter_table, LEGACY_ALTER_TABLE),
    ] {
        *is_on = take_suffix(text, &[(mark, ())]).is_some();
    }
    let mut write = *text;
    let switch = take_suffix(&mut write, &FOREIGN_KEYS);
    options.plan.foreign_keys = switch.filter(|_| !is_client && write.ends_with('\n'));
}

fn comment_for<T: PartialEq>(all: &[(&'static str, T)], value: T) -> &'static str {
    all.iter().find(|it| it.1 == value).map_or("", |it| it.0)
}

fn take_prefix<T: Copy>(text: &mut &str, all: &[(&str, T)]) -> Option<T> {
    let (comment, value) = all.iter().find(|it| text.starts_with(it.0))?;
    *text = &text[comment.len()..];
    Some(*value)
}

fn take_suffix<T: Copy>(text: &mut &str, all: &[(&str, T)]) -> Option<T> {
    let (comment, value) = all.iter().find(|it| text.ends_with(it.0))?;
    *text = &text[..text.len() - comment.len()];
    Some(*value)
}

/// Names are written in hexadecimal, so that none can end the comment.
fn print_hint(hint: &Hint) -> String {
    let verb = if hint.excludes { "ignore" } else { "use" };
    let mut text = format!("{HINT}{verb} {}", hex::encode(&hint.alias));
    for key in &hint.keys {
        text += " ";
        text += &Vec::from_iter(key.iter().map(hex::encode)).join(",");
    }
    text + "*/"
}

fn parse_hint(text: &str) -> Option<Hint> {
    let name = |digits: &str| String::from_utf8(hex::decode(digits).ok()?).ok();
    let mut words = text.split(' ');
    Some(Hint {
        excludes: words.next()? == "ignore",
        alias: name(words.next()?)?,
        keys: (words.map(|key| key.split(',').map(name).collect())).collect::<Option<_>>()?,
    })
}

/// Returns the mark and a line of numbers. For each warning, another such line and its message follow.
fn print_report(Report { warnings, counts }: &Report) -> String {
    let mut text = format!(
        "{REPORT_MARK}{} {} {} {} {} {}\n",
        warnings.count,
        warnings.notes,
        counts.rows,
        counts.unchanged,
        counts.updated,
        counts.replaced
    );
    for (level, code, message) in &warnings.kept {
        let (is_note, number) = (u8::from(*level == Level::Note), code.number());
        write!(text, "{is_note} {number} {}\n{message}", message.len()).ok();
    }
    text
}

fn parse_report(mut text: &str) -> Option<Report> {
    let [count, notes, rows, unchanged, updated, replaced] = numbers(&mut text)?;
    let mut kept = Vec::new();
    while !text.is_empty() && kept.len() < KEPT_MAX {
        let [is_note, number, bytes] = numbers(&mut text)?;
        let (message, rest) = text.split_at_checked(bytes.try_into().ok()?)?;
        let level = match is_note {
            1 => Level::Note,
            _ => Level::Warning,
        };
        kept.push((level, Code::of(number.try_into().ok()?), message.to_owned()));
        text = rest;
    }
    Some(Report {
        warnings: Warnings { count, notes, kept },
        counts: Counts {
            rows,
            unchanged,
            updated,
            replaced,
        },
    })
}

fn numbers<const N: usize>(text: &mut &str) -> Option<[u64; N]> {
    let (line, rest) = text.split_once('\n')?;
    *text = rest;
    let all = line.split(' ').take(N).map_while(|it| it.parse().ok());
    Vec::from_iter(all).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_engine::ErrorCode;

    /// Returns the options that a primary takes from the text of a client with this protocol.
    fn options_in(sql: &str, protocol: Option<Protocol>) -> StatementOptions {
        let mut call = Call::Execute {
            sql: sql.into(),
            options: StatementOptions::default(),
            params: Default::default(),
            wants_rows: true,
            key: None,
        };
        let client = protocol.map(|it| pb::SessionClient {
            protocol: it.as_str().into(),
            ..Default::default()
        });
        Translator::default().read_options(&mut call, client.as_ref());
        statements_of(&mut call)[0].1.clone()
    }

    #[test]
    fn options_are_written_and_read_in_the_released_words() {
        let plain = StatementOptions::default;
        let mut all = StatementOptions::locking(Extent::NextIds, LockMode::Shared, OnLocked::Skip);
        (all.report, all.plan.foreign_keys) = (Some(OnWarning::Fail), Some(false));
        all.plan.set_hints([Hint {
            alias: "*/".into(),
            excludes: true,
            keys: vec![vec!["a".into(), "b".into()], vec!["'".into()]],
        }]);
        let (mut lasting, mut untimed) = (plain(), plain());
        (lasting.is_lasting, untimed.is_untimed) = (true, true);
        for (options, text) in [
            (plain(), "SELECT 1"),
            (lasting, "SELECT 1 /*tidegate:lasting*/"),
            (untimed, "SELECT 1 /*tidegate:untimed*/"),
            (
                all,
                "/*tidegate:share skip*//*tidegate:ids*//*tidegate: index ignore 2a2f 61,62 27*/SELECT 1 \
                 /*tidegate: strict*/ /*tidegate: foreign keys off*/",
            ),
        ] {
            assert_eq!(commented("SELECT 1", &options).unwrap(), text);
            assert_eq!(options_in(text, Some(Protocol::Mysql)), options);
        }
    }

    #[test]
    fn a_text_that_ends_in_an_ordinary_comment_is_forwarded_unchanged() {
        let sql = "INSERT INTO t VALUES (1) /*traceparent='00-1'*/";
        assert_eq!(commented(sql, &StatementOptions::default()).unwrap(), sql);
    }

    #[test]
    fn only_a_migration_and_the_mysql_listener_switch_foreign_keys() {
        let text = "DELETE FROM t\n /*tidegate: foreign keys off*/";
        let protocols = [None, Some(Protocol::Mysql), Some(Protocol::Hrana)];
        let read = protocols.map(|it| options_in(text, it).plan.foreign_keys);
        assert_eq!(read, [Some(false), Some(false), None]);
    }

    #[test]
    fn options_that_the_primary_would_overlook_are_refused() {
        let mut options = StatementOptions::default().with_foreign_keys(Some(true));
        options.plan.switches.recursive_triggers = true;
        let error = commented("DELETE FROM t", &options).unwrap_err();
        assert_eq!(error.code(), ErrorCode::Refused);
    }
}
