//! Asks each query again in other spellings and in other positions.
//!
//! The engine compiles a SELECT differently for each place to which its rows go, and the gate recognizes forms by their
//! syntax. A query that is answered correctly as the generator wrote it therefore proves little about its variants.

mod positions;
mod spellings;

use crate::answer::{Answer, is_same};
use crate::generator::{Case, Rng};
use crate::script::{Question, Table};
use crate::sqlite::Sqlite;
use crate::words;
use positions::Positions;
use spellings::{SPELLINGS, respell};

/// Returns a case of each generator in turn, with the tables that the positions need.
pub fn case(seed: u64) -> Case {
    let generators = [
        Case::limits,
        Case::new,
        Case::forms,
        Case::kinds,
        Case::slow,
    ];
    let mut case = generators[(seed % 5) as usize](seed);
    case.tables.push(positions::probe(&mut Rng::new(seed)));
    case.has_variants = true;
    case
}

/// Returns a query in each spelling, and in each position either as it is or in a mixture of all spellings.
pub fn of_query(
    query: &Question,
    tables: &[Table],
    sqlite: &Sqlite,
    rng: &mut Rng,
) -> Vec<Question> {
    let with_text = |sql: &str| Question {
        sql: sql.to_owned(),
        is_bound: query.is_bound,
    };
    let Answer::Rows(right) = sqlite.ask(query) else {
        return Vec::new();
    };
    // Without an alias, ORDER BY can mean another column, and give the same rows only by the order of its ties.
    let untied = |sql: &str| {
        let width = right.first().filter(|_| words::is_ordered(sql))?.len();
        let further = ["ASC", "DESC"].map(|direction| words::order_further(sql, width, direction));
        Some(further.map(|sql| match sqlite.ask(&with_text(&sql)) {
            Answer::Rows(rows) => rows,
            _ => Vec::new(),
        }))
    };
    let right_untied = untied(&query.sql);
    let fits = |sql: &str| {
        matches!(sqlite.ask(&with_text(sql)), Answer::Rows(rows) if is_same(&rows, &right, true))
            && untied(sql) == right_untied
    };
    let mut texts = Vec::from(SPELLINGS.map(|one| respell(&query.sql, &[one], rng, &fits)));
    texts.retain(|sql| *sql != query.sql);
    let [plain, mixed] = [
        query.sql.clone(),
        respell(&query.sql, &SPELLINGS, rng, &fits),
    ]
    .map(|sql| Positions::of(&sql, sqlite).all(tables, rng));
    for (plain, mixed) in plain.into_iter().zip(mixed) {
        texts.push(if rng.chance(50) { plain } else { mixed });
    }
    texts.iter().map(|sql| with_text(sql)).collect()
}

/// Returns a write in a mixture of all spellings.
pub fn of_write(write: &Question, tables: &[Table], sqlite: &Sqlite, rng: &mut Rng) -> Question {
    let effect = |sql: &str| -> Vec<String> {
        let after = |table: &Table| {
            let trial = format!("BEGIN; {sql}; SELECT * FROM \"{}\"", table.name);
            format!("{:?}", sqlite.ask(&Question::plain(trial)))
        };
        tables.iter().map(after).collect()
    };
    let right = effect(&write.sql);
    Question {
        sql: respell(&write.sql, &SPELLINGS, rng, &|sql| effect(sql) == right),
        is_bound: write.is_bound,
    }
}
