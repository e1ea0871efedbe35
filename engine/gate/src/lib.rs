//! The statement gate: classifies each statement, and refuses or rewrites it where needed.
//!
//! Replication is right for the statements it was measured with, and a client can send any
//! text. Between the two stands this gate. Every statement passes it before a connection
//! sees it, and what the gate does not know it refuses. It asks seven things, in this order:
//!
//! 1. **Can it be parsed safely?** The tokens are counted before the parser runs, because
//!    parser and engine recurse and a stack overflow cannot be caught (`scan`).
//! 2. **What is it?** A read, a write, a change of the schema, a transaction statement, a
//!    PRAGMA with a rule of its own (`classify`, `pragmas`).
//! 3. **Does it name what is not the client's?** Internal tables, other schemas, the
//!    server's settings (`objects`).
//! 4. **Does it call only what is known to be harmless?** A SELECT can write through a
//!    function (`functions`, `check`).
//! 5. **Would it be captured whole?** Some statements evict rows that the engine's log never
//!    hears of; whether one does can depend on triggers far away (`evictions`, `steps`,
//!    `schema_facts`).
//! 6. **What does it weigh?** Views, WITH tables and some operands are written out by the engine,
//!    and a short text can grow beyond measure (`weights`, `copies`).
//! 7. **Would the engine answer it as SQLite does?** There are kinds of statements for which it
//!    does not; they are rewritten into equivalent ones (`workarounds`).
//!
//! Some statements are rewritten for other reasons: catalogue queries must not
//! show internal objects, session functions become the session's values (`rewrite`). Kinds of tables and
//! triggers that the engine lacks are stored as kinds that it has (`generated`, `without_rowid`, `instead_of`).
//!
//! Each refusal has a stable code, a reason and an alternative; `docs/sql.md` is made from the
//! table of them (`refusals`).
//!
//! The parser is the engine's own, of the same version, so the gate reads a statement
//! exactly as the engine will.
//!
//! This crate is internal and can change in any release. Programs use `tidegate_engine::statement_gate`.

mod action_triggers;
pub mod alike;
mod altered_columns;
pub mod arrow_paths;
mod buffers;
mod calls;
mod chains;
mod check;
mod classify;
mod conflict_clauses;
mod constraints;
mod copies;
mod ddl;
mod definitions;
mod evictions;
mod facts_of;
mod foreign_keys;
mod functions;
mod generated;
mod index_facts;
mod index_shapes;
mod inspected;
mod instead_of;
mod joined_upserts;
mod last_row_id;
mod legacy_renames;
mod light;
mod limits;
pub mod loaded;
mod maintenance;
mod mending;
mod mentions;
mod mysql_columns;
mod mysql_duties;
mod mysql_temporary;
mod new_forms;
mod not_null_keys;
mod null_conflicts;
mod object_traits;
mod objects;
mod outline;
mod parameters;
mod parsing;
mod place;
mod pragmas;
mod quoted_words;
mod quoting;
mod reach;
mod readings;
mod reentered_triggers;
mod reference;
mod refusals;
mod replace_cycles;
mod replaced_nulls;
mod rewrite;
mod row_id_targets;
mod samples;
mod scan;
mod schema_changes;
mod schema_facts;
mod schema_source;
pub mod search;
mod sequence_writes;
mod settings;
pub mod steady;
mod steps;
mod syntax;
pub mod temporary;
mod texts;
mod tokens;
mod traced;
mod trigger_body;
mod type_names;
mod types;
mod unsupported;
mod upsert_names;
mod vectors;
mod view_facts;
mod walk;
mod weights;
mod without_rowid;
mod workarounds;

use std::borrow::Cow;

use tidegate_sql::statement_options::Switches;
use tidegate_sql::{builtins, defaults, error, names, shape, stored_text};
use turso_parser::ast::{Cmd, Stmt};

