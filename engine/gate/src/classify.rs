//! From a parsed statement to its kind.

use turso_parser::ast::*;

use super::check::Inspector;
use super::place::Place;
use super::refusals;
use super::schema_facts::{Action, Command, SchemaFacts};
use super::{BeginKind, DdlInfo, Inspected, Kind, WriteInfo};
use super::{
    arrow_paths, check, conflict_clauses, ddl, evictions, generated, instead_of, joined_upserts,
    last_row_id, maintenance, mysql_columns, null_conflicts, objects, pragmas, reach, rewrite,
    row_id_targets, search, sequence_writes, settings, steps, texts, traced, type_names,
    unsupported, vectors, walk, without_rowid, workarounds,
};
use crate::error::{Error, Result};
use crate::names;
use crate::stored_text::carried;

/// Classifies a statement; `text` is how it was written. `may_rewrite` allows the rewrites for speed.
pub(super) fn classify(
    command: &mut Cmd,
    text: &str,
    facts: &SchemaFacts,
    may_rewrite: bool,
) -> Result<Inspected> {
    let explained = !matches!(command, Cmd::Stmt(_));
    let statement = rewrite::statement_of(command);
    if explained {
        check_explained(statement)?;
    }
    match statement {
        Stmt::Select(_) => select(command, text, facts, may_rewrite),
        Stmt::Insert { .. } | Stmt::Update(_) | Stmt::Delete { .. } => {
            let inspected = write(command, text, facts, may_rewrite)?;
            Ok(if explained {
                explain_write(inspected)
            } else {
                inspected
            })
        }
        Stmt::Begin { typ, .. } => Ok(begin(*typ)),
        Stmt::Commit { .. } => Ok(plain(Kind::Commit, "COMMIT".into())),
        Stmt::Rollback { savepoint_name, .. } => rollback(savepoint_name.as_ref()),
        Stmt::Savepoint { name } => named(name, "SAVEPOINT", Kind::Savepoint),
        Stmt::Release { name } => named(name, "RELEASE", Kind::Release),
        Stmt::Reindex { name } => reindex(name.as_ref(), text, facts),
        Stmt::Vacuum { name, into } => {
            maintenance::check_vacuum(name.as_ref(), into.is_some())?;
            Ok(plain(Kind::Empty, String::new()))
        }
        Stmt::Analyze { name } => {
            maintenance::check_analyze(name.as_ref(), facts)?;
            Ok(plain(Kind::Empty, String::new()))
        }
        Stmt::Pragma { name, body } => {
            let ruling = pragmas::rule(name, body.as_ref(), facts)?;
            Ok(Inspected {
                uses_session_values: ruling.sql.as_deref().is_some_and(settings::is_asked_by),
                ..plain(ruling.kind, ruling.sql.unwrap_or_else(|| text.to_owned()))
            })
        }
        _ => define(command, text, facts),
    }
}

/// A schema statement; anything else is refused.
fn define(command: &mut Cmd, text: &str, facts: &SchemaFacts) -> Result<Inspected> {
    let statement = rewrite::statement_of(command);
    if let Some(sql) = search::settle(statement, text, facts)? {
        return Ok(plain(Kind::Ddl(DdlInfo::Logged), sql));
    }
    let mut rewritten = ddl::settle_default(statement) | texts::settle(statement, facts)?;
    rewritten |= type_names::lower(statement) | row_id_targets::lower(statement, facts)?;
    rewritten |= generated::lower(statement)? | without_rowid::lower(statement)?;
    rewritten |= vectors::declare(statement, facts)? | arrow_paths::settle(statement)?;
    rewritten |= workarounds::local_times::fix_defaults(statement)?;
    if matches!(
        statement,
        Stmt::CreateView { .. } | Stmt::CreateTrigger { .. }
    ) {
        rewritten |=
            workarounds::fix_spellings(statement)? | workarounds::fix_inner_names(statement)?;
    }
    let mut touches_session_triggers = false;
    if let Stmt::DropTable { tbl_name, .. } = &*statement {
        let table = tbl_name.name.as_str();
        touches_session_triggers = reach::touches_session_triggers(facts, table, Action::Delete);
        rewritten |= rewrite::fold_target(statement);
        check_steps(statement, facts, false)?;
    }
    match ddl::check(statement, facts, Place::Statement)? {
        Some(info) => {
            rewritten |= search::rewrite(statement, facts)?;
            rewritten |= workarounds::fix_stored(statement, facts)?;
            rewritten |= instead_of::lower_trigger(statement, facts)?;
            let inspected = schema_change(command, text, info, rewritten)?;
            Ok(Inspected {
                touches_session_triggers,
                ..inspected
            })
        }
        None => Err(refuse(statement)),
    }
}

