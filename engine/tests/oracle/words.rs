//! Statements as words: to shorten them without a grammar, to send their literals as parameters,
//! and to see whether they ask for an order.

use tidegate_engine::Value;

/// Operators of several characters, the longest first.
const OPERATORS: [&str; 8] = ["->>", "->", "||", "<>", "<=", ">=", "!=", "=="];

/// What can enclose a name.
pub const QUOTES: [char; 4] = ['"', '`', '[', ']'];

/// Names, literals, operators, brackets and comments.
pub fn words(sql: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = sql.trim_start();
    while let Some(first) = rest.chars().next() {
        let (word, after) = rest.split_at(word_len(rest, first));
        words.push(word.to_owned());
        rest = after.trim_start();
    }
    words
}

fn word_len(text: &str, first: char) -> usize {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    let quoted = |from: usize, quote: char| {
        let mut rest = text[from + 1..].char_indices().peekable();
        while let Some((at, c)) = rest.next() {
            if c == quote && rest.next_if(|(_, next)| *next == quote).is_none() {
                return from + at + 2;
            }
        }
        text.len()
    };
    let through = |end: &str| text.find(end).map_or(text.len(), |at| at + end.len());
    match first {
        '[' => through("]"),
        '/' if text.starts_with("/*") => through("*/"),
        '-' if text.starts_with("--") => through("\n"),
        '\'' | '"' | '`' => quoted(0, first),
        'x' if text[1..].starts_with('\'') => quoted(1, '\''),
        c if c.is_ascii_digit() => {
            let end = text.find(|c| !is_name(c) && c != '.');
            end.unwrap_or(text.len())
        }
        c if is_name(c) => text.find(|c| !is_name(c)).unwrap_or(text.len()),
        _ => {
            let operator = OPERATORS.iter().find(|o| text.starts_with(**o));
            operator.map_or(first.len_utf8(), |o| o.len())
        }
    }
}

/// The text of words, spaced as a person would.
pub fn join(words: &[String]) -> String {
    let mut text = String::new();
    let mut before = "(";
    for word in words {
        let is_call = word == "(" && before.starts_with(|c: char| c.is_ascii_lowercase());
        let is_tight = matches!(before, "(" | ".") || matches!(&**word, "." | "," | ")") || is_call;
        if !is_tight {
            text.push(' ');
        }
        text.push_str(word);
        before = word;
    }
    text
}

/// True if the rows come in an order that the statement itself asks for.
pub fn is_ordered(sql: &str) -> bool {
    let words = words(sql);
    outer(&words, "order") > outer(&words, ";")
}

/// Splits a text into statements. The body of a trigger must have only one.
pub fn statements(sql: &str) -> Vec<String> {
    let mut statements: Vec<String> = Vec::new();
    for part in words(sql).split(|word| word == ";") {
        match statements.last_mut() {
            Some(trigger) if part == ["END"] => trigger.push_str("; END"),
            _ => statements.push(join(part)),
        }
    }
    statements
}

/// True when a text has one of these words, in any spelling.
pub fn has_any(sql: &str, wanted: &[&str]) -> bool {
    let plain = |word: &String| word.trim_matches(QUOTES).to_ascii_lowercase();
    words(sql)
        .iter()
        .any(|word| wanted.contains(&&*plain(word)))
}

/// True when a text has a name in exactly this letter case, other than behind AS.
pub fn has_column(sql: &str, name: &str) -> bool {
    let is_it = |pair: &[String]| pair[0] != "AS" && pair[1].trim_matches(QUOTES) == name;
    words(sql).windows(2).any(is_it)
}

/// True for a compound SELECT.
pub fn is_compound(sql: &str) -> bool {
    let words = words(sql);
    ["union", "except", "intersect"]
        .iter()
        .any(|operator| outer(&words, operator).is_some())
}

/// The same statement, with rows that are equal in its order sorted by what they show.
pub fn order_further(sql: &str, columns: usize, direction: &str) -> String {
    let mut words = words(sql);
    let end = outer(&words, "limit").unwrap_or(words.len());
    let places = (1..=columns).map(|place| format!(", {place} COLLATE BINARY {direction}"));
    words.splice(end..end, places);
    join(&words)
}

/// The same statement without the LIMIT of its rows, if it has one.
pub fn without_limit(sql: &str) -> Option<String> {
    let words = words(sql);
    outer(&words, "limit").map(|limit| join(&words[..limit]))
}

