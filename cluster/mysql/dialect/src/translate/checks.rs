//! CHECK constraints, as constraints of the engine's table.
//!
//! So they hold for all clients. The condition is translated like any other, and must come out as SQL that every
//! release and C SQLite can run: its constants are converted now, and a function of ours is refused.

use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::expectations::Variant;
use tidegate_mysql_schema::definition::{Table, hex_literal};
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::keys::Check;
use tidegate_mysql_schema::parsing::{is, parser};
use tidegate_mysql_schema::types::{
    Answers, Context, Definitions, Modes, Moment, MysqlError, Parameter,
};
use tidegate_sql::names;
use tidegate_sql::value::Value;

use super::{Input, Scoped, Site, Within, Writer};

const FUNCTIONS: [&str; 10] = [
    "CAST", "abs", "coalesce", "instr", "length", "lower", "nullif", "replace", "rtrim", "substr",
];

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

/// `CONSTRAINT "name" CHECK (…)`
pub(super) fn check_sql(table: &Table, check: &Check) -> Result<String, MysqlError> {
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
    let (tokens, given) = with_parameters(check);
    let condition = parser(tokens, Modes::DEFAULT)
        .parse_expr()
        .map_err(|error| syntax(&error))?;
    let context = Context {
        database: "",
        modes: Modes::DEFAULT,
        found_rows: false,
        foreign_key_checks: false,
        numbers: &[],
        variables: &[],
        definitions: &Definitions::default(),
    };
    let site = Site {
        clause: Within::Check,
        is_in_schema: true,
        refuses_zero: true,
        ..Site::READ
    };
    let input = Input {
        variant: Variant::Exact,
        ..Input::NONE
    };
    let mut writer = Writer::new(&context, input, site);
    let condition = writer.seeing(table, "", |this| this.condition(&condition))?;
    let step = writer.step(condition.sql, Answers::Nothing);
    let constants: Option<Vec<String>> = step
        .parameters
        .iter()
        .map(|one| constant(one, &given))
        .collect();
    match constants.and_then(|constants| inlined(&step.sql, &constants)) {
        Some(sql) if !check.name.contains('\0') => Ok(format!(
            "CONSTRAINT {} CHECK ({sql})",
            names::quote(&check.name)
        )),
        _ => Err(MysqlError::unsupported(&format!(
            "CHECK ({:.200}): it needs a conversion or a function that SQLite lacks",
            check.condition
        ))),
    }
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
        P::Given(_) | P::Number(_) | P::Moment(..) | P::Span(_) | P::Value(_)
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
fn inlined(sql: &str, constants: &[String]) -> Option<String> {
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
        if token == "SELECT" || (is_call && !FUNCTIONS.contains(&token)) {
            return None;
        }
        out.push_str(match token.strip_prefix('?') {
            Some(place) => constants.get(place.parse::<usize>().ok()?.checked_sub(1)?)?,
            None => token,
        });
    }
    Some(out)
}
