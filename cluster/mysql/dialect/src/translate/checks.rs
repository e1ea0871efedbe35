//! CHECK constraints and the tests of generated columns, as constraints of the engine's table.
//!
//! So they hold for all clients. A condition is translated like any other, and its constants are converted now. Where
//! the form that C SQLite can run is not exact, the exact one stands beside it (ADR 310), or alone (ADR 391).

use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::{errors, rules};
use tidegate_mysql_query::expectations::Variant;
use tidegate_mysql_query::sql::{Sql, compose};
use tidegate_mysql_schema::definition::{ColumnDefinition, Table, hex_literal};
use tidegate_mysql_schema::definitions::TABLE;
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::keys::Check;
use tidegate_mysql_schema::parsing::{expression, is, parser};
use tidegate_mysql_schema::types::{
    Answers, Context, Definitions, Modes, Moment, MysqlError, Parameter, Step,
};
use tidegate_sql::constraints::{CALL, exact_condition};
use tidegate_sql::duties::{Duty, marker_sql};
use tidegate_sql::value::Value;
use tidegate_sql::{markers, names};

use super::{Input, Scoped, Site, Within, Writer, ddl};

const FUNCTIONS: [&str; 10] = [
    "CAST", "abs", "coalesce", "instr", "length", "lower", "nullif", "replace", "rtrim", "substr",
];

/// Further ones that an exact condition may name. C SQLite has to know them, but does not run them.
const EXACT_FUNCTIONS: &str = "char hex ifnull iif json json_extract json_quote json_type json_valid like ltrim max min \
    printf round sign trim typeof unicode upper acos asin atan atan2 ceil cos degrees exp floor ln mod pi radians sin sqrt tan";

/// No constant depends on it.
const NO_SESSION: Moment<'static> = Moment {
    now_us: 0,
    zone_s: 0,
    last_id: 0,
    row_count: 0,
    found_rows: 0,
    connection: 0,
    user: "",
    kept: &[],
};

/// All of them, for the table's text.
pub(super) fn rules_sql(table: &Table) -> Result<Vec<String>, MysqlError> {
    let mut rules = Vec::new();
    for (number, (column, generated)) in (1..).zip(table.generated()) {
        let test = differs_from_generated(table, column, CALL).map(|(differs, is_fixed)| {
            let differs = match is_fixed {
                true => differs,
                false => format!("CASE WHEN {CALL}'mysql_other_writer') THEN {differs} END"),
            };
            let error = names::literal(&format!("wrong value for the generated column {}", column.name));
            format!("CASE WHEN {CALL}'mysql_other_client') THEN {CALL}'mysql_forbid', {differs}, {error}) ELSE 1 END")
        });
        let columns = [vec![column.name.clone()], generated.inputs()].concat();
        rules.push(markers::generated_sql(
            number,
            &columns,
            test.as_deref().unwrap_or("1"),
        ));
    }
    // Without inputs, this marker only makes an INSERT name the column.
    for (column, _) in table.computed_defaults() {
        rules.push(markers::generated_sql(
            rules.len() + 1,
            std::slice::from_ref(&column.name),
            "1",
        ));
    }
    for check in table.checks() {
        rules.push(check_sql(table, check)?);
    }
    Ok(rules)
}

/// Returns a step that fails while a member could misread this definition, unless every release reads it.
pub(super) fn feature_step(table: &Table) -> Option<Step> {
    let is_new = |check: &Check| {
        check.condition.contains('\\') || !matches!(condition_sql(table, check, None), Ok(Some(_)))
    };
    let mut columns = table.columns.iter();
    let needs_it = columns
        .any(|it| it.is_invisible || it.kind.is_spatial() || it.computed_default().is_some())
        || table.checks().any(is_new);
    let name = "computed defaults, invisible or spatial columns and CHECKs with MySQL functions";
    needs_it.then(|| ddl(marker_sql("mysql_schema_forms", TABLE, Duty::Feature, name)))
}

