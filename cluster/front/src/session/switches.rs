//! The PRAGMAs that a Hrana stream can switch on although the engine lacks them.
//!
//! While one is on, the stream's statements carry a mark. The gate rewrites or refuses those whose result the setting changes.

use tidegate_engine::statement_gate::{
    CASE_SENSITIVE_LIKE, LEGACY_ALTER_TABLE, RECURSIVE_TRIGGERS,
};

/// One such PRAGMA.
pub(super) struct Switch {
    pub name: &'static str,
    mark: &'static str,
    /// The queries that read it while it is off, and on.
    queries: [&'static str; 2],
}

/// In the order in which the gate expects their marks.
pub(super) const ALL: [Switch; 3] = [
    Switch {
        name: "legacy_alter_table",
        mark: LEGACY_ALTER_TABLE,
        queries: [
            "SELECT 0 AS legacy_alter_table",
            "SELECT 1 AS legacy_alter_table",
        ],
    },
    Switch {
        name: "recursive_triggers",
        mark: RECURSIVE_TRIGGERS,
        queries: [
            "SELECT 0 AS recursive_triggers",
            "SELECT 1 AS recursive_triggers",
        ],
    },
    Switch {
        name: "case_sensitive_like",
        mark: CASE_SENSITIVE_LIKE,
        queries: [
            "SELECT 0 AS case_sensitive_like",
            "SELECT 1 AS case_sensitive_like",
        ],
    },
];

/// Which of [`ALL`] are on.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Switches(pub(super) [bool; ALL.len()]);

impl Switches {
    pub(super) fn any(self) -> bool {
        self.0.contains(&true)
    }

    /// True while `case_sensitive_like` is on.
    pub(super) fn concern_queries(self) -> bool {
        matches!(self.0, [.., true])
    }

    /// The text of a statement with the marks of those that are on.
    pub(super) fn mark(self, sql: &str) -> String {
        let on = ALL.iter().zip(self.0).filter(|(_, is_on)| *is_on);
        on.fold(sql.to_owned(), |sql, (switch, _)| sql + switch.mark)
    }

    /// Sets the switch at an index of [`ALL`], or reads it if `value` is empty. Returns the text that runs for that.
    pub(super) fn apply(&mut self, index: usize, value: &str) -> &'static str {
        if value.is_empty() {
            return ALL[index].queries[usize::from(self.0[index])];
        }
        let is_word = ["on", "yes", "true"]
            .iter()
            .any(|word| value.eq_ignore_ascii_case(word));
        self.0[index] = is_word || value.parse::<i64>().is_ok_and(|number| number != 0);
        ""
    }
}
