//! The inventory agrees with the source, so that a workaround cannot be added without a case.

use std::collections::BTreeMap;
use std::path::Path;

use regex::Regex;

use super::case::{self, Case};

const GUARD: &str = "adapter/edited_schema.rs";
/// These files list the functions that replace the engine's.
const REPLACING: [&str; 3] = [
    "adapter/corrected.rs",
    "adapter/moments.rs",
    "adapter/percentiles.rs",
];

/// The engine has no fault in these. They are replaced so that indexes keep their results with any compiler.
const KEPT: [&str; 2] = ["acosh", "asinh"];

/// The texts of the files in `engine/src`, by their paths.
type Sources = BTreeMap<String, String>;

#[test]
fn each_workaround_in_the_source_has_a_case() {
    let problems = problems(&sources());
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn a_new_workaround_without_a_case_is_reported() {
    for (path, text, report) in [
        ("adapter/new.rs", "", "adapter/new.rs has no case"),
        (
            "threads/new.rs",
            "//! Rows.\n//!\n//! The engine loses some.",
            "threads/new.rs has no case",
        ),
        (
            "adapter/corrected.rs",
            "    (\"sign\", 1, 1, SIGN),",
            "sign() has no case",
        ),
        (
            "adapter/reads.rs",
            "Edit::Index(index)",
            "adapter/reads.rs has no case",
        ),
        ("adapter/keys.rs", "inner.with_schema_mut(swap)", "bypasses"),
        (
            "adapter/keys.rs",
            "",
            "adapter/keys.rs#reordered does not exist",
        ),
    ] {
        let mut sources = sources();
        sources.insert(path.to_owned(), text.to_owned());
        let found = problems(&sources).concat();
        assert!(found.contains(report), "{report}: {found}");
    }
}

fn problems(sources: &Sources) -> Vec<String> {
    let (cases, exempt) = (case::read("cases.sql"), case::read("exempt.txt"));
    let cases = Case::all(&cases);
    let exempt = Vec::from_iter(
        exempt
            .lines()
            .filter(|it| !it.starts_with('#'))
            .flat_map(str::split_whitespace),
    );
    let places = Vec::from_iter(cases.iter().flat_map(|case| &case.places));
    let mut problems = functions_without_case(sources, &cases);
    for place in places.iter().copied().chain(&exempt) {
        let (path, item) = place.split_once('#').unwrap_or((place, ""));
        if !sources.get(path).is_some_and(|text| text.contains(item)) {
            problems.push(format!("{place} does not exist: update the inventory"));
        }
    }
    for (path, text) in sources.iter().filter(|(path, _)| *path != GUARD) {
        if text.contains("with_schema_mut") {
            problems.push(format!("{path} bypasses the guard in {GUARD}"));
        }
        let is_adapter = path.starts_with("adapter");
        let edits =
            is_adapter && (text.contains("Edit::") || text.contains("change_schema_for_good"));
        let is_suspect = (is_adapter || describes_engine(text)) && !exempt.contains(&path.as_str());
        if (edits || is_suspect) && !places.iter().any(|it| it.starts_with(path)) {
            problems.push(format!("{path} has no case in cases.sql; if it works around no fault, list it in exempt.txt"));
        }
    }
    problems
}

fn functions_without_case(sources: &Sources, cases: &[Case<'_>]) -> Vec<String> {
    let entry = Regex::new(r#"(?m)^ +\(\s*"([a-z0-9_]+)","#).unwrap();
    let mut problems = Vec::new();
    for path in REPLACING {
        let cases = cases
            .iter()
            .filter(|it| it.places.iter().any(|it| it.starts_with(path)));
        let wrong = Vec::from_iter(
            cases
                .flat_map(|it| &it.steps)
                .filter(|it| it.engine.is_some()),
        );
        for found in entry.captures_iter(&sources[path]) {
            let call = format!("{}(", &found[1]);
            if !KEPT.contains(&&found[1]) && !wrong.iter().any(|step| step.sql.contains(&call)) {
                problems.push(format!("{call}) has no case in cases.sql"));
            }
        }
    }
    problems
}

/// True if the engine is the subject of a sentence in the module's head, which is how workarounds are explained.
fn describes_engine(text: &str) -> bool {
    let head: String = text
        .lines()
        .map_while(|it| it.strip_prefix("//!"))
        .collect();
    ["The engine", "When the engine", "which the engine", "Turso"]
        .iter()
        .any(|it| head.contains(it))
}

fn sources() -> Sources {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let (mut sources, mut open) = (Sources::new(), vec![root.clone()]);
    while let Some(path) = open.pop() {
        let name = path.strip_prefix(&root).unwrap().to_str().unwrap();
        if path.is_dir() {
            open.extend(path.read_dir().unwrap().map(|it| it.unwrap().path()));
        } else if name.ends_with(".rs") && !name.ends_with("tests.rs") {
            sources.insert(name.to_owned(), std::fs::read_to_string(&path).unwrap());
        }
    }
    sources
}
