//! The schedule, the orders of operators, and the steps of a move.

use std::collections::BTreeMap;

use anyhow::Result;
use tidegate_databases::catalog::{Record, Row, State, View};
use tidegate_databases::shards::rules::{self, Now};
use tidegate_databases::shards::travel::Travel;
use tidegate_databases::{Id, Name};
use tidegate_e2e::rng::Rng;

use super::calls::Message;
use super::checks::Reign;
use super::disasters::Disaster;
use super::shard::{Proposal, Shard, Writes, mark_of};

const STORMY_TURNS: u64 = 4_000;
const CALM_TURNS_MAX: u64 = 20_000;
pub const EVENTS: [&str; 14] = [
    "create",
    "drop",
    "cede",
    "move",
    "cancel",
    "hand over",
    "arrive",
    "dropped commit",
    "revived commit",
    "loss",
    "comparison",
    "refused sender",
    "reclaim",
    "inheritance",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    TellsUnacknowledged,
    GivesBackOnTimeout,
    BelievesAnySender,
    SkipsComparison,
}

impl Mistake {
    pub const ALL: [Self; 4] = [
        Self::TellsUnacknowledged,
        Self::GivesBackOnTimeout,
        Self::BelievesAnySender,
        Self::SkipsComparison,
    ];
}

pub struct World {
    pub rng: Rng,
    pub mistake: Option<Mistake>,
    /// Also the time in seconds, and the number of a write, a call or a database.
    pub turn: u64,
    pub names: Vec<Name>,
    pub shards: Vec<Shard>,
    /// With the turns at which they arrive.
    pub network: Vec<(u64, Message)>,
    pub disaster: Option<Disaster>,
    /// What the owner of each name must have.
    pub due: BTreeMap<Name, Writes>,
    pub reigns: BTreeMap<Id, Reign>,
    pub events: Vec<&'static str>,
    pub story: Vec<String>,
}

impl World {
    pub fn new(seed: u64, mistake: Option<Mistake>) -> Self {
        let mut rng = Rng::new(seed);
        let named = |prefix: &str, count: u64| {
            Vec::from_iter(
                (1..=count).map(|it| Name::parse(&format!("{prefix}{it}")).expect("a name")),
            )
        };
        let all = named("s", 2 + rng.below(3));
        Self {
            shards: all
                .iter()
                .map(|it| Shard::new(it, &all, 1 + rng.below(50)))
                .collect(),
            names: named("d", 1 + rng.below(3)),
            rng,
            mistake,
            turn: 0,
            network: Vec::new(),
            disaster: None,
            due: BTreeMap::new(),
            reigns: BTreeMap::new(),
            events: Vec::new(),
            story: Vec::new(),
        }
    }

    pub fn run(&mut self) -> Result<()> {
        loop {
            self.turn += 1;
            self.step()?;
            self.check_owners()?;
            if !self.is_stormy() {
                match self.check_end() {
                    Err(_) if self.turn < STORMY_TURNS + CALM_TURNS_MAX => {}
                    outcome => return outcome,
                }
            }
        }
    }

    fn step(&mut self) -> Result<()> {
        self.receive();
        let [at, other] = [(); 2].map(|()| self.rng.below(self.shards.len() as u64) as usize);
        let name = self.rng.choose(&self.names).expect("names").clone();
        match self.rng.below(100) {
            _ if self.shards[at].is_down => {}
            0..30 => self.acknowledge(at),
            30..42 => self.write(at, &name)?,
            42..54 => self.deliver(at, &name),
            54..56 => self.greet(at, other),
            56..58 if self.is_stormy() => self.fail_over(at),
            58 if self.is_stormy() => self.strike(at, other, name),
            59 => self.shards[at].archive = self.shards[at].stored.clone(),
            _ if !self.shards[at].is_free() => {}
            60..72 => self.inquire(at),
            _ if !self.shards[at].is_trusted() => {}
            72..84 if self.is_stormy() => self.order(at, other, &name),
            _ => self.advance(at, &name),
        }
        self.end_disaster();
        Ok(())
    }

    fn order(&mut self, at: usize, other: usize, name: &Name) {
        let (draw, to, ms) = (
            self.rng.below(10),
            &self.shards[other].name,
            Some(self.now(at).ms),
        );
        let view = self.view(at);
        if rules::check_home(view, name).is_err() {
            return;
        }
        let (event, row) = match (view.named(name), draw) {
            (None, 0..5) => {
                return self.propose(at, "cede", rules::cede(view, name, to).unwrap_or_default());
            }
            (None, _) => {
                let id = Id::parse(&format!("{:032}", self.turn)).expect("an id");
                (
                    "create",
                    Row {
                        id,
                        name: name.clone(),
                        state: State::Live,
                        size_limit: None,
                        sync: None,
                        created_ms: ms,
                        dropped_ms: None,
                        travel: Travel::default(),
                    },
                )
            }
            (Some(row), 0) => (
                "drop",
                Row {
                    state: State::Dropped,
                    dropped_ms: ms,
                    ..row.bound_for(None)
                },
            ),
            (Some(row), _) if row.travel.to.is_none() && at != other => {
                ("move", row.bound_for(Some(to.clone())))
            }
            (Some(row), 1..4) if row.travel.to.is_some() => ("cancel", row.bound_for(None)),
            _ => return,
        };
        self.propose(at, event, vec![row.into()]);
    }

