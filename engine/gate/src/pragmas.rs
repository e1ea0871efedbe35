//! Which PRAGMAs run, and as what.
//!
//! The engine answers a PRAGMA that it does not know with nothing, and obeys many that would
//! break replication (`journal_mode`, `synchronous`, capture itself). So every name has a
//! rule here, and a name without one is an error. Three kinds deserve a word: **hints**
//! (caches, time-outs, how the file is stored) change no result, so they accept any value and go on
//! answering with the node's; a **fixed** setting answers with the value it has here, and accepts just
//! that value; `foreign_keys` belongs to the session, which is why it never reaches a connection.

use turso_parser::ast::{Expr, Literal, PragmaBody, QualifiedName, UnaryOperator};

use super::refusals::{self, Refusal};
use super::schema_facts::SchemaFacts;
use super::unsupported::WRITABLE_SCHEMA;
use super::{DdlInfo, HeaderField, Kind, foreign_keys, settings};
use crate::builtins::COMPILE_OPTIONS;
use crate::error::{Error, Result};
use crate::names;

/// What a PRAGMA becomes: its kind, and other text to run where that differs.
pub(super) struct Ruling {
    pub kind: Kind,
    pub sql: Option<String>,
}

/// How a PRAGMA is treated.
#[derive(Clone, Copy)]
enum Rule {
    /// Reads without an argument; setting it is refused.
    Read,
    /// Reads about the object that is named, if one is; a listing has the answer.
    Listed,
    /// Checks the database; the argument is a number or a table.
    Check,
    /// Text that gives the answer; setting it is refused.
    Answer(&'static str),
    /// The value in force, which may also be set to that same value.
    Fixed(&'static str, &'static Refusal),
    /// Accepted and ignored; reads as this value.
    Hint(&'static str),
    /// The same for one that SQLite also answers when it is set.
    EchoedHint(&'static str),
    /// Accepted and ignored; the connection has the answer.
    OfNode,
    /// Any of SQLite's modes may be asked for. As there, the answer is the one in force.
    JournalMode,
    /// The node schedules its checkpoints itself.
    Checkpoint,
    /// Lists [`COMPILE_OPTIONS`].
    CompileOptions,
    /// Does nothing, with or without an argument.
    Nothing,
    /// Stored in the file's header and replicated.
    Header(HeaderField),
    /// Whether [`names::FORMER_KEYS_TABLE`] exists.
    FeedKeys,
    /// Has an effect within a transaction only, see `rebuilds`: here it is off, and stays so.
    Transaction,
    /// Of the session.
    ForeignKeys,
    /// The position in the log. As in SQLite, an argument is ignored.
    DataVersion,
    /// Lists the names that are not refused.
    PragmaList,
    /// Asks for orphans.
    ForeignKeyCheck,
    /// Refused.
    Refused(&'static Refusal),
}

const SETTING: &Refusal = &refusals::PRAGMA_SETTING;
const SEMANTICS: &Refusal = &refusals::PRAGMA_SEMANTICS;

/// The real answer tells the path of the file on the server.
const DATABASE_LIST: &str = "SELECT 0 AS seq, 'main' AS name, '' AS file";
const COLLATION_LIST: &str = "SELECT 0 AS seq, 'RTRIM' AS name UNION ALL SELECT 1, 'NOCASE' \
    UNION ALL SELECT 2, 'BINARY'";
const MODULE_LIST: &str = "SELECT 'json_each' AS name UNION ALL SELECT 'json_tree' \
    UNION ALL SELECT 'generate_series' UNION ALL SELECT 'fts5'";
/// SQLite's answer when it was not blocked and has no pages to count.
const NO_CHECKPOINT: &str = "SELECT 0 AS busy, -1 AS log, -1 AS checkpointed";
const JOURNAL_MODES: [&str; 6] = ["delete", "truncate", "persist", "memory", "wal", "off"];

/// Every PRAGMA with a rule, by group, for lookup and documentation.
const RULES: &[(&str, Rule)] = &[
    ("application_id", Rule::Header(HeaderField::ApplicationId)),
    ("user_version", Rule::Header(HeaderField::UserVersion)),
    ("change_feed_keys", Rule::FeedKeys),
    ("foreign_keys", Rule::ForeignKeys),
    ("defer_foreign_keys", Rule::Transaction),
    ("table_info", Rule::Listed),
    ("table_xinfo", Rule::Listed),
    ("index_list", Rule::Listed),
    ("index_info", Rule::Listed),
    ("index_xinfo", Rule::Listed),
    ("foreign_key_list", Rule::Listed),
    ("table_list", Rule::Listed),
    ("database_list", Rule::Answer(DATABASE_LIST)),
    ("collation_list", Rule::Answer(COLLATION_LIST)),
    ("compile_options", Rule::CompileOptions),
    ("function_list", Rule::Read),
    ("schema_version", Rule::Read),
    ("data_version", Rule::DataVersion),
    ("pragma_list", Rule::PragmaList),
    ("page_count", Rule::Read),
    ("freelist_count", Rule::Read),
    ("integrity_check", Rule::Check),
    ("quick_check", Rule::Check),
    ("encoding", Rule::Fixed("UTF-8", SETTING)),
    ("secure_delete", Rule::Fixed("0", SETTING)),
    ("locking_mode", Rule::Fixed("normal", SETTING)),
    ("query_only", Rule::Fixed("0", SETTING)),
    ("max_page_count", Rule::Fixed("4294967294", SETTING)),
    ("read_uncommitted", Rule::Fixed("0", SEMANTICS)),
    ("reverse_unordered_selects", Rule::Fixed("0", SEMANTICS)),
    ("legacy_alter_table", Rule::Fixed("0", SEMANTICS)),
    ("recursive_triggers", Rule::Fixed("0", SEMANTICS)),
    ("case_sensitive_like", Rule::Fixed("0", SEMANTICS)),
    ("ignore_check_constraints", Rule::Fixed("0", SEMANTICS)),
    ("writable_schema", Rule::Fixed("0", &WRITABLE_SCHEMA)),
    ("count_changes", Rule::Fixed("0", SEMANTICS)),
    ("full_column_names", Rule::Fixed("0", SEMANTICS)),
    ("short_column_names", Rule::Fixed("1", SEMANTICS)),
    ("empty_result_callbacks", Rule::Fixed("0", SEMANTICS)),
    ("journal_mode", Rule::JournalMode),
    ("synchronous", Rule::OfNode),
    ("page_size", Rule::OfNode),
    ("auto_vacuum", Rule::Hint("0")),
    ("wal_autocheckpoint", Rule::EchoedHint("0")),
    ("journal_size_limit", Rule::EchoedHint("-1")),
    ("fullfsync", Rule::Hint("0")),
    ("checkpoint_fullfsync", Rule::Hint("0")),
    ("cell_size_check", Rule::Hint("0")),
    ("soft_heap_limit", Rule::EchoedHint("0")),
    ("hard_heap_limit", Rule::EchoedHint("0")),
    ("automatic_index", Rule::Hint("1")),
    // It restricts functions that applications register, and there are none.
    ("trusted_schema", Rule::Hint("1")),
    ("busy_timeout", Rule::Hint("0")),
    ("cache_size", Rule::Hint("-2000")),
    ("cache_spill", Rule::Hint("1")),
    ("temp_store", Rule::Hint("0")),
    ("mmap_size", Rule::Hint("0")),
    ("threads", Rule::Hint("0")),
    ("analysis_limit", Rule::Hint("0")),
    ("optimize", Rule::Nothing),
    ("shrink_memory", Rule::Nothing),
    ("legacy_file_format", Rule::Nothing),
    ("foreign_key_check", Rule::ForeignKeyCheck),
    ("module_list", Rule::Answer(MODULE_LIST)),
    ("wal_checkpoint", Rule::Checkpoint),
    ("incremental_vacuum", Rule::Nothing),
    ("data_sync_retry", Rule::Refused(SETTING)),
    ("capture_data_changes_conn", Rule::Refused(SETTING)),
    ("unstable_capture_data_changes_conn", Rule::Refused(SETTING)),
    ("key", Rule::Refused(SETTING)),
    ("rekey", Rule::Refused(SETTING)),
    ("hexkey", Rule::Refused(SETTING)),
    ("cipher", Rule::Refused(SETTING)),
    ("require_where", Rule::Refused(SEMANTICS)),
    ("i_am_a_dummy", Rule::Refused(SEMANTICS)),
    ("vdbe_trace", Rule::Refused(SETTING)),
    ("mvcc_checkpoint_threshold", Rule::Refused(SETTING)),
    ("mvcc_gc_threshold", Rule::Refused(SETTING)),
    ("mvcc_group_commit", Rule::Refused(SETTING)),
    ("fts_merge_threshold", Rule::Refused(SETTING)),
    ("list_types", Rule::Refused(&refusals::CUSTOM_TYPE)),
];

/// Rules on a PRAGMA statement.
pub(super) fn rule(
    name: &QualifiedName,
    body: Option<&PragmaBody>,
    facts: &SchemaFacts,
) -> Result<Ruling> {
    let pragma = name.name.as_str().to_ascii_lowercase();
    let Some((_, rule)) = RULES.iter().find(|(known, _)| *known == pragma) else {
        return Err(refusals::PRAGMA_UNKNOWN.refuse(&pragma));
    };
    if matches!(rule, Rule::Listed) && is_of_temp(name) {
        // Of no table: columns, which clients want to see, and no rows.
        return Ok(read(Some(format!("PRAGMA {pragma}('')"))));
    }
    super::objects::check_schema(name)?;
    let value = body.map(|body| match body {
        PragmaBody::Equals(value) | PragmaBody::Call(value) => value.as_ref(),
    });
    match (rule, value) {
        (Rule::Check, value) if facts.search_tables().next().is_some() => listed(&pragma, value),
        (Rule::Read | Rule::Check | Rule::OfNode, None) => Ok(read(None)),
        (Rule::Read, Some(_)) => Err(SETTING.refuse(&pragma)),
        (Rule::Check, Some(value)) => check_about(value).map(|()| read(None)),
        (Rule::Answer(sql), None) => Ok(read(Some((*sql).to_owned()))),
        (Rule::CompileOptions, None) => Ok(read(Some(compile_options()))),
        (Rule::DataVersion, _) => Ok(read(Some(settings::query(&pragma)))),
        (Rule::PragmaList, _) => Ok(read(Some(pragma_list()))),
        (Rule::Answer(_) | Rule::CompileOptions, Some(_)) => Err(SETTING.refuse(&pragma)),
        (Rule::JournalMode, Some(mode)) if !is_journal_mode(mode) => Err(SETTING.refuse(&pragma)),
        (Rule::JournalMode, _) => Ok(read(Some(constant(&pragma, "wal")))),
        (Rule::Checkpoint, _) => Ok(read(Some(NO_CHECKPOINT.to_owned()))),
        (Rule::Listed, value) => listed(&pragma, value),
        (Rule::Fixed(fixed, _) | Rule::Hint(fixed), None) | (Rule::EchoedHint(fixed), _) => {
            Ok(read(Some(constant(&pragma, fixed))))
        }
        (Rule::Fixed(fixed, refusal), Some(value)) => set_fixed(&pragma, fixed, refusal, value),
        (Rule::Transaction, None) => Ok(read(Some(constant(&pragma, "0")))),
        (Rule::Hint(_) | Rule::OfNode | Rule::Nothing | Rule::Transaction, _) => Ok(nothing()),
        (Rule::FeedKeys, value) => feed_keys(&pragma, value, facts),
        (Rule::Header(_), None) => Ok(read(None)),
        (Rule::Header(field), Some(value)) => set_header(&pragma, *field, value),
        (Rule::ForeignKeys, value) => Ok(Ruling {
            kind: Kind::ForeignKeys(value.map(is_on)),
            sql: None,
        }),
        (Rule::ForeignKeyCheck, value) => {
            let table = value.and_then(word);
            let query = foreign_keys::check_query(facts, table.as_deref())?;
            Ok(read(Some(query)))
        }
        (Rule::Refused(refusal), _) => Err(refusal.refuse(&pragma)),
    }
}

/// The SELECT behind `pragma_…` in a FROM clause, for those whose answer is known here.
pub(super) fn as_select(function: &str, facts: &SchemaFacts) -> Option<String> {
    let function = function.to_ascii_lowercase();
    let pragma = function.strip_prefix("pragma_")?;
    let (_, rule) = RULES.iter().find(|(known, _)| *known == pragma)?;
    match rule {
        Rule::Answer(sql) => Some((*sql).to_owned()),
        Rule::Fixed(value, _) | Rule::Hint(value) | Rule::EchoedHint(value) => {
            Some(constant(pragma, value))
        }
        Rule::OfNode => Some(format!("SELECT * FROM {function}")),
        Rule::JournalMode => Some(constant(pragma, "wal")),
        Rule::CompileOptions => Some(compile_options()),
        Rule::PragmaList => Some(pragma_list()),
        Rule::Transaction | Rule::ForeignKeys | Rule::DataVersion => Some(settings::query(pragma)),
        Rule::Nothing if pragma == "optimize" => Some("SELECT NULL AS optimize WHERE 0".into()),
        Rule::ForeignKeyCheck => Some(facts.orphans_query()),
        _ => None,
    }
}

/// SQLAlchemy looks for each table it does not find in the schema of temporary ones, which is
/// empty here.
fn is_of_temp(name: &QualifiedName) -> bool {
    let schema = name.namespace.as_ref();
    schema.is_some_and(|schema| schema.as_str().eq_ignore_ascii_case("temp"))
}

/// The names that read, that are accepted and ignored, and that hold one value: for the
/// documentation.
pub(super) fn documented() -> [(&'static str, Vec<String>); 4] {
    let named = |wanted: fn(&Rule) -> Option<String>| {
        let each = |(name, rule): &(&str, Rule)| wanted(rule).map(|text| format!("{name}{text}"));
        RULES.iter().filter_map(each).collect::<Vec<_>>()
    };
    [
        (
            "Read",
            named(|rule| match rule {
                Rule::Read
                | Rule::Listed
                | Rule::Check
                | Rule::ForeignKeyCheck
                | Rule::CompileOptions
                | Rule::DataVersion
                | Rule::PragmaList
                | Rule::Answer(_) => Some(String::new()),
                _ => None,
            }),
        ),
        (
            "Read and set",
            named(|rule| match rule {
                Rule::Header(_) | Rule::FeedKeys | Rule::ForeignKeys => Some(String::new()),
                Rule::Transaction => Some(" (within a transaction)".to_owned()),
                _ => None,
            }),
        ),
        (
            "Have one value, which may be set again, unless a Hrana stream can switch it",
            named(|rule| match rule {
                Rule::Fixed(value, _) => Some(format!(" = {value}")),
                _ => None,
            }),
        ),
        (
            "Accepted without effect",
            named(|rule| match rule {
                Rule::Hint(_)
                | Rule::EchoedHint(_)
                | Rule::OfNode
                | Rule::JournalMode
                | Rule::Checkpoint
                | Rule::Nothing => Some(String::new()),
                _ => None,
            }),
        ),
    ]
}

fn read(sql: Option<String>) -> Ruling {
    Ruling {
        kind: Kind::Read,
        sql,
    }
}

fn nothing() -> Ruling {
    Ruling {
        kind: Kind::Empty,
        sql: Some(String::new()),
    }
}

fn constant(pragma: &str, value: &str) -> String {
    let literal = match value.parse::<i64>() {
        Ok(number) => number.to_string(),
        Err(_) => names::literal(value),
    };
    let column = match pragma {
        "busy_timeout" => "timeout",
        other => other,
    };
    format!("SELECT {literal} AS {}", names::quote(column))
}

fn pragma_list() -> String {
    let known = RULES
        .iter()
        .filter(|(_, rule)| !matches!(rule, Rule::Refused(_)));
    let mut rows: Vec<String> = known.map(|(name, _)| format!("('{name}')")).collect();
    rows.sort();
    format!("SELECT column1 AS name FROM (VALUES {})", rows.join(", "))
}

fn compile_options() -> String {
    let rows = COMPILE_OPTIONS.map(|option| constant("compile_options", option));
    rows.join(" UNION ALL ")
}

fn is_journal_mode(value: &Expr) -> bool {
    word(value).is_some_and(|mode| JOURNAL_MODES.iter().any(|known| names::same(known, &mode)))
}

fn listed(pragma: &str, object: Option<&Expr>) -> Result<Ruling> {
    let listing = crate::builtins::listing(&format!("pragma_{pragma}"));
    let listing = listing.expect("every such PRAGMA has a listing");
    let object = match object {
        Some(value) => {
            check_about(value)?;
            format!("({})", names::literal(&word(value).unwrap_or_default()))
        }
        None => String::new(),
    };
    Ok(read(Some(format!("SELECT * FROM {listing}{object}"))))
}

fn check_about(value: &Expr) -> Result<()> {
    match word(value) {
        Some(name) => super::objects::check_name(&name),
        None => Ok(()),
    }
}

/// Setting what is in force anyway is accepted, and answers as a read does where SQLite's
/// does.
fn set_fixed(pragma: &str, fixed: &str, refusal: &Refusal, value: &Expr) -> Result<Ruling> {
    let wanted = word(value).unwrap_or_default().to_ascii_lowercase();
    let wanted = match wanted.as_str() {
        "on" | "yes" | "true" => "1",
        "off" | "no" | "false" => "0",
        "utf8" => "utf-8",
        other => other,
    };
    if !wanted.eq_ignore_ascii_case(fixed) {
        return Err(refusal.refuse(pragma));
    }
    if matches!(pragma, "locking_mode" | "max_page_count") {
        return Ok(read(Some(constant(pragma, fixed))));
    }
    Ok(nothing())
}

fn set_header(pragma: &str, field: HeaderField, value: &Expr) -> Result<Ruling> {
    let number = word(value).and_then(|text| text.parse::<i32>().ok());
    let Some(value) = number else {
        return Err(Error::sql(format!("{pragma} takes an integer of 32 bits")));
    };
    Ok(Ruling {
        kind: Kind::HeaderPragma { field, value },
        sql: Some(format!("PRAGMA {pragma} = {value}")),
    })
}

fn feed_keys(pragma: &str, value: Option<&Expr>, facts: &SchemaFacts) -> Result<Ruling> {
    let table = names::FORMER_KEYS_TABLE;
    let Some(value) = value else {
        let is_on = u8::from(facts.table(table).is_some());
        return Ok(read(Some(constant(pragma, &is_on.to_string()))));
    };
    let wanted = word(value).unwrap_or_default().to_ascii_lowercase();
    let sql = match wanted.as_str() {
        "1" | "on" | "yes" | "true" => format!(
            "CREATE TABLE IF NOT EXISTS {table} (id INTEGER PRIMARY KEY, name TEXT NOT NULL, keys BLOB NOT NULL)"
        ),
        "0" | "off" | "no" | "false" => format!("DROP TABLE IF EXISTS {table}"),
        _ => return Err(Error::sql(format!("{pragma} takes ON or OFF"))),
    };
    Ok(Ruling {
        kind: Kind::Ddl(DdlInfo::Logged),
        sql: Some(sql),
    })
}

/// As SQLite reads a Boolean: words, or any number but zero.
pub fn is_on(value: &Expr) -> bool {
    let text = word(value).unwrap_or_default().to_ascii_lowercase();
    match text.as_str() {
        "on" | "yes" | "true" => true,
        other => other.parse::<f64>().is_ok_and(|number| number != 0.0),
    }
}

/// The value as text: a name, a string, a keyword, a number with its sign.
fn word(value: &Expr) -> Option<String> {
    match value {
        Expr::Name(name) | Expr::Id(name) => Some(name.as_str().to_owned()),
        Expr::Literal(Literal::Keyword(text) | Literal::Numeric(text)) => Some(text.clone()),
        Expr::Literal(Literal::String(text)) => Some(text.trim_matches('\'').to_owned()),
        Expr::Literal(Literal::True) => Some("1".to_owned()),
        Expr::Literal(Literal::False) => Some("0".to_owned()),
        Expr::Unary(UnaryOperator::Negative, inner) => Some(format!("-{}", word(inner)?)),
        Expr::Unary(UnaryOperator::Positive, inner) => word(inner),
        _ => None,
    }
}