/// A question for how many values each group has to choose from, for each column beside its aggregates: none of
/// them is righter than another. Beside `min()` or `max()` one is, so then there is no such question, unless a
/// FILTER may leave them without any row.
pub fn choices(sql: &str) -> Option<String> {
    let mut words = words(sql);
    let has = |wanted: &str| words.iter().any(|word| word.eq_ignore_ascii_case(wanted));
    let (picks, filters) = (has("min") || has("max"), has("filter"));
    if picks && !filters || !picks && outer(&words, "group").is_none() {
        return None;
    }
    let ends = ["order", "limit"].map(|word| outer(&words, word));
    words.truncate(ends.into_iter().flatten().min().unwrap_or(words.len()));
    // A HAVING without aggregates is such a choice too, and keeps a group if one of its rows passes.
    let having = outer(&words, "having").map(|at| at + 1);
    let having = having.filter(|at| !words[*at..].iter().any(|word| is_aggregate(word)));
    let passes = having.map(|at| format!("({}) IS TRUE", join(&words.split_off(at))));
    words.extend(passes.iter().map(|passes| format!("max({passes})")));
    let (first, from) = (outer(&words, "select")? + 1, outer(&words, "from")?);
    let (mut depth, mut columns) = (0, vec![Vec::new()]);
    for word in &words[first..from] {
        depth += i32::from(word == "(") - i32::from(word == ")");
        match &**word {
            "," if depth == 0 => columns.push(Vec::new()),
            _ => columns.last_mut()?.push(word.clone()),
        }
    }
    let counts = columns.into_iter().map(|mut column| {
        // An alias has its value before it.
        let before = column.len().checked_sub(2).map(|at| column[at].clone());
        if before.is_some_and(|word| word == ")" || is_value(&word)) {
            column.pop();
            column.pop_if(|word| word.eq_ignore_ascii_case("as"));
        }
        match column.iter().any(|word| is_aggregate(word)) {
            true => "1".to_owned(),
            false => format!("count(DISTINCT quote({}))", join(&column)),
        }
    });
    let of_having = passes.map(|passes| format!("count(DISTINCT {passes})"));
    let counts: Vec<String> = counts.chain(of_having).collect();
    words.splice(first..from, [counts.join(", ")]);
    Some(join(&words))
}

fn is_aggregate(word: &str) -> bool {
    let all = ["min", "max", "sum", "count", "avg", "total", "group_concat"];
    word.starts_with("json_group_") || all.iter().any(|name| word.eq_ignore_ascii_case(name))
}

/// A name or a literal.
fn is_value(word: &str) -> bool {
    word.starts_with(|c: char| c.is_alphanumeric() || "_\"`'".contains(c))
}

/// Where a word stands outside all brackets, the last time.
fn outer(words: &[String], wanted: &str) -> Option<usize> {
    let mut depth = 0_i32;
    let mut found = None;
    for (at, word) in words.iter().enumerate() {
        match &**word {
            "(" => depth += 1,
            ")" => depth -= 1,
            _ if depth == 0 && word.eq_ignore_ascii_case(wanted) => found = Some(at),
            _ => {}
        }
    }
    found
}

/// The statement with its literals as parameters, equal ones as the same. Those that stand for a
/// place in GROUP BY or ORDER BY, or for a frame, stay.
pub fn bind(sql: &str) -> (String, Vec<Value>) {
    let mut words = words(sql);
    let (mut literals, mut values) = (Vec::new(), Vec::new());
    let mut is_listed = false;
    for at in 0..words.len() {
        let word = words[at].clone();
        match word.to_ascii_uppercase().as_str() {
            "BY" => is_listed = true,
            "LIMIT" | "HAVING" | "SELECT" | "FROM" | "WHERE" | "OVER" => is_listed = false,
            _ => {}
        }
        let next = words.get(at + 1).map(|next| next.to_ascii_uppercase());
        let is_frame = matches!(next.as_deref(), Some("PRECEDING" | "FOLLOWING"));
        let Some(value) = literal(&word).filter(|_| !is_listed && !is_frame) else {
            continue;
        };
        let known = literals.iter().position(|l| *l == word);
        let number = known.unwrap_or_else(|| {
            literals.push(word);
            values.push(value);
            values.len() - 1
        });
        words[at] = format!("?{}", number + 1);
    }
    (join(&words), values)
}

fn literal(word: &str) -> Option<Value> {
    if let Some(text) = word.strip_prefix('\'') {
        let text = text.strip_suffix('\'')?;
        return Some(Value::Text(text.replace("''", "'")));
    }
    if !word.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let integer = word.parse().map(Value::Integer).ok();
    integer.or_else(|| word.parse().map(Value::Real).ok())
}

#[test]
fn words_are_cut_where_sql_cuts_them() {
    let sql = "SELECT t.\"a b\", 'it''s', x'61', 2.5 || f(1)<>3 FROM t ORDER BY 1 LIMIT 2";
    assert_eq!(words(sql).len(), 24);
    assert_eq!(words(&join(&words(sql))), words(sql));
    assert!(is_ordered(sql) && !is_ordered("SELECT (SELECT 1 ORDER BY 1)"));
    let counts = choices("SELECT a c1, f(b, 1) AS c2, sum(c) FROM t GROUP BY a ORDER BY c1");
    let counts = counts.map(|sql| sql.replace(' ', ""));
    let wanted = "SELECTcount(DISTINCTquote(a)),count(DISTINCTquote(f(b,1))),1FROMtGROUPBYa";
    assert_eq!(counts.as_deref(), Some(wanted));
    assert!(choices("SELECT a FROM t").is_none() && choices("SELECT a, max(b) FROM t").is_none());
    assert!(without_limit(sql).is_some_and(|all| all.ends_with("BY 1")));
    let (bound, values) = bind(sql);
    assert!(bound.ends_with("ORDER BY 1 LIMIT ?5"), "{bound}");
    assert_eq!(values[0], Value::Text("it's".into()));
}