/// `CONSTRAINT "name" CHECK (…)`
fn check_sql(table: &Table, check: &Check) -> Result<String, MysqlError> {
    if table
        .auto_increment()
        .is_some_and(|id| check.uses(&id.name))
    {
        let message = format!(
            "Check constraint '{}' cannot refer to an auto-increment column.",
            check.name
        );
        return Err(MysqlError::of(errors::CHECK_REFERS_AUTO_INCREMENT, message));
    }
    let sql = match condition_sql(table, check, None) {
        Ok(Some(portable)) if !check.is_loose && table.needs_exact(check) => {
            match condition_sql(table, check, Some(CALL)) {
                Ok(Some(exact)) => Some(exact_condition(&exact, &portable)),
                _ => Some(portable),
            }
        }
        Ok(Some(portable)) => Some(portable),
        _ => own_condition_sql(table, check)?.map(|exact| exact_condition(&exact, "1")),
    };
    let Some(sql) = sql.filter(|_| !check.name.contains('\0')) else {
        return Err(MysqlError::unsupported(&format!(
            "CHECK ({:.200}): it cannot be computed from the row alone",
            check.condition
        )));
    };
    Ok(format!(
        "CONSTRAINT {} CHECK ({sql})",
        names::quote(&check.name)
    ))
}

/// Translates a condition that C SQLite cannot run. Its strings stay in place, as paths and formats have to.
fn own_condition_sql(table: &Table, check: &Check) -> Result<Option<String>, MysqlError> {
    let mut tokens = Vec::new();
    for token in check.tokens() {
        match token {
            Token::Period => drop(tokens.pop()),
            other => tokens.push(other),
        }
    }
    let condition = expression(tokens, Modes::DEFAULT)?;
    standing_alone(table, (&[], &[]), Some(CALL), |writer, table| {
        Ok(writer
            .seeing(table, "", |this| this.condition(&condition))?
            .sql)
    })
}

/// The condition of a CHECK. `call` begins each call of a MySQL function; without it there are only those of SQLite.
pub(super) fn condition_sql(
    table: &Table,
    check: &Check,
    call: Option<&str>,
) -> Result<Option<String>, MysqlError> {
    let (mut tokens, given) = with_parameters(check);
    // SQLite has no integer beyond 64 bits.
    for token in tokens.iter_mut().filter(|_| call.is_none()) {
        if let Token::Number(digits, _) = &mut token.token
            && digits.parse::<u128>().is_ok_and(|number| number > 1 << 63)
        {
            digits.push_str("e0");
        }
    }
    let condition = parser(tokens, Modes::DEFAULT)
        .parse_expr()
        .map_err(|error| syntax(&error))?;
    standing_alone(table, (&given, &[]), call, |writer, table| {
        Ok(writer
            .seeing(table, "", |this| this.condition(&condition))?
            .sql)
    })
}

/// True for a row whose generated column has another value than its expression has in UTC and the default collation.
/// The flag says that every other session computes the same.
pub(super) fn differs_from_generated(
    table: &Table,
    column: &ColumnDefinition,
    call: &str,
) -> Option<(String, bool)> {
    let generated = column.generated.as_ref()?;
    // So the test stays right when an input is widened without a copy.
    let mut widest = table.clone();
    for kind in widest.columns.iter_mut().map(|input| &mut input.kind) {
        if matches!(kind.word, "tinyint" | "smallint" | "mediumint" | "int") && !kind.zerofill {
            kind.word = "bigint";
        }
    }
    let under = |variables: &[(String, String)]| {
        let sql = standing_alone(&widest, (&[], variables), Some(call), |writer, table| {
            writer.store_into(table);
            let value = writer.generated_value((table, ""), (column, generated), &[], false)?;
            Ok(compose(
                "{} COLLATE BINARY IS NOT ({})",
                &[&Sql::column("", &column.name), &value],
            ))
        });
        sql.ok().flatten()
    };
    let other = [
        ("time_zone", "+01:00"),
        ("collation_connection", "utf8mb4_bin"),
    ];
    let other = under(&other.map(|(name, value)| (name.into(), value.into())));
    let sql = under(&[])?;
    let is_fixed = Some(&sql) == other.as_ref();
    Some((sql, is_fixed))
}

