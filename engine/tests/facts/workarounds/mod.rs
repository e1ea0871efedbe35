//! Each workaround in `engine/src` is still needed: the bare engine has the fault that it makes up for.
//!
//! `cases.sql` is the inventory, and its head describes the format. Its statements run directly on the
//! bare engine, so the workarounds need no switches, and one cannot hide the fault of another (ADR 373).

mod case;
mod coverage;
mod library;
mod runners;

use std::process::{Command, Output};

use tidegate_engine::statement_gate::GateWorkaround;

use case::{Case, Step};

/// Names the case that a child process runs on the bare engine.
const CHILD: &str = "TIDEGATE_TEST_FACTS_CASE";
const ABORTS: &str = "ends the process";

#[test]
fn the_bare_engine_has_the_fault_behind_each_workaround() {
    let text = case::read("cases.sql");
    let cases = Case::all(&text);
    if let Ok(name) = std::env::var(CHILD) {
        runners::of_engine(cases.iter().find(|it| it.name == name).unwrap());
        return;
    }
    let problems = Vec::from_iter(cases.iter().flat_map(problems));
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn a_case_that_does_not_show_its_fault_is_reported() {
    for (body, report) in [
        (
            "SELECT 1; -- engine: 2",
            "X is no longer needed for its case: remove it from x.rs",
        ),
        (
            "SELECT 1; -- engine: 2\nSELECT 3; -- engine: 3 -- right: 4",
            "partly",
        ),
        ("SELECT 1; -- engine: 2 -- right: 3", "has changed"),
        ("SELEKT 1; -- engine: error", "no longer needed"),
        ("SELECT 1; -- engine: 1 -- right: 2", "Tidegate gives"),
        ("SELECT 1;", "shows no fault"),
        ("-- fact: missing", "names no test"),
        ("-- gate: Missing", "no longer needed"),
    ] {
        let text = format!("\n-- ## X\n-- in: x.rs\n{body}");
        let found = problems(&Case::all(&text)[0]).concat();
        assert!(found.contains(report), "{body}: {found}");
    }
}

/// What the signs of one fault have shown.
#[derive(Default)]
struct Findings<'c> {
    signs: usize,
    gone: Vec<&'c str>,
    problems: Vec<String>,
}

fn problems(case: &Case<'_>) -> Vec<String> {
    let mut found = Findings::default();
    for fact in &case.facts {
        let output = run_test(fact, case);
        if !String::from_utf8_lossy(&output.stdout).contains("running 1 test\n") {
            found.problems.push(format!("names no test with {fact}"));
        }
        found.note(fact, !output.status.success());
    }
    for name in &case.gate {
        found.note(
            name,
            GateWorkaround::ALL
                .iter()
                .all(|it| format!("{it:?}") != *name),
        );
    }
    if !case.steps.is_empty() {
        found.run_steps(case);
    }
    let (places, gone) = (case.places.join(", "), found.gone.join(", "));
    found.problems.extend(match found.gone.len() {
        _ if found.signs == 0 => Some("shows no fault".to_owned()),
        0 => None,
        all if all == found.signs => Some(format!(
            "is no longer needed for its case: remove it from {places}"
        )),
        _ => Some(format!(
            "is partly needed: remove from {places} what concerns {gone}"
        )),
    });
    Vec::from_iter(
        found
            .problems
            .iter()
            .map(|it| format!("{} {it}", case.name)),
    )
}

impl<'c> Findings<'c> {
    fn note(&mut self, sign: &'c str, is_gone: bool) {
        self.signs += 1;
        self.gone.extend(is_gone.then_some(sign));
    }

    fn run_steps(&mut self, case: &Case<'c>) {
        let mut right = runners::of_sqlite(case);
        for (step, right) in case.steps.iter().zip(&mut right) {
            if let Some(stated) = step.right {
                stated.clone_into(right);
            }
        }
        if !case.is_bare {
            for ((step, ours), right) in
                case.steps.iter().zip(runners::of_session(case)).zip(&right)
            {
                if !agree(&ours, right) {
                    let sql = step.sql;
                    self.problems.push(format!(
                        "is wrong: Tidegate gives [{ours}], not [{right}], for {sql}"
                    ));
                }
            }
        }
        if let Some(step) = case.steps.iter().find(|it| it.engine == Some(ABORTS)) {
            let output = run_test("the_bare_engine_has_the_fault_behind_each_workaround", case);
            return self.note(step.sql, output.status.code().is_some());
        }
        for ((step, bare), right) in case.steps.iter().zip(runners::of_engine(case)).zip(&right) {
            self.judge(step, &bare, right);
        }
    }

    fn judge(&mut self, step: &Step<'c>, bare: &str, right: &str) {
        let (sql, is_right) = (step.sql, agree(bare, right));
        if step.engine.is_some() {
            self.note(sql, is_right);
        }
        if !is_right && !step.engine.is_some_and(|known| bare.starts_with(known)) {
            self.problems.push(format!(
                "has changed: the engine gives [{bare}], not [{right}], for {sql}"
            ));
        }
    }
}

/// The wording of errors is not compared.
fn agree(one: &str, other: &str) -> bool {
    one == other || one.starts_with("error") && other.starts_with("error")
}

/// Runs a test of this binary in a process of its own. A core dump goes into a temporary directory.
fn run_test(name: &str, case: &Case<'_>) -> Output {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.arg(format!("::{name}")).env(CHILD, case.name);
    command
        .env("TMPDIR", dir.path())
        .current_dir(&dir)
        .output()
        .unwrap()
}