pub use evictions::Watched;
pub use foreign_keys::Reference;
pub use generated::generated_column;
pub use inspected::{BeginKind, DdlInfo, HeaderField, Inspected, Kind, SessionValues, WriteInfo};
pub use instead_of::{is_lowered as uses_view_tables, view_of_table};
pub use last_row_id::RUNNING_ROW_ID;
pub use limits::Limits;
pub use mending::Mending;
pub use mentions::{Named, calls_window_function, has_copy_of_view, names_read};
pub use new_forms::unsupported_by;
pub use outline::{Count, Outline, Verb};
pub use parameters::Parameters;
pub use pragmas::is_on;
pub use quoted_words::{QuotedWords, strict_definitions};
pub use quoting::Quoting;
pub use reach::{can_reach, has_actions_under_ignore, may_fire_triggers, replaced_by_triggers};
pub use reference::reference;
pub use refusals::ALTER_COLUMN;
pub use refusals::TEMP;
pub use refusals::{Refusal, all as refusals};
pub use replace_cycles::ReplaceCycle;
pub use scan::without_byte_order_mark;
pub use schema_facts::{ForeignKey, Objection, SchemaFacts, TableFacts};
pub use schema_source::{SchemaSource, StoredSchema};
pub use settings::Settings;
pub use steps::always_assigns;
pub use traced::Tracing;
pub use weights::TableReads;
pub use without_rowid::is_without_rowid;
pub use workarounds::GateWorkaround;
pub use workarounds::exact_indexes::ExactIndex;
pub use workarounds::local_times::query_in_zone;
pub use workarounds::planner::{Plan, ValueOf};
pub use workarounds::row_by_row::KeyedWrite;
pub use workarounds::upsert_subqueries::inner_queries;

use crate::error::{Error, Result};
use crate::parsing::{parse, parse_after, parse_command};
use crate::workarounds::{exact_like, validity};

/// Judges exactly one statement. A trailing semicolon and comments are allowed.
pub fn inspect(sql: &str, facts: &SchemaFacts, limits: &Limits) -> Result<Inspected> {
    inspect_with_outline(sql, Switches::OFF, facts, limits).map(|(inspected, _)| inspected)
}

/// The same for a statement that is to run.
pub fn inspect_with_outline(
    sql: &str,
    switches: Switches,
    facts: &SchemaFacts,
    limits: &Limits,
) -> Result<(Inspected, Outline)> {
    check_length(sql, limits.sql_bytes_max, "sql.sql_bytes_max")?;
    let mut pieces = scan::pieces(sql, limits)?.into_iter();
    let Some(piece) = pieces.next() else {
        return Ok((
            classify::plain(Kind::Empty, String::new()),
            Outline::default(),
        ));
    };
    if pieces.next().is_some() {
        return Err(Error::sql("the text holds more than one statement"));
    }
    let (inspected, mut command) = match switches.case_sensitive_like {
        true => inspect_with_exact_like(&piece, facts, limits)?,
        false => inspect_piece(&piece, facts, limits)?,
    };
    let outline = command.as_ref().map(|c| Outline::of(c, &inspected, facts));
    let mut outline = outline.unwrap_or_default();
    outline.has_choices = (command.as_mut().map(rewrite::statement_of))
        .is_some_and(|it| limits.query_rewrites && workarounds::planner::has_choices(it));
    if command
        .as_mut()
        .map(rewrite::statement_of)
        .is_some_and(|it| validity::is_due(it, facts))
    {
        let (mut written, _) = parse_piece(&piece)?;
        outline.mistake = validity::mistake_in(rewrite::statement_of(&mut written), facts)?;
    }
    if let Some(statement) = command.as_mut().map(rewrite::statement_of)
        && let Some(mistake) = mysql_temporary::mistake_in(statement, piece.text)
            .or_else(|| mysql_temporary::unfiltered_read(statement, &outline.named, facts))
    {
        outline.mistake.get_or_insert(mistake);
    }
    if matches!(inspected.kind, Kind::Ddl(_)) && sql.contains('"') {
        let (mut declared, _) = parse_piece(&piece)?;
        let declared = rewrite::statement_of(&mut declared);
        outline.named.defined_string = texts::first(declared, piece.text, facts)?;
    }
    if inspected.uses_session_values && outline.inserts() && !facts.searches.is_empty() {
        outline.is_for_one_row =
            last_row_id::is_stale(rewrite::statement_of(&mut parse_piece(&piece)?.0), facts)?;
    }
    if let (Some(tracing), Some(Cmd::Stmt(statement))) = (&outline.tracing, &command) {
        last_row_id::check(statement, tracing)?;
    }
    if let (true, Some(Cmd::Stmt(statement))) = (switches.legacy_alter_table, &command) {
        outline.is_legacy_rename = legacy_renames::check(statement, facts)?;
    }
    if let (true, Some(Cmd::Stmt(statement))) = (switches.recursive_triggers, command)
        && let Some(write) = schema_facts::Command::of(&statement)
    {
        evictions::check_recursive(&write, facts)?;
    }
    Ok((inspected, outline))
}