/// BEGIN in one of its forms.
pub(super) fn begin(kind: Option<TransactionType>) -> Inspected {
    match kind {
        None | Some(TransactionType::Deferred) => {
            plain(Kind::Begin(BeginKind::Deferred), "BEGIN".into())
        }
        Some(
            TransactionType::Immediate | TransactionType::Exclusive | TransactionType::Concurrent,
        ) => plain(Kind::Begin(BeginKind::Immediate), "BEGIN IMMEDIATE".into()),
    }
}

/// A statement that is what it is.
pub(super) fn plain(kind: Kind, sql: String) -> Inspected {
    Inspected {
        kind,
        sql,
        uses_session_values: false,
        touches_session_triggers: false,
    }
}

/// The SELECT of a CREATE TABLE AS runs now, so it may have been rewritten; so may the default of a
/// new column, and a trigger that the engine would get wrong. Everything else runs, and is logged, in
/// its own words. The catalogue shows the client's words in both cases.
fn schema_change(
    command: &mut Cmd,
    text: &str,
    info: DdlInfo,
    rewritten: bool,
) -> Result<Inspected> {
    if !matches!(info, DdlInfo::CreateTableAs { .. }) {
        let sql = match rewritten {
            true if matches!(command, Cmd::Stmt(Stmt::DropTable { .. })) => {
                rewrite::print(command)?
            }
            true => carried::with_declared(&rewrite::print(command)?, text),
            false => text.to_owned(),
        };
        return Ok(plain(Kind::Ddl(info), sql));
    }
    let uses_session_values = check::uses_session_values(rewrite::statement_of(command));
    Ok(Inspected {
        uses_session_values,
        ..plain(Kind::Ddl(info), rewrite::print(command)?)
    })
}

/// To explain a write changes nothing, although the engine compiles it as a write.
fn explain_write(inspected: Inspected) -> Inspected {
    Inspected {
        kind: Kind::Read,
        touches_session_triggers: false,
        ..inspected
    }
}

/// REINDEX writes no row: the indexes of other nodes are not touched.
fn reindex(name: Option<&QualifiedName>, text: &str, facts: &SchemaFacts) -> Result<Inspected> {
    if let Some(name) = name {
        objects::check_object(name)?;
    }
    let kind = Kind::Write(WriteInfo {
        table: name.map_or("", |name| name.name.as_str()).to_owned(),
        returning: false,
        deferred_keys: facts.has_deferred_keys(),
        sets_off_more: false,
    });
    Ok(plain(kind, text.to_owned()))
}

fn rollback(savepoint: Option<&Name>) -> Result<Inspected> {
    match savepoint {
        Some(name) => named(name, "ROLLBACK TO", Kind::RollbackTo),
        None => Ok(plain(Kind::Rollback, "ROLLBACK".into())),
    }
}

fn named(name: &Name, verb: &str, kind: fn(String) -> Kind) -> Result<Inspected> {
    let name = name.as_str();
    objects::check_name(name)?;
    Ok(plain(
        kind(name.to_owned()),
        format!("{verb} {}", names::quote(name)),
    ))
}

fn select(
    command: &mut Cmd,
    text: &str,
    facts: &SchemaFacts,
    may_rewrite: bool,
) -> Result<Inspected> {
    let mut inspector = Inspector::new(facts, Place::Statement);
    let statement = rewrite::statement_of(command);
    inspector.rewritten =
        workarounds::fix_spellings(statement)? | workarounds::fix_result_names(statement);
    inspector.rewritten |= vectors::expand(statement, facts)?;
    walk::statement(statement, &mut inspector)?;
    rewrite_searches(statement, &mut inspector, facts)?;
    finish(
        command,
        text,
        &inspector,
        Kind::Read,
        facts,
        false,
        may_rewrite,
    )
}

