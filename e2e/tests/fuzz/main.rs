//! The fuzz targets, for a few seconds at every change.
//!
//! `cargo fuzz` finds inputs; this keeps them. Each target runs on its committed corpus, and
//! on mutations of it that a seed chooses. The long runs are described in `e2e/fuzz/README.md`.

#[path = "../../fuzz/src/lib.rs"]
mod targets;

mod hello;
mod mutate;
mod mutate_sql;
mod seeds;
mod watch;

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Instant;

use tidegate_e2e::rng::Rng;
use tidegate_e2e::sizes::{first_seed, number, sized};
use tidegate_engine::STACK_BYTES;

use mutate_sql::Sql;
use watch::Watch;

/// Returns the number of mutations of each target.
fn mutations() -> u64 {
    sized(1_000, 30_000, 300_000)
}

/// Mutations of MySQL's text are longer, and are read in several modes.
fn sql_mutations() -> u64 {
    sized(1_000, 4_000, 50_000)
}

/// What one target is fed with.
struct Feed {
    name: &'static str,
    body: targets::Body,
    corpus: Vec<Vec<u8>>,
    dictionary: Vec<Vec<u8>>,
    /// For MySQL's text: so many of a hundred mutations change whole tokens.
    sql: Option<(Sql, u64)>,
}

#[test]
fn nobody_gets_in_by_changing_a_token() {
    feed("access").run();
}

#[test]
fn the_gate_keeps_its_promises_for_any_text() {
    feed("gate").run();
}

#[test]
fn a_batch_of_any_bytes_is_read_exactly_or_refused() {
    feed("batch").run();
}

#[test]
fn a_handshake_of_any_bytes_is_judged_by_the_openings() {
    feed("handshake").run();
}

#[test]
fn a_request_of_any_bytes_is_taken_exactly_or_refused() {
    feed("hrana").run();
}

#[test]
fn mysql_packets_of_any_bytes_are_read_within_their_bounds() {
    feed("mysql_packets").run();
}

#[test]
fn mysql_scanner_and_parser_agree_on_any_text() {
    feed("mysql_scanner").by_tokens(40).run();
}

#[test]
fn mysql_translator_gives_any_text_a_plan_or_a_refusal() {
    let inputs = feed("mysql_translator").by_tokens(90).run();
    let translated = targets::mysql_translator::TRANSLATED.load(Ordering::Relaxed);
    eprintln!("{translated} of them were translated");
    assert!(translated > inputs / 10, "most inputs end in the parser");
}

/// The corpus holds one well-formed input of each kind, so that mutations begin close to what
/// is let through. `UPDATE_CORPUS=1` writes them.
#[test]
fn the_corpus_holds_every_well_formed_seed() {
    for (name, _) in targets::TARGETS {
        let folder = corpus_folder(name);
        for (seed, bytes) in seeds::of(name) {
            let path = folder.join(seed);
            if std::env::var_os("UPDATE_CORPUS").is_some() {
                std::fs::create_dir_all(&folder).expect("a folder");
                std::fs::write(&path, &bytes).expect("written");
            }
            let there = std::fs::read(&path).unwrap_or_default();
            assert!(
                there == bytes,
                "{} is stale: UPDATE_CORPUS=1",
                path.display()
            );
        }
    }
}

fn feed(name: &'static str) -> Feed {
    let (_, body) = targets::TARGETS
        .into_iter()
        .find(|(known, _)| *known == name)
        .expect("a target");
    let mut files: Vec<_> = std::fs::read_dir(corpus_folder(name))
        .expect("a corpus")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    files.sort();
    let language = name.split('_').next().unwrap_or(name);
    let dictionary =
        std::fs::read_to_string(fuzz_folder().join(format!("dictionaries/{language}.dict")));
    Feed {
        name,
        body,
        corpus: files
            .iter()
            .map(|file| std::fs::read(file).expect("a file"))
            .collect(),
        dictionary: dictionary
            .as_deref()
            .map(mutate::dictionary)
            .unwrap_or_default(),
        sql: None,
    }
}

impl Feed {
    /// Each line of the corpus is a statement, and is mutated by itself.
    fn by_tokens(mut self, percent: u64) -> Self {
        let lines = self.corpus.iter().flat_map(|f| f.split(|b| *b == b'\n'));
        let lines: Vec<_> = lines.filter(|l| !l.is_empty()).map(Vec::from).collect();
        self.sql = Some((Sql::new(&lines, &self.dictionary), percent));
        self.corpus = lines;
        self
    }

    /// Runs with as much stack as a node has, and gives the number of inputs.
    fn run(&self) -> u64 {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let ran = std::thread::scope(|scope| {
            let running = thread.spawn_scoped(scope, || self.run_here());
            running.expect("a thread").join()
        });
        ran.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    fn run_here(&self) -> u64 {
        let inputs = self.sql.as_ref().map_or(mutations(), |_| sql_mutations());
        let mut watch = std::env::var_os("FUZZ_INPUT_MS").map(|_| Watch::new(self.name));
        let mut rng = Rng::new(first_seed(1));
        for input in &self.corpus {
            self.one(input);
        }
        let since = Instant::now();
        for _ in 0..inputs {
            let input = match &self.sql {
                Some((sql, percent)) if rng.percent(*percent) => sql.mutated(&mut rng),
                _ => mutate::mutated(&mut rng, &self.corpus, &self.dictionary),
            };
            match &mut watch {
                Some(watch) => watch.run(&input, || self.one(&input)),
                None => self.one(&input),
            }
        }
        eprintln!("{}: {inputs} inputs in {:.0?}", self.name, since.elapsed());
        if let Some(watch) = watch {
            watch.finish();
        }
        inputs
    }

    /// Shows the input if the body panics, in a form that can be pasted.
    fn one(&self, input: &[u8]) {
        let outcome = std::panic::catch_unwind(|| (self.body)(input));
        if let Err(panic) = outcome {
            eprintln!("target {}, input b\"{}\"", self.name, input.escape_ascii());
            std::panic::resume_unwind(panic);
        }
    }
}

fn fuzz_folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("fuzz")
}

fn corpus_folder(name: &str) -> PathBuf {
    fuzz_folder().join("corpus").join(name)
}