/// An expression of one row, as text without parameters.
fn standing_alone(
    table: &Table,
    (given, variables): (&[Value], &[(String, String)]),
    call: Option<&str>,
    translate: impl FnOnce(&mut Writer<'_>, &Table) -> Result<Sql, MysqlError>,
) -> Result<Option<String>, MysqlError> {
    let context = Context {
        database: "",
        modes: Modes::DEFAULT,
        found_rows: false,
        foreign_key_checks: false,
        numbers: &[],
        variables,
        definitions: &Definitions::default(),
    };
    let site = Site {
        clause: Within::Check,
        is_in_schema: call.is_none(),
        refuses_zero: true,
        ..Site::READ
    };
    let input = Input {
        variant: Variant::Exact,
        ..Input::NONE
    };
    let mut writer = Writer::new(&context, input, site);
    // No index serves it.
    let table = Table {
        keys: Vec::new(),
        ..table.clone()
    };
    let sql = translate(&mut writer, &table)?;
    let step = writer.step(sql, Answers::Nothing);
    let constants: Option<Vec<String>> = step
        .parameters
        .iter()
        .map(|one| constant(one, given))
        .collect();
    Ok(constants.and_then(|constants| inlined(&step.sql, &constants, call)))
}

/// The condition with parameters for its strings, and without the table's name in front of columns.
fn with_parameters(check: &Check) -> (Vec<TokenWithSpan>, Vec<Value>) {
    let (mut tokens, mut given) = (Vec::new(), Vec::new());
    for mut token in check.tokens().into_iter().map(TokenWithSpan::wrap) {
        let last = tokens.len().saturating_sub(1);
        let is_typed = ["DATE", "TIME", "TIMESTAMP"]
            .iter()
            .any(|word| is(&tokens, last, word));
        match token.token {
            Token::Period => {
                tokens.pop();
                continue;
            }
            Token::SingleQuotedString(text) if !is_typed && !text.contains('\0') => {
                token.token = Token::Placeholder(format!("?{}", given.len()));
                given.push(Value::Text(text));
            }
            _ => {}
        }
        tokens.push(token);
    }
    (tokens, given)
}

fn constant(parameter: &Parameter, given: &[Value]) -> Option<String> {
    use Parameter as P;
    if !matches!(
        parameter,
        P::Given(_)
            | P::Number(_)
            | P::Moment { .. }
            | P::Span(_)
            | P::MyIsamSearch(_)
            | P::Value(_)
    ) {
        return None;
    }
    match parameter.value(given, &NO_SESSION).ok()? {
        Value::Null => None,
        Value::Integer(number) => Some(format!("({number})")),
        Value::Real(number) => number.is_finite().then(|| format!("({number:?})")),
        Value::Text(text) => (!text.contains('\0')).then(|| names::literal(&text)),
        Value::Blob(bytes) => Some(hex_literal(&bytes)),
    }
}

/// The text with its parameters written out. `None` if it has a subquery or calls another function.
fn inlined(sql: &str, constants: &[String], call: Option<&str>) -> Option<String> {
    let (mut out, mut rest) = (String::new(), sql);
    while let Some(first) = rest.chars().next() {
        let behind = &rest[first.len_utf8()..];
        let word = behind.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let more = match first {
            '\'' | '"' => behind.find(first)? + 1,
            _ if first == '?' || first.is_ascii_alphabetic() => word.unwrap_or(behind.len()),
            _ => 0,
        };
        let token;
        (token, rest) = rest.split_at(first.len_utf8() + more);
        let is_call = first.is_ascii_alphabetic() && rest.starts_with('(');
        let own = rules::named(if token == "octet_length" {
            "mysql_octets"
        } else {
            token
        });
        if let (true, Some(call), Some(own)) = (is_call, call, own) {
            rest = &rest[1..];
            let comma = if rest.starts_with(')') { "" } else { ", " };
            out.extend([call, "'", own.name, "'", comma]);
            continue;
        }
        let is_known = || {
            FUNCTIONS.contains(&token)
                || call.is_some() && EXACT_FUNCTIONS.split(' ').any(|known| known == token)
        };
        if token == "SELECT" || (is_call && !is_known()) {
            return None;
        }
        out.push_str(match token.strip_prefix('?') {
            Some(place) => constants.get(place.parse::<usize>().ok()?.checked_sub(1)?)?,
            None => token,
        });
    }
    Some(out)
}
