//! The PRAGMAs that a Hrana stream can switch on although the engine lacks them.
//!
//! While one is on, the stream's statements carry it as an option. The gate rewrites or refuses those whose result the setting changes.

use tidegate_engine::statement_options;

/// One such PRAGMA.
pub(super) struct Switch {
    pub name: &'static str,
    /// The queries that read it while it is off, and on.
    queries: [&'static str; 2],
}

/// A baton lists them in this order.
pub(super) const ALL: [Switch; 3] = [
    Switch {
        name: "legacy_alter_table",
        queries: [
            "SELECT 0 AS legacy_alter_table",
            "SELECT 1 AS legacy_alter_table",
        ],
    },
    Switch {
        name: "recursive_triggers",
        queries: [
            "SELECT 0 AS recursive_triggers",
            "SELECT 1 AS recursive_triggers",
        ],
    },
    Switch {
        name: "case_sensitive_like",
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

    /// Returns them as the engine takes them.
    pub(super) fn as_option(self) -> statement_options::Switches {
        let [legacy_alter_table, recursive_triggers, case_sensitive_like] = self.0;
        statement_options::Switches {
            legacy_alter_table,
            recursive_triggers,
            case_sensitive_like,
        }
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
