//! What a write waits for, as follows from `cluster.ack`, `cluster.ack_when_alone` and the cluster's shape.

use crate::config::ClusterConfig;

/// What a primary is to wait for before it acknowledges a write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Asked {
    /// A write waits for so many replicas.
    pub ack: u64,
    /// While fewer are available, a write waits for those.
    pub goes_on: bool,
}

impl Asked {
    /// Applies the settings to a cluster in which so many members hold data and may become the primary.
    pub fn of(cluster: &ClusterConfig, data_members: usize) -> Self {
        Self::by(cluster.ack, cluster.goes_on, data_members)
    }

    /// Does the same with the values of the two settings, where `None` stands for `auto`.
    pub fn by(ack: Option<u64>, goes_on: Option<bool>, data_members: usize) -> Self {
        let (ack, goes_on) = match (ack, data_members) {
            (Some(ack), _) => (ack, goes_on.unwrap_or(false)),
            // A lone survivor asks for the replica that it lacks, and so raises the alarm.
            (None, ..=1) => (1, true),
            (None, 2) => (1, goes_on.unwrap_or(true)),
            (None, _) => (data_members as u64 / 2, goes_on.unwrap_or(false)),
        };
        Self { ack, goes_on }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_of_three_or_more_data_members_holds_each_write_and_a_number_keeps_its_meaning() {
        let asked = |ack, goes_on, members| {
            let asked = Asked::by(ack, goes_on, members);
            (asked.ack, asked.goes_on)
        };
        assert_eq!(
            [1, 2, 3, 4, 5, 7].map(|members| asked(None, None, members)),
            [
                (1, true),
                (1, true),
                (1, false),
                (2, false),
                (2, false),
                (3, false)
            ]
        );
        assert_eq!(asked(None, Some(false), 2), (1, false));
        assert_eq!(asked(None, Some(false), 1), (1, true));
        assert_eq!(asked(None, Some(true), 3), (1, true));
        assert_eq!(asked(Some(1), None, 2), (1, false));
        assert_eq!(asked(Some(0), None, 5), (0, false));
    }
}