fn write(
    command: &mut Cmd,
    text: &str,
    facts: &SchemaFacts,
    may_rewrite: bool,
) -> Result<Inspected> {
    let statement = rewrite::statement_of(command);
    let returning = check_target(statement)?;
    let mut inspector = Inspector::new(facts, Place::Statement);
    inspector.rewritten =
        workarounds::fix_spellings(statement)? | workarounds::fix_result_names(statement);
    inspector.rewritten |= vectors::expand(statement, facts)?;
    inspector.rewritten |= instead_of::lower_write(statement, facts)?;
    inspector.rewritten |= mysql_columns::add_defaults(statement, facts);
    inspector.rewritten |= row_id_targets::lower(statement, facts)?;
    let mut target = Command::of(statement).expect("called for statements that write");
    walk::statement(statement, &mut inspector)?;
    inspector.rewritten |= super::mysql_temporary::hide_from_write(statement, facts);
    if !matches!(target.action, Action::Insert { .. }) {
        inspector.slow.table(&target.table, facts);
        inspector.suspects.target(statement, &target.table, facts);
    }
    inspector.rewritten |= null_conflicts::lower(statement, facts)?;
    inspector.rewritten |= conflict_clauses::lower_upsert(statement, facts);
    inspector.rewritten |= traced::lower_upsert(statement)?;
    workarounds::check_returning(statement)?;
    generated::check_returning(statement, facts)?;
    reach::check_ignore(facts, &target)?;
    if objects::is_sequence_table(&target.table) {
        sequence_writes::lower(statement)?;
        inspector.rewritten = true;
    }
    let replaces = matches!(target.action, Action::Insert { replace: true, .. });
    search::check_write(&target.table, replaces, facts)?;
    inspector.searches |= facts.is_searched(&target.table);
    let asks = inspector.session_values && !facts.is_searched(&target.table);
    let asks_engine = asks && last_row_id::lower(statement, facts)?;
    inspector.rewritten |= asks && traced::lower_returning(statement)? || asks_engine;
    rewrite_searches(statement, &mut inspector, facts)?;
    if let Some(content) = search::written_table(statement).filter(|_| inspector.searches) {
        content.clone_into(&mut target.table);
    }
    if inspector.subqueries || inspector.searches || facts.has_deferred_keys() {
        inspector.rewritten |= rewrite::fold_target(statement);
    }
    let touches = reach::touches_session_triggers(facts, &target.table, target.action);
    check_steps(statement, facts, touches)?;
    // A search or a command can fail where the engine expects no error, so the caller must be ready to undo.
    let sets_off_more =
        inspector.searches || reach::sets_off_more(facts, &target.table, target.action);
    super::replace_cycles::check(&target, sets_off_more, facts)?;
    let kind = Kind::Write(WriteInfo {
        table: target.table,
        returning,
        deferred_keys: facts.has_deferred_keys(),
        sets_off_more,
    });
    finish(
        command,
        text,
        &inspector,
        kind,
        facts,
        touches || asks_engine,
        may_rewrite,
    )
}

fn rewrite_searches(
    statement: &mut Stmt,
    inspector: &mut Inspector<'_>,
    facts: &SchemaFacts,
) -> Result<()> {
    if inspector.searches {
        inspector.finish()?;
        inspector.rewritten |= workarounds::fix_inner_names(statement)?;
        inspector.rewritten |= search::rewrite(statement, facts)?;
    } else if inspector.needs_search {
        search::stray::check(statement, facts)?;
    }
    Ok(())
}

