//! Generated calls of the functions, compared with C SQLite: values, storage classes, subtypes and messages.

mod generator;

use std::collections::BTreeMap;

use generator::{Call, Chain, Given, Outcome, ask};
use tidegate_json::{ARROW, Answer, Arg, COLUMNS, Context, Error, FUNCTIONS, LONG_ARROW, Rows};
use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::{repeat, seeds, sized};

fn arg(given: &Given) -> Arg<'_> {
    match given {
        Given::Null => Arg::Null,
        Given::Integer(number) => Arg::Integer(*number),
        Given::Real(number) => Arg::Real(*number),
        Given::Text(text) => Arg::Text(text.as_bytes()),
        Given::Json(text) => Arg::Json(text.as_bytes()),
        Given::Blob(bytes) => Arg::Blob(bytes),
    }
}

fn given(answer: Answer) -> Given {
    match answer {
        Answer::Null => Given::Null,
        Answer::Integer(number) => Given::Integer(number),
        Answer::Real(number) => Given::Real(number),
        Answer::Text(text) | Answer::Json(text) => {
            Given::Text(String::from_utf8_lossy(&text).into_owned())
        }
        Answer::Blob(bytes) => Given::Blob(bytes),
    }
}

fn rows(context: &mut Context, call: &Call) -> Result<Vec<Vec<Given>>, Error> {
    let args: Vec<Arg<'_>> = call.args.iter().map(arg).collect();
    let is_json = |answer: &Answer| i64::from(matches!(answer, Answer::Json(_)));
    if !call.is_table() {
        let mut all = FUNCTIONS.iter().chain([&ARROW, &LONG_ARROW]);
        let function = all
            .find(|function| function.name == call.name)
            .expect("a function");
        let answer = function.call(context, &args)?;
        return Ok(vec![vec![
            given(answer.clone()),
            Given::Integer(is_json(&answer)),
        ]]);
    }
    let (mut all, mut cursor) = (
        Vec::new(),
        Rows::first(args[0], args.get(1).copied(), call.name == "json_tree")?,
    );
    while let Some(rows) = &mut cursor {
        let subtype = Ok(Given::Integer(i64::from(b'J') * is_json(&rows.column(1)?)));
        let values = (0..COLUMNS.len()).map(|index| rows.column(index).map(given));
        all.push(values.chain([subtype]).collect::<Result<_, _>>()?);
        if !rows.advance()? {
            cursor = None;
        }
    }
    Ok(all)
}

fn answer(context: &mut Context, call: &Call) -> Outcome {
    rows(context, call).map_err(|error| error.to_string())
}

fn call(name: &str, args: &[&str]) -> Call {
    let args = args
        .iter()
        .map(|text| Given::Text((*text).into()))
        .collect();
    Call {
        name: name.into(),
        args,
    }
}

/// SQLite takes the bytes of `'"'` for JSONB, which it prints as malformed JSON, and the byte 0xFF for the label `\u0000`.
fn has_no_right_answer(call: &Call) -> bool {
    let is_blob = |at: usize, bytes: &[u8]| call.args.get(at) == Some(&Given::Blob(bytes.into()));
    is_blob(0, b"'\"'") || call.name.starts_with("->") && is_blob(1, b"\xff")
}

#[test]
fn generated_calls_give_the_answers_of_sqlite() {
    let sqlite = rusqlite::Connection::open_in_memory().unwrap();
    sqlite.set_prepared_statement_cache_capacity(1000);
    let (mut context, mut calls) = (Context::new(|_| true), BTreeMap::new());
    let (mut differences, mut excused) = (0, 0);
    for seed in seeds(0, sized(1_000, 1_000, 50_000)) {
        let mut chain = Chain::new(&sqlite, seed);
        for _ in 0..25 {
            let (call, theirs) = chain.call();
            let ours = answer(&mut context, &call);
            if ours != theirs && has_no_right_answer(&call) {
                excused += 1;
            } else if ours != theirs {
                let (ours, theirs) = (format!("{ours:?}"), format!("{theirs:?}"));
                println!(
                    "{}: {:.900};\n  ours   {ours:.600}\n  SQLite {theirs:.600}",
                    repeat(seed),
                    call.statement()
                );
                differences += 1;
                assert!(differences < 20, "the statements are above");
            }
            *calls.entry(call.name).or_insert(0_u64) += 1;
        }
    }
    let total: u64 = calls.values().sum();
    // Even the messages of errors are compared, so no call is skipped.
    Cases {
        compared: total - excused,
        excused,
        ..Cases::default()
    }
    .require(0, 1);
    assert_eq!(differences, 0, "the statements are above");
    assert!(
        FUNCTIONS
            .iter()
            .all(|function| calls.contains_key(function.name))
    );
}

#[test]
fn damaged_jsonb_gives_an_answer_or_malformed_json() {
    let sqlite = rusqlite::Connection::open_in_memory().unwrap();
    let mut context = Context::new(|_| true);
    for seed in seeds(0, sized(300, 300, 30_000)) {
        let mut chain = Chain::new(&sqlite, seed);
        for _ in 0..25 {
            let (mut call, _) = chain.call();
            let place = if call.name.ends_with("patch") {
                chain.below(2)
            } else {
                0
            };
            if let Some(document) = call.args.get_mut(place) {
                *document = chain.damaged();
            }
            let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                rows(&mut context, &call)
            }));
            assert!(
                outcome.is_ok_and(|rows| rows != Err(Error::TooBig)),
                "seed {seed}: {}",
                call.statement()
            );
        }
    }
}

#[test]
fn nesting_has_the_limit_of_sqlite() {
    let sqlite = rusqlite::Connection::open_in_memory().unwrap();
    let mut context = Context::new(|_| true);
    for depth in [999, 1000, 1001, 100_000] {
        let text = "{\"a\":".repeat(depth) + "1" + &"}".repeat(depth);
        let names = ["json", "jsonb", "json_valid", "json_error_position"];
        let calls = names.map(|name| call(name, &[&text]));
        for call in calls
            .into_iter()
            .chain([call("jsonb_patch", &[&text, &text])])
        {
            let theirs = ask(&sqlite, &call.statement(), &[]);
            assert!(
                answer(&mut context, &call) == theirs,
                "{} at depth {depth}",
                call.name
            );
        }
    }
}

#[test]
fn a_path_of_any_length_needs_no_stack() {
    let (mut context, path) = (
        Context::new(|_| true),
        "$".to_owned() + &"[0]".repeat(100_000),
    );
    let deep = answer(&mut context, &call("json_set", &["[]", &path, "x"])).unwrap();
    assert!(deep[0][0] == Given::Text("[".repeat(100_000) + "\"x\"" + &"]".repeat(100_000)));
}

#[test]
fn results_that_multiply_their_arguments_ask_first() {
    let mut context = Context::new(|bytes| bytes < 10_000);
    let deep = "[".repeat(500) + &"]".repeat(500);
    let many: Vec<&str> = [&*deep].into_iter().chain(["$"; 20]).collect();
    for call in [
        call("json_pretty", &[&deep]),
        call("json_extract", &many),
        call("json_array", &[&*deep; 20]),
    ] {
        assert_eq!(
            rows(&mut context, &call),
            Err(Error::TooBig),
            "{}",
            call.name
        );
    }
}
