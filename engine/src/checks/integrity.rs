//! The engine's integrity check, as a value.
//!
//! It walks every page of the file, follows every b-tree, and compares each index with its
//! table: entries that are missing, too many or out of order, and broken UNIQUE and NOT NULL
//! rules. The digest looks at tables only, so this is what proves indexes.
//!
//! The engine checks the whole file or nothing: its PRAGMA takes a number of problems, not
//! the name of a table. It reads everything, so the background runs it at a low rate.

use crate::adapter::Reads;
use crate::error::Result;
use crate::sentences::Flaw;

/// Problems that one check reports at most.
const PROBLEMS_MAX: usize = 100;

/// What a check found.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Integrity {
    /// One sentence of the engine for each problem; empty for a healthy file.
    pub problems: Vec<String>,
}

impl Integrity {
    /// True when nothing was found.
    pub fn is_ok(&self) -> bool {
        self.problems.is_empty()
    }

    /// The first problems in one line, for messages.
    pub fn summary(&self) -> String {
        match self.problems.as_slice() {
            [] => "ok".to_owned(),
            [only] => only.clone(),
            [first, rest @ ..] => format!("{first} (and {} more)", rest.len()),
        }
    }
}

/// Checks the whole file as the reader sees it. An error that the check itself meets, such
/// as a page that is no page, is a problem of the file and reported as one.
pub fn check(source: &mut impl Reads) -> Result<Integrity> {
    ask(source, "integrity_check", PROBLEMS_MAX, is_problem)
}

/// Does the same, but leaves out rows that break a rule and pages without an owner, which all copies may share. A copy is
/// judged alike where it is made and where it arrives.
pub(crate) fn check_for_damage(source: &mut impl Reads) -> Result<Integrity> {
    let is_damage = |line: &str| is_problem(line) && Flaw::of(line) == Flaw::Other;
    let mut found = check(source)?;
    let is_cut_off = found.problems.len() >= PROBLEMS_MAX;
    found.problems.retain(|it| is_damage(it));
    match is_cut_off && found.is_ok() {
        true => ask(source, "integrity_check", u32::MAX as usize, is_damage),
        false => Ok(found),
    }
}

/// The same without comparing indexes with their tables, which reads the file in its order.
pub(crate) fn quick_check(source: &mut impl Reads) -> Result<Integrity> {
    ask(source, "quick_check", PROBLEMS_MAX, is_problem)
}

fn ask(
    source: &mut impl Reads,
    pragma: &str,
    limit: usize,
    counts: impl Fn(&str) -> bool,
) -> Result<Integrity> {
    let mut problems = Vec::new();
    let sql = format!("PRAGMA {pragma}({limit})");
    let outcome = source.read(&sql, &[], |row| {
        let said = row.get(0).as_text().unwrap_or("an unspecified problem");
        let room = PROBLEMS_MAX - problems.len();
        problems.extend(
            said.lines()
                .filter(|l| counts(l))
                .take(room)
                .map(str::to_owned),
        );
        Ok(())
    });
    match outcome {
        Ok(()) => Ok(Integrity { problems }),
        Err(crate::Error::Corrupt(message) | crate::Error::Panicked(message)) => {
            problems.push(message);
            Ok(Integrity { problems })
        }
        Err(other) => Err(other),
    }
}

/// The engine heads its list of page problems with the name of the database.
fn is_problem(line: &str) -> bool {
    line != "ok" && !line.is_empty() && !line.starts_with("*** in database")
}
