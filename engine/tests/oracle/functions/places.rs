//! Where a call stands, and how its arguments reach it.

use super::arguments;
use super::chains::{Chain, Given};
use super::pair::Trial;
use super::signatures::Function;

pub const TABLES: [&str; 2] = [
    "CREATE TABLE args (id INTEGER PRIMARY KEY, c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11)",
    "CREATE TABLE items (id INTEGER PRIMARY KEY, part, c0, c1, c2)",
];

const BATCH_CALLS: usize = 30;

/// Statements that keep a call in the schema, before and after a row is inserted. `@` stands for the call.
#[rustfmt::skip]
const STORED: [(&str, &str, &str); 6] = [
    ("r", "CREATE VIEW shown AS SELECT @ AS r FROM kept", "SELECT r FROM shown"),
    ("r", "CREATE TRIGGER fill AFTER INSERT ON kept BEGIN UPDATE kept SET r = @; END", "SELECT r FROM kept"),
    ("r AS (@)", "SELECT 1", "SELECT r FROM kept"),
    ("r CHECK (length(quote(@)) % 2)", "SELECT 1", "SELECT id FROM kept"),
    ("r", "CREATE INDEX found ON kept (@)", "SELECT @ FROM kept ORDER BY 1"),
    ("r", "CREATE UNIQUE INDEX found ON kept (@)", "INSERT INTO kept SELECT * FROM kept WHERE 1 ON CONFLICT (@) DO NOTHING RETURNING id"),
];

/// Expressions that give the value of the column `@`.
#[rustfmt::skip]
const COMPUTED: [&str; 6] = [
    "@", "@", "@", "iif(id GLOB '1*', @, 0)", "coalesce(@, NULL)", "CASE WHEN id = 2 THEN max(1, id) WHEN id = 1 THEN @ END",
];

/// Writes a call, given the SQL of its arguments.
pub type Sql<'a> = &'a dyn Fn(&[String]) -> String;

pub fn of_scalar(function: &Function, chain: &mut Chain<'_>) -> Trial {
    let trial = begin(function, chain);
    if function.is_compared && chain.one_in(40) {
        return in_schema(trial, &|args| function.sql(args), chain);
    }
    in_query(
        trial,
        &|args| format!("SELECT {} FROM args", function.sql(args)),
        chain,
    )
}

pub fn of_table(function: &Function, chain: &mut Chain<'_>) -> Trial {
    let query =
        |args: &[String]| format!("SELECT f.* FROM args, {} AS f LIMIT 50", function.sql(args));
    in_query(begin(function, chain), &query, chain)
}

/// Many calls of a scalar function: one query of all, which is much faster, and a trial for each.
pub fn batch(function: &Function, chain: &mut Chain<'_>) -> (String, Vec<Trial>) {
    let form = function.form(chain);
    let call = function.sql(&vec!["?".to_owned(); form.len()]);
    let trials = (0..BATCH_CALLS).map(|_| {
        let mut trial = of_form(function, form, chain);
        trial
            .statements
            .push((format!("SELECT {call}"), trial.args.clone()));
        trial
    });
    (
        format!("SELECT {}", [&*call; BATCH_CALLS].join(", ")),
        trials.collect(),
    )
}

fn begin(function: &Function, chain: &mut Chain<'_>) -> Trial {
    of_form(function, function.form(chain), chain)
}

fn of_form(function: &Function, form: &str, chain: &mut Chain<'_>) -> Trial {
    let kinds = form.chars();
    let mut args: Vec<Given> = kinds.map(|kind| arguments::around(kind, chain)).collect();
    let has_star = |arg: &Given| match arg {
        Given::Text(text) => text.contains('*'),
        Given::Blob(bytes) => bytes.contains(&b'*'),
        _ => false,
    };
    let is_format = matches!(&*function.name, "printf" | "format");
    let is_sized = ["blob", "pad", "repeat"]
        .iter()
        .any(|end| function.name.ends_with(end));
    if is_sized || is_format && args.first().is_some_and(has_star) {
        args.iter_mut().for_each(keep_small);
    }
    Trial {
        name: function.name.clone(),
        is_compared: function.is_compared,
        args,
        ..Trial::default()
    }
}

/// For a number that is the size of the result. Other tests are about the limits of memory.
fn keep_small(arg: &mut Given) {
    match arg {
        Given::Integer(number) => *number %= 100,
        Given::Real(number) => *number = number.clamp(-99.5, 99.5),
        Given::Text(text) if text.len() > 9 && text.parse::<f64>().is_ok() => text.truncate(2),
        Given::Blob(bytes) if bytes.first().is_some_and(u8::is_ascii_digit) => bytes.truncate(3),
        _ => {}
    }
}

/// A query of the one row of `args`. Each argument is a literal, a parameter or a column of that row.
pub fn in_query(mut trial: Trial, query: Sql<'_>, chain: &mut Chain<'_>) -> Trial {
    let ways = chain.pick(&["l", "p", "p", "p", "lp", "c", "lpc"]);
    let mut params = Vec::new();
    let sources =
        trial
            .args
            .iter()
            .enumerate()
            .map(|(index, arg)| match chain.pick(ways.as_bytes()) {
                b'l' => literal(arg),
                b'c' => with_subtype(arg, format!("c{index}")),
                _ => {
                    params.push(arg.clone());
                    with_subtype(arg, format!("?{}", params.len()))
                }
            });
    let mut sql = query(&sources.collect::<Vec<_>>());
    match ways.contains('c') {
        true => trial
            .statements
            .push(insert("REPLACE INTO args", &trial.args)),
        false => {
            sql = sql
                .replace(" FROM args,", " FROM")
                .replace(" FROM args", "")
        }
    }
    trial.statements.push((sql, params));
    trial
}

/// A view, trigger, generated column, CHECK or index. The first argument is a column.
pub fn in_schema(mut trial: Trial, call: Sql<'_>, chain: &mut Chain<'_>) -> Trial {
    let sources =
        trial
            .args
            .iter()
            .enumerate()
            .map(|(index, arg)| match index == 0 || chain.one_in(3) {
                true => with_subtype(
                    arg,
                    chain.pick(&COMPUTED).replace('@', &format!("c{index}")),
                ),
                false => literal(arg),
            });
    let call = call(&sources.collect::<Vec<_>>());
    let (column, object, query) = chain.pick(&STORED);
    let table = format!(
        "CREATE TABLE kept (id{}, {column})",
        columns(trial.args.len())
    );
    let plain = |sql: &str| (sql.replace('@', &call), Vec::new());
    let row = insert("INSERT INTO kept", &trial.args);
    trial.statements = vec![
        plain("BEGIN"),
        plain(&table),
        plain(object),
        row,
        plain(query),
    ];
    trial.cleanup = Some("ROLLBACK");
    trial
}

/// Without parentheses around a number, which some functions would not take for a literal.
pub fn literal(arg: &Given) -> String {
    match arg {
        Given::Integer(_) | Given::Real(_) => arg.literal().replace(['(', ')'], ""),
        _ => arg.literal(),
    }
}

fn with_subtype(arg: &Given, source: String) -> String {
    match arg {
        Given::Json(_) => format!("json({source})"),
        _ => source,
    }
}

fn columns(count: usize) -> String {
    (0..count)
        .map(|index| format!(", c{index}"))
        .collect::<Vec<_>>()
        .concat()
}

fn insert(start: &str, args: &[Given]) -> (String, Vec<Given>) {
    let (columns, marks) = (columns(args.len()), ", ?".repeat(args.len()));
    (
        format!("{start} (id{columns}) VALUES (1{marks})"),
        args.to_vec(),
    )
}
