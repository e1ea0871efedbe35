//! Judges which of two histories has gone on after they met (G46). No I/O.

use super::guarantees::{Epoch, Keys};

/// The rows that tell two histories apart. Each was acknowledged in only one of them.
#[derive(Debug, Clone, Default)]
pub struct Rivals {
    /// These were acknowledged in the history that must go on.
    pub winning: Keys,
    /// These were acknowledged in the history that must give way.
    pub losing: Keys,
}

impl Rivals {
    /// Takes the rows that are live after the meeting, and the epochs that have begun since the histories parted.
    pub(super) fn judge(&self, live: &Keys, epochs: &[&Epoch]) -> Result<(), String> {
        let (lacking, revived) = (&self.winning - live, &self.losing & live);
        if !revived.is_empty() {
            return Err(format!(
                "the wrong history has won: {} of its {} rows are live, and {} of the other's {} are lost",
                revived.len(),
                self.losing.len(),
                lacking.len(),
                self.winning.len()
            ));
        }
        if !lacking.is_empty() {
            return Err(format!("the winning history has lost {lacking:?}"));
        }
        match epochs.iter().any(|it| it.records_rollback()) {
            true => Ok(()),
            false => Err(format!(
                "no epoch records that a history has given way: {epochs:?}"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_winner_is_whole_and_the_loser_is_gone_with_a_record() {
        let rivals = Rivals {
            winning: [1, 2].into(),
            losing: [3].into(),
        };
        let recorded = "elected by the members, after a rollback: n3 has left another history";
        for (live, why, expected) in [
            (&[1, 2][..], recorded, None),
            (&[3], recorded, Some("the wrong history has won")),
            (&[1, 2, 3], recorded, Some("the wrong history has won")),
            (&[1], recorded, Some("the winning history has lost")),
            (&[1, 2], "elected by the members", Some("no epoch records")),
        ] {
            let epoch = Epoch {
                epoch: 5,
                first_seq: 9,
                why: why.to_owned(),
            };
            let verdict = rivals.judge(&live.iter().copied().collect(), &[&epoch]);
            match expected {
                Some(text) => assert!(verdict.unwrap_err().starts_with(text), "{live:?}"),
                None => assert_eq!(verdict, Ok(())),
            }
        }
    }
}