    /// The next step of a move, at either end.
    fn advance(&mut self, at: usize, name: &Name) {
        let (view, now) = (self.view(at), self.now(at));
        if let Some(row) = view.named(name)
            && let Some(to) = &row.travel.to
        {
            let (id, target, writes) = (row.id, self.index(to), self.shards[at].writes(row.id));
            if self.shards[target].copies.get(&id) == Some(&writes) {
                let records = rules::hand_over(view, id, to, mark_of(&writes), now);
                self.propose(at, "hand over", records.unwrap_or_default());
            } else if self.shards[target].is_trusted() {
                self.shards[target].copies.insert(id, writes);
            }
        } else if let Some(row) = view.incoming(name)
            && let Some((from, end)) = row.travel.from.as_ref().zip(row.travel.end)
        {
            let (id, source) = (row.id, &self.shards[self.index(from)]);
            let copies = [
                self.shards[at].copies.get(&id).cloned(),
                Some(self.shards[at].writes(id)),
                (!source.is_down).then(|| source.writes(id)),
            ];
            if let Some(copy) = copies.into_iter().flatten().find(|it| mark_of(it) == end) {
                self.propose(at, "arrive", rules::arrive(view, id, end));
                self.shards[at].copies.remove(&id);
                self.shards[at].stored.files.insert(id, copy);
            }
        } else if self.mistake == Some(Mistake::GivesBackOnTimeout)
            && view.map.pending.contains(name)
        {
            let records = rules::reclaim(view, name, &view.map.home(name), now);
            self.propose(at, "give back", records.unwrap_or_default());
        }
    }

    pub fn propose(&mut self, at: usize, event: &'static str, records: Vec<Record>) {
        assert!(self.shards[at].is_free());
        if !records.is_empty() {
            self.shards[at].proposal = Some(Proposal {
                event,
                records,
                is_held: true,
                caller: None,
            });
        }
    }

    pub fn acknowledge(&mut self, at: usize) {
        let Some(proposal) = self.shards[at].proposal.take() else {
            return;
        };
        if !proposal.is_held {
            return self.tell(at, "dropped commit");
        }
        self.tell(at, proposal.event);
        for record in proposal.records {
            match (&record, proposal.event) {
                (Record::Database(row), "drop") => drop(self.due.remove(&row.name)),
                (Record::Database(row), "reclaim") => {
                    let kept = self.shards[at].writes(row.id);
                    self.due
                        .entry(row.name.clone())
                        .or_default()
                        .retain(|it| kept.contains(it));
                }
                _ => {}
            }
            match &record {
                Record::Database(row) => self.story.push(format!(
                    "        {} {} is {:?}",
                    row.name, row.id, row.state
                )),
                Record::Home(name, home) => self.story.push(format!(
                    "        {name} is on {}, number {}",
                    home.shard, home.number
                )),
                _ => {}
            }
            self.shards[at].stored.view.put(0, record);
        }
        if let Some(call) = proposal.caller {
            self.answer(&call);
        }
    }

    pub fn fail_over(&mut self, at: usize) {
        let (shard, is_held) = (&mut self.shards[at], self.rng.percent(50));
        (shard.epoch, shard.inquiry) = (shard.epoch + 1, None);
        if let Some(proposal) = &mut shard.proposal {
            proposal.caller = None;
            if !std::mem::replace(&mut proposal.is_held, is_held) && is_held {
                self.tell(at, "revived commit");
            }
        }
    }

    pub fn tell(&mut self, at: usize, event: &'static str) {
        self.events.push(event);
        self.story
            .push(format!("{:5} {}: {event}", self.turn, self.shards[at].name));
    }

    pub fn is_stormy(&self) -> bool {
        self.turn < STORMY_TURNS
    }

    pub fn view(&self, at: usize) -> &View {
        &self.shards[at].stored.view
    }

    pub fn index(&self, shard: &Name) -> usize {
        self.shards
            .iter()
            .position(|it| it.name == *shard)
            .expect("a shard")
    }

    pub fn now(&self, at: usize) -> Now {
        Now {
            epoch: self.shards[at].epoch,
            ms: self.turn.cast_signed() * 1_000,
        }
    }
}
