//! Who agrees with whom.
//!
//! A consistency check compares each replica with the primary. Those that differ from it are then compared with each
//! other, by digests of their own rows. Only equal digests put two of them into one group.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::exits::Purpose;
use tidegate_engine::{ReadView, Role, names};
use tidegate_node::blocking::blocking;
use tidegate_node::bodies::checks::{Agreement, Agreements, Finding};
use tidegate_node::convergence::TRIES_MAX;
use tidegate_node::status::Verdict;
use tokio_util::sync::CancellationToken;

use super::peers::Question;
use super::{Repairs, Result, Scope, Target};

/// An answer covers so many databases. The others can be asked for by name.
const DATABASES_MAX: usize = 50;

/// How the copies of one database compare with the primary's.
#[derive(Default)]
pub(super) struct Vote {
    /// The primary comes first.
    pub equal: Vec<String>,
    pub differing: Vec<String>,
    pub unknown: Vec<String>,
    /// All differences lie in these tables, if that is known.
    tables: Option<BTreeSet<String>>,
}

/// What a copy holds at a position.
#[derive(Serialize, Deserialize)]
pub(super) struct Digest {
    seq: u64,
    hash: String,
}

impl Vote {
    /// A copy that could not be compared may be on either side.
    pub fn may_outvote_primary(&self) -> bool {
        self.differing.len() + self.unknown.len() > self.equal.len()
    }

    fn note_tables(&mut self, found: Option<&Finding>) {
        let more = found.and_then(Finding::tables).unwrap_or_default().to_vec();
        match &mut self.tables {
            Some(all) if !more.is_empty() && !more.contains(&String::new()) => all.extend(more),
            _ => self.tables = None,
        }
    }
}

impl Repairs {
    /// On the primary: describes each database of which a copy is known to differ.
    pub(super) async fn agreement(&self, scope: Scope) -> Result<Agreements> {
        let mut all = Vec::new();
        for target in self.differing_in(scope).into_iter().take(DATABASES_MAX) {
            let vote = self.vote(target).await?;
            let (mut groups, ungrouped) = self.group(target, &vote).await;
            groups.insert(0, vote.equal.clone());
            all.push(Agreement {
                database: self.label(target),
                primary: self.node(),
                groups,
                ungrouped,
                needs_from: vote.may_outvote_primary(),
                unknown: vote.unknown,
                shard: None,
            });
        }
        Ok(Agreements { databases: all })
    }

    /// Compares anew, because a replica's last `equal` may be older than the difference.
    pub(super) async fn vote(&self, target: Target) -> Result<Vote> {
        let (voters, known) = (self.voters(), self.differing());
        let is_known = |node: &String| known.contains(&(target, node.clone()));
        let is_settled = voters.len() == 1 && voters.iter().all(is_known);
        let verdicts = match is_settled {
            true => Vec::new(),
            false => self.check(Scope::One(target)).await?,
        };
        let mut vote = Vote {
            equal: vec![self.node()],
            tables: Some(BTreeSet::new()),
            ..Vote::default()
        };
        for node in voters {
            let found = verdicts.iter().find(|it| it.node == node);
            let verdict = found.map(|it| it.verdict);
            if verdict == Some(Verdict::Equal) {
                vote.equal.push(node);
            } else if verdict == Some(Verdict::Diverged) || is_settled {
                vote.note_tables(found);
                vote.differing.push(node);
            } else {
                vote.unknown.push(node);
            }
        }
        Ok(vote)
    }

    /// Returns the groups of the replicas that differ, and those that could not be compared with the others.
    async fn group(&self, target: Target, vote: &Vote) -> (Vec<Vec<String>>, Vec<String>) {
        if let [only] = &vote.differing[..] {
            return (vec![vec![only.clone()]], Vec::new());
        }
        for _ in 0..TRIES_MAX {
            let mut asked = Vec::new();
            for node in &vote.differing {
                asked.push(self.ask::<Digest>(node, Question::Digest(target, vote.tables.clone())));
            }
            let digests = join_all(asked).await;
            let mut groups = BTreeMap::<String, Vec<String>>::new();
            let (mut positions, mut silent) = (BTreeSet::new(), Vec::new());
            for (node, digest) in vote.differing.iter().cloned().zip(digests) {
                match digest {
                    Ok(Digest { seq, hash }) => {
                        positions.insert(seq);
                        groups.entry(hash).or_default().push(node);
                    }
                    Err(_) => silent.push(node),
                }
            }
            // Unequal digests prove nothing if a write lies between them.
            if groups.len() <= 1 || positions.len() == 1 {
                let mut groups = Vec::from_iter(groups.into_values());
                groups.sort();
                return (groups, silent);
            }
        }
        (Vec::new(), vote.differing.clone())
    }

    /// Digests these tables of this node's copy, or all of it.
    pub(super) async fn digest(
        &self,
        target: Target,
        tables: Option<BTreeSet<String>>,
    ) -> Result<Digest> {
        let (open, stop) = (self.open(target).await?, CancellationToken::new());
        let (engine, _stop) = (open.engine, stop.clone().drop_guard());
        let read = blocking(move || {
            let mut connection = engine.store().reader_for(Purpose::Local)?;
            let mut view = ReadView::begin_long(&mut connection, engine.store().gate())?;
            Fingerprint::read(&mut view, &|| {
                stop.is_cancelled() || engine.role() == Role::Closed
            })
        });
        let all = read.await.map_err(|error| error.to_string())?;
        // Each row's hash covers the name of its table, so the hashes of tables can be added.
        let mut sum = match tables {
            Some(_) => 0,
            None => all.schema.wrapping_add(all.finals),
        };
        for (name, digest) in &all.tables {
            if (tables.as_ref()).is_none_or(|it| it.iter().any(|it| names::same(it, name))) {
                sum = sum.wrapping_add(digest.hash);
            }
        }
        let is_read = |it: &String| all.tables.iter().any(|(name, _)| names::same(it, name));
        if !tables.iter().flatten().all(is_read) {
            return Err("a table that differed was dropped or renamed".to_owned());
        }
        Ok(Digest {
            seq: all.position.get(),
            hash: format!("{sum:032x}"),
        })
    }
}
