//! Clusters that decide by majority who leads, and everything that can happen to their primary.

use anyhow::Result;
use tidegate_e2e::managed::drill::{Drill, Fault};

#[test]
fn three_nodes_lose_nothing_whatever_happens_to_their_primary() -> Result<()> {
    let drill = Drill {
        name: "managed, three nodes",
        members: &["n1", "n2", "n3"],
        ack: "1",
        goes_on: false,
        faults: Fault::ALL,
        seed: 1,
    };
    drill.in_a_lab()
}

#[test]
fn two_nodes_and_a_witness_lose_nothing_whatever_happens_to_their_primary() -> Result<()> {
    let drill = Drill {
        name: "managed, two nodes and a witness",
        members: &["n1", "n2", "w"],
        ack: "1",
        goes_on: false,
        faults: Fault::ALL,
        seed: 2,
    };
    drill.in_a_lab()
}

#[test]
fn without_acknowledgements_whatever_a_failover_loses_is_quarantined() -> Result<()> {
    let drill = Drill {
        name: "managed, three nodes, ack = 0",
        members: &["n1", "n2", "n3"],
        ack: "0",
        goes_on: false,
        faults: Fault::ALL,
        seed: 3,
    };
    drill.in_a_lab()
}