/// Judges a script statement by statement, without running it. `facts` follow what the
/// script would do to the schema. `each` receives line, text and judgement.
pub fn inspect_script(
    sql: &str,
    facts: &mut SchemaFacts,
    limits: &Limits,
    mut each: impl FnMut(usize, &str, Result<Inspected>),
) -> Result<()> {
    check_length(sql, limits.script_bytes_max, "sql.script_bytes_max")?;
    for piece in scan::pieces(sql, limits)? {
        let judged = inspect_piece(&piece, facts, limits);
        if let Ok((_, Some(Cmd::Stmt(statement)))) = &judged {
            facts.apply(statement);
        }
        let inspected = judged.map(|(inspected, _)| inspected);
        each(piece.line, piece.text, inspected);
    }
    Ok(())
}

/// Splits a script into its statements; trigger bodies stay whole.
pub fn split(sql: &str, limits: &Limits) -> Result<Vec<String>> {
    check_length(sql, limits.script_bytes_max, "sql.script_bytes_max")?;
    let pieces = scan::pieces(sql, limits)?;
    Ok(pieces.into_iter().map(|p| p.text.to_owned()).collect())
}

/// The statement of a text that holds one, if parser and engine bear it.
pub fn parse_checked(sql: &str, limits: &Limits) -> Option<Stmt> {
    check_length(sql, limits.sql_bytes_max, "sql.sql_bytes_max").ok()?;
    let pieces = scan::pieces(sql, limits).ok()?;
    let [piece] = pieces.as_slice() else {
        return None;
    };
    piece.check(limits).ok()?;
    parse(piece.text).ok()
}

/// True for a read that the engine can be stopped in at any moment.
pub fn is_light(inspected: &Inspected, facts: &SchemaFacts) -> bool {
    inspected.kind == Kind::Read
        && parse(&inspected.sql).is_ok_and(|mut statement| light::is_light(&mut statement, facts))
}

/// The text in which a stored trigger would be stored today, if it is another one.
pub fn mended_trigger(sql: &str, facts: &SchemaFacts) -> Result<Option<String>> {
    let mut statement = parse(sql)?;
    let changed =
        !instead_of::is_lowered(&statement) && workarounds::fix_stored(&mut statement, facts)?;
    Ok(changed.then(|| statement.to_string()))
}

/// True when a trigger would be stored in another text today. That of one which is on a view, or writes to one, can only
/// be made from the `declared` text.
pub fn is_outdated_trigger(stored: &str, declared: &str, facts: &SchemaFacts) -> Result<bool> {
    let old = parse(stored)?;
    if !instead_of::is_lowered(&old) {
        return Ok(mended_trigger(stored, facts)?.is_some());
    }
    let mut new = parse(declared)?;
    row_id_targets::lower(&mut new, facts)?;
    workarounds::fix_spellings(&mut new)?;
    search::rewrite(&mut new, facts)?;
    if !workarounds::fix_stored(&mut new, facts)? {
        return Ok(false);
    }
    instead_of::lower_trigger(&mut new, facts)?;
    let body = |trigger: Stmt| match trigger {
        Stmt::CreateTrigger {
            when_clause,
            commands,
            ..
        } => {
            let when = when_clause.iter().map(ToString::to_string);
            when.chain(commands.iter().map(ToString::to_string))
                .collect()
        }
        _ => Vec::new(),
    };
    Ok(body(parse(&rewrite::print(&mut Cmd::Stmt(new))?)?) != body(old))
}

