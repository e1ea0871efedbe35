//! Metrics of what the node's engines do that is costly.

use tidegate_engine::effort::{COMPILATIONS, CONNECTIONS, OPENINGS};

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>) -> std::fmt::Result {
    let counts = [
        ("openings", "Database files opened", &OPENINGS),
        ("connections", "Connections to the engine", &CONNECTIONS),
        ("compilations", "Statements compiled", &COMPILATIONS),
    ];
    counts.into_iter().try_for_each(|(name, help, count)| {
        out.counters(&format!("engine_{name}"), help, [(vec![], count.get())])
    })
}
