//! Says what the name of a migration file tells about it.

use std::collections::BTreeSet;

use tidegate_databases::migration_text::{UNDO_WORDS, digits_of, version_of};
use time::OffsetDateTime;
use time::format_description::well_known::Iso8601;

/// Tells whether a name in lower case follows a tool's convention for undo files, or has a forward twin.
pub(super) fn is_undo(stem: &str, stems: &BTreeSet<String>) -> bool {
    let is_flyway = stem.strip_prefix('u').is_some_and(|rest| {
        rest.starts_with(|it: char| it.is_ascii_digit()) && rest.contains("__")
    });
    let has_twin = stem.rsplit_once(['_', '-']).is_some_and(|(base, word)| {
        UNDO_WORDS.contains(&word)
            && ["", "_up", "-up"]
                .iter()
                .any(|end| stems.contains(&format!("{base}{end}")))
    });
    // Postgrator has the direction after the number, and golang-migrate at the end. The title then says nothing.
    let has_word = match stem.split('.').nth(1) {
        Some("undo") if stem[digits_of(stem).len()..].starts_with(".undo") => true,
        _ if stem.ends_with(".up") => false,
        Some("do") => false,
        _ => stem.split('.').any(|it| UNDO_WORDS.contains(&it)),
    };
    is_flyway || has_twin || has_word
}

pub(super) fn may_be_undo(stem: &str) -> bool {
    let mut words = stem
        .split(|it: char| !it.is_alphabetic())
        .filter(|it| !it.is_empty());
    let ends = [words.next(), words.next_back()];
    ends[1] != Some("up") && ends.iter().flatten().any(|it| UNDO_WORDS.contains(it))
}

/// Tells whether a file that is not SQL holds settings of a migration, or may be one in another language.
pub(super) fn is_for_a_tool(name: &str) -> bool {
    const NOT_RUN: &str = "md txt json pdf png svg log bak orig pyc";
    let (stem, ending) = name.rsplit_once('.').unwrap_or((name, ""));
    let is_inert = ending.ends_with('~') || NOT_RUN.split(' ').any(|it| it == ending);
    ending == "conf" || !version_of(stem).is_empty() && !is_inert
}

/// Drizzle begins the name of a folder with the time in UTC.
pub(super) fn time_of(name: &str) -> Option<i64> {
    let text = format!("{}T{}Z", name.get(..8)?, name.get(8..14)?);
    Some(
        OffsetDateTime::parse(&text, &Iso8601::DEFAULT)
            .ok()?
            .unix_timestamp()
            * 1000,
    )
}
