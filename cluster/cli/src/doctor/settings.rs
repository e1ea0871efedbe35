//! The rule that asks whether the nodes agree on the settings that they must share.

use std::collections::BTreeMap;

use super::facts::Cluster;
use super::findings::Findings;
use super::findings::Level::Warning;

/// The checks `copies` and `lease` report these keys.
const OF_OTHER_CHECKS: [&str; 3] = ["cluster.ack", "cluster.ack_when_alone", "cluster.lease"];

/// Each key is compared among the nodes that report it.
pub(super) fn agreement(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let mut keys: BTreeMap<&str, BTreeMap<u32, Vec<&str>>> = BTreeMap::new();
    for (node, setup) in cluster.all_setups() {
        for (key, digest) in &setup.digests {
            let sides = keys.entry(key.as_str()).or_default();
            sides.entry(*digest).or_default().push(node.name.as_str());
        }
    }
    keys.retain(|_, sides| sides.len() > 1);
    for (key, sides) in &keys {
        if !OF_OTHER_CHECKS.contains(key) {
            let problem = format!("The nodes disagree on `{key}`: {}.", describe(sides));
            let remedy = format!("Give `{key}` the same value on every node.");
            found.add(Warning, None, &problem, &remedy);
        }
    }
    let have_all_told = cluster.all_setups().all(|(_, it)| !it.digests.is_empty());
    (keys.is_empty() && have_all_told && cluster.nodes.len() > 1)
        .then(|| "the nodes agree where they must".to_owned())
}

fn describe(sides: &BTreeMap<u32, Vec<&str>>) -> String {
    let mut texts = Vec::new();
    for names in sides.values() {
        let mut names = names.clone();
        names.sort_unstable();
        texts.push(names.join(", "));
    }
    texts.sort_unstable();
    texts.join(" against ")
}
