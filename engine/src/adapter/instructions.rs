//! Reads the instructions of a program.
//!
//! The engine does not export their type, so they are told by how they print.

use std::fmt::{self, Debug, Write};

use turso_core as tc;

/// True when a statement can fire a trigger or the action of a foreign key.
pub(super) fn calls_programs(program: &tc::Program) -> bool {
    has_instruction(program, &["Program"])
}

/// True when the statement itself has an instruction of one of these names.
pub(super) fn has_instruction(program: &tc::Program, names: &[&str]) -> bool {
    let mut word = String::new();
    program.insns.iter().any(|(instruction, _)| {
        word.clear();
        write!(FirstWord(&mut word), "{instruction:?}").ok();
        names.contains(&word.as_str())
    })
}

/// How a statement and the programs that it calls search, scan and sort: the names of those instructions, each search
/// with the length of its key.
pub(super) fn access_paths(program: &tc::Program) -> Vec<String> {
    let mut paths = Vec::new();
    for (instruction, _) in &program.insns {
        each_word(instruction, |words| match words {
            ["num_regs", count, ..] => paths.push((*count).to_owned()),
            [
                word @ ("Rewind" | "Last" | "SorterOpen" | "SeekGE" | "SeekGT" | "SeekLE"
                | "SeekLT"),
                ..,
            ] => paths.push((*word).to_owned()),
            _ => {}
        });
    }
    paths
}

/// Passes each word of a printed instruction with those that follow it. The print of one that calls programs is
/// larger than they are, so it is never held whole.
pub(super) fn each_word(instruction: &impl Debug, each: impl FnMut(&[&str])) {
    let text = String::new();
    let mut printed = Printed { text, each };
    write!(printed, "{instruction:?}").ok();
    printed.pass(0);
}

/// The end of a print, whose words have not been passed yet.
struct Printed<F> {
    text: String,
    each: F,
}

impl<F: FnMut(&[&str])> Printed<F> {
    const BYTES_MAX: usize = 64 << 10;
    /// A word is passed with at least so many others, and the last of those may be incomplete.
    const AHEAD: usize = 8;

    /// Passes all but so many words.
    fn pass(&mut self, kept: usize) {
        let words = (self.text).split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
        let passed = words.len().saturating_sub(kept);
        (0..passed).for_each(|at| (self.each)(&words[at..]));
        let mut rest = words[passed..].join(" ");
        if words.last().is_some_and(|it| !self.text.ends_with(it)) {
            rest.push(' ');
        }
        self.text = rest;
    }
}

impl<F: FnMut(&[&str])> Write for Printed<F> {
    fn write_str(&mut self, more: &str) -> fmt::Result {
        let blocks = self.text.len() / Self::BYTES_MAX;
        self.text.push_str(more);
        if self.text.len() / Self::BYTES_MAX > blocks {
            self.pass(Self::AHEAD);
        }
        Ok(())
    }
}

/// Ends the printing of an instruction with its first word.
pub(super) struct FirstWord<'t>(pub(super) &'t mut String);

impl Write for FirstWord<'_> {
    fn write_str(&mut self, word: &str) -> fmt::Result {
        self.0.push_str(word);
        Err(fmt::Error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_print_gives_each_word_once_with_those_behind_it() {
        let numbers = Vec::from_iter((0..50_000).map(|it| (it, "a_b")));
        let mut seen = Vec::new();
        each_word(&numbers, |words| {
            if let [number, "a_b", ..] = words {
                seen.push(number.parse::<i32>().unwrap());
            }
        });
        assert_eq!(seen, Vec::from_iter(0..50_000));
    }
}
