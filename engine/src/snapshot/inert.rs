//! The form of quarantined SQL, which changes nothing when a program runs it.
//!
//! Its statements name rows by row ids that may belong to newer rows. So each of their lines is a comment, which also
//! holds for a program that goes on after an error. The only statement fails, so that nobody takes a run for a recovery.

/// The first lines of a file.
pub const HEAD: &str = "-- Tidegate quarantine 2\n\
    -- The statements are the lines that begin with `-- > `. Do not run them on the live database as they are:\n\
    -- their row ids may belong to newer rows, which they would replace or delete.\n\
    SELECT * FROM \"a quarantine file is not run: copy the rows that you need from it\";";

/// Each line of a statement begins with this.
const PREFIX: &str = "-- > ";

/// Up to release 0.5.0, the files of a failover and of a repair began with these words, and their statements ran.
const RUNNABLE_HEADS: [&str; 2] = [
    "-- Tidegate quarantine 1",
    "-- These rows were overwritten by a repair at position ",
];

/// Turns each line of a statement into a comment. Removing the prefixes gives the same bytes back.
pub fn comment_out(statement: &str) -> String {
    format!(
        "{PREFIX}{}",
        statement.replace('\n', &format!("\n{PREFIX}"))
    )
}

/// Returns true for the unedited text of a file that an earlier release has quarantined.
pub fn is_runnable_quarantine(text: &str) -> bool {
    RUNNABLE_HEADS.iter().any(|head| text.starts_with(head))
}