fn finish(
    command: &mut Cmd,
    text: &str,
    inspector: &Inspector<'_>,
    kind: Kind,
    facts: &SchemaFacts,
    touches_session_triggers: bool,
    may_rewrite: bool,
) -> Result<Inspected> {
    inspector.finish()?;
    let statement = rewrite::statement_of(command);
    let is_fixed = workarounds::fix_always(statement, facts)?;
    let is_suspect = inspector.is_suspect() || inspector.searches;
    let faster = (inspector.slow.any() && !inspector.searches && may_rewrite).then(|| {
        workarounds::planner::rewritten(&mut command.clone(), text.len(), facts, is_suspect)
    });
    let sql = if let Some(faster) = faster.flatten() {
        faster
    } else if is_suspect
        && workarounds::fix(rewrite::statement_of(command), facts, Place::Statement)?
        || inspector.rewritten
        || is_fixed
    {
        rewrite::print(command)?
    } else {
        text.to_owned()
    };
    Ok(Inspected {
        kind,
        sql,
        uses_session_values: inspector.session_values,
        touches_session_triggers,
    })
}

/// Refuses a write by what it can set off. `asks_session`: one of its triggers asks for a session's values.
fn check_steps(statement: &Stmt, facts: &SchemaFacts, asks_session: bool) -> Result<()> {
    let has_features = facts.has_table_features || (asks_session && !facts.searches.is_empty());
    let command = Command::of(statement).filter(|c| c.replaces || has_features);
    for step in steps::of(facts, command.as_slice()) {
        evictions::check(&step, facts)?;
        generated::check_upsert(&step, facts)?;
        joined_upserts::check(&step, facts)?;
        generated::check_row_id(&step, facts)?;
        mysql_columns::check(&step, facts)?;
        if asks_session {
            without_rowid::check_beside_session_values(&step, facts)?;
            search::check_beside_session_values(&step, facts)?;
        }
    }
    Ok(())
}

/// Checks the table that a statement writes to. Says whether it has a RETURNING clause.
fn check_target(statement: &Stmt) -> Result<bool> {
    let (name, returning) = match statement {
        Stmt::Insert {
            tbl_name,
            returning,
            ..
        }
        | Stmt::Update(Update {
            tbl_name,
            returning,
            ..
        })
        | Stmt::Delete {
            tbl_name,
            returning,
            ..
        } => (tbl_name, returning),
        _ => unreachable!("called for statements that write"),
    };
    objects::check_object(name)?;
    let table = name.name.as_str();
    if objects::is_schema_table(table) {
        return Err(refusals::SCHEMA_TABLE_WRITE.refuse(table));
    }
    if names::same(table, names::STATISTICS_TABLE) {
        return Err(refusals::ANALYZE.refuse(table));
    }
    if names::is_reserved(table) && !objects::is_sequence_table(table) {
        return Err(Error::sql(format!("no such table: {table}")));
    }
    Ok(!returning.is_empty())
}

fn check_explained(statement: &Stmt) -> Result<()> {
    match statement {
        Stmt::Select(_) | Stmt::Insert { .. } | Stmt::Update(_) | Stmt::Delete { .. } => Ok(()),
        _ => Err(refusals::EXPLAIN_SCHEMA.refuse("")),
    }
}

/// Statements that are refused whatever they say. Nothing is let through by default.
pub(super) fn refuse(statement: &Stmt) -> crate::error::Error {
    let refusal = match statement {
        Stmt::Attach { .. } | Stmt::Detach { .. } => refusals::ATTACH,
        Stmt::CreateVirtualTable(table) => {
            // In a file, FTS5 tables remain virtual only if their declaration is refused.
            let declared = search::SearchTable::stand_in(&statement.to_string());
            return declared
                .err()
                .unwrap_or_else(|| unsupported::virtual_table(table));
        }
        Stmt::CreateMaterializedView { .. } => refusals::MATERIALIZED_VIEW,
        Stmt::CreateType { .. }
        | Stmt::CreateDomain { .. }
        | Stmt::DropType { .. }
        | Stmt::DropDomain { .. } => refusals::CUSTOM_TYPE,
        Stmt::CreateSequence { .. } | Stmt::DropSequence { .. } => refusals::SEQUENCE,
        Stmt::Optimize { .. } => refusals::OPTIMIZE_INDEX,
        _ => refusals::STATEMENT,
    };
    refusal.refuse("")
}