/// Puts the session's values in the place of the functions that ask for them.
pub fn bind_session_values(sql: &str, values: &SessionValues) -> Result<String> {
    bind_session(sql, values, &Settings::default())
}

/// The same, and the answers of the PRAGMAs that depend on the session.
pub fn bind_session(sql: &str, values: &SessionValues, settings: &Settings) -> Result<String> {
    rewrite::bind_session(sql, values, settings)
}

fn inspect_piece(
    piece: &scan::Piece<'_>,
    facts: &SchemaFacts,
    limits: &Limits,
) -> Result<(Inspected, Option<Cmd>)> {
    piece.check(limits)?;
    if is_begin_read_only(&piece.lead) {
        let kind = Kind::Begin(BeginKind::ReadOnly);
        return Ok((classify::plain(kind, "BEGIN".into()), None));
    }
    let (mut command, text) = parse_piece(piece)?;
    copies::check(rewrite::statement_of(&mut command), facts)?;
    let inspected = classify::classify(&mut command, &text, facts, limits.query_rewrites)?;
    Ok((inspected, Some(command)))
}

fn inspect_with_exact_like(
    piece: &scan::Piece<'_>,
    facts: &SchemaFacts,
    limits: &Limits,
) -> Result<(Inspected, Option<Cmd>)> {
    let mut usual = inspect_piece(piece, facts, limits)?;
    let Some(lowered) = &mut usual.1 else {
        return Ok(usual);
    };
    exact_like::check(rewrite::statement_of(lowered), facts)?;
    let (mut command, _) = parse_piece(piece)?;
    if !exact_like::lower(rewrite::statement_of(&mut command), facts)? {
        return Ok(usual);
    }
    let text = rewrite::print(&mut command)?;
    let inspected = classify::classify(&mut command, &text, facts, limits.query_rewrites)?;
    Ok((inspected, Some(command)))
}

/// The tree, and a text of it that the engine can read.
fn parse_piece<'a>(piece: &scan::Piece<'a>) -> Result<(Cmd, Cow<'a, str>)> {
    let parsed = parse_after(piece.before, piece.text);
    let (mut command, mut text) = match parsed {
        Ok(command) => (command, Cow::Borrowed(piece.text)),
        Err(error) if syntax::is_too_deep(&error) => {
            let halved = chains::halved(piece.text)
                .and_then(|text| Some((parse_command(&text).ok()?, text)));
            let (command, text) = halved.ok_or_else(|| syntax::explain_depth(error))?;
            (command, Cow::Owned(text))
        }
        Err(error) => {
            let text = altered_columns::shortened(piece.text)
                .or_else(|| not_null_keys::separated(piece.text))
                .ok_or(error)?;
            (parse_command(&text)?, Cow::Owned(text))
        }
    };
    if piece.parameters.any_named() {
        parameters::drop_names(rewrite::statement_of(&mut command))?;
    }
    if piece.has_foreign_parameter {
        text = Cow::Owned(rewrite::print(&mut command.clone())?);
    }
    Ok((command, text))
}

/// `BEGIN READONLY` and `BEGIN TRANSACTION READONLY`, which libSQL clients send. The engine
/// takes the second for a transaction named READONLY, and lets it write.
fn is_begin_read_only(lead: &[String]) -> bool {
    let lead: Vec<&str> = lead.iter().map(String::as_str).collect();
    matches!(
        lead.as_slice(),
        ["BEGIN", "READONLY"]
            | ["BEGIN", "TRANSACTION", "READONLY"]
            | ["BEGIN", "READONLY", "TRANSACTION"]
            | ["BEGIN", "DEFERRED", "TRANSACTION", "READONLY"]
    )
}

fn check_length(sql: &str, max: usize, key: &str) -> Result<()> {
    if sql.len() > max {
        return Err(crate::error::Error::TooLarge(format!(
            "the SQL text has {} bytes and {max} are allowed; pass large values as parameters, or raise {key}",
            sql.len()
        )));
    }
    Ok(())
}
