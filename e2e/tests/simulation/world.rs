//! One simulated world: a primary, one or two replicas, the network between them, and a
//! schedule that a seed chooses.
//!
//! First comes the storm: turns of everything in any order, with crashes, restarts, broken
//! connections, restored backups, changes behind the daemon's back and a network that loses,
//! doubles and reorders. Invariants are checked after every turn. Then the world heals: no more
//! faults, an operator does what the documents say, and within a bounded number of
//! rounds every replica must be level, ready and equal.

mod healing;

use std::collections::{HashMap, VecDeque};
use std::time::{Duration, Instant};

use tidegate_e2e::rng::Rng;
use tidegate_engine::Seq;
use tidegate_engine::log::meta::ClusterId;
use tidegate_replica::ids::{BootId, NodeId, Nonce};
use tidegate_replica::settings::Settings;
use tidegate_replica::source::retention::Limits;
use tidegate_replica::source::window::WindowLimits;

use crate::client;
use crate::database::{Database, Trouble};
use crate::invariants;
use crate::network::{Connection, Network, Weather};
use crate::primary::Primary;
use crate::replica::Replica;
use crate::tally::Tally;

/// Turns of the storm.
const TURNS: u64 = 2_500;
/// Messages delivered, or turns of a thread, one after the other.
const BURST: u64 = 5;
/// Lines of the story that are kept.
const STORY_MAX: usize = 400;

/// See the module's head.
pub struct World {
    pub rng: Rng,
    pub now: Instant,
    pub began: Instant,
    pub primary: Primary,
    pub replicas: Vec<Replica>,
    pub net: Network,
    /// Every state that was ever committed, by its newest opening and position.
    pub committed: HashMap<(Option<Nonce>, Seq), u128>,
    pub story: VecDeque<String>,
    pub tally: Tally,
    faults: Faults,
    /// Positions that one change takes.
    stride: u64,
    backup: Option<(usize, Database)>,
    primary_backup: Option<Database>,
}

/// How often what goes wrong, in a thousand turns.
struct Faults {
    crash: u64,
    cut: u64,
    plant: u64,
    rollback: u64,
    loss: u64,
    nap: u64,
    spoil_percent: u64,
    break_percent: u64,
}

impl World {
    pub fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let settings = settings(&mut rng);
        let limits = Limits {
            keep_rows: *rng.choose(&[150_000, 1_000_000]).expect("some"),
            keep_age: Duration::from_secs(7 * 24 * 3_600),
        };
        let names = ["r1", "r2"];
        let count = 1 + rng.below(2) as usize;
        let replica = |name: &str| Replica::new(NodeId::new(name).expect("a name"), settings);
        let replicas = names[..count].iter().map(|name| replica(name)).collect();
        let now = Instant::now();
        let mut world = Self {
            now,
            began: now,
            primary: Primary::new(settings, limits),
            replicas,
            net: Network::default(),
            committed: HashMap::new(),
            story: VecDeque::new(),
            tally: Tally::default(),
            faults: faults(&mut rng),
            stride: *rng.choose(&[1, 7, 1_500, 4_000]).expect("some"),
            backup: None,
            primary_backup: None,
            rng,
        };
        world.net.weather = weather(&mut world.rng);
        world.primary.disk.cluster = Some(ClusterId::from_bytes([7; 16]));
        world.start_primary();
        for at in 0..world.replicas.len() {
            world.start_replica(at);
        }
        world
    }

    /// Storm and healing. The error says which demand was not met.
    pub fn run(&mut self) -> Result<(), String> {
        for _ in 0..TURNS {
            self.turn();
            invariants::check(self)?;
        }
        self.heal()
    }

    /// What happened, all in all.
    pub fn tally(&self) -> Tally {
        let mut tally = self.tally;
        tally.seconds = self.elapsed().as_secs_f64();
        for replica in &self.replicas {
            tally.add(&replica.tally);
        }
        tally
    }

    /// Virtual time that went by.
    pub fn elapsed(&self) -> Duration {
        self.now.duration_since(self.began)
    }

    fn tell(&mut self, what: String) {
        if self.story.len() == STORY_MAX {
            self.story.pop_front();
        }
        let at = self.elapsed().as_millis();
        self.story.push_back(format!("{at:>7} ms  {what}"));
    }

    fn turn(&mut self) {
        self.tally.turns += 1;
        self.now += Duration::from_millis(self.rng.below(25));
        let at = self.rng.below(self.replicas.len() as u64) as usize;
        match self.rng.below(1_000) {
            n if n < self.faults.crash => self.crash_one(at),
            n if n < self.faults.crash + self.faults.cut => self.cut_one(),
            _ if self.rng.below(1_000) < self.faults.plant => self.plant(at),
            _ if self.rng.below(1_000) < self.faults.rollback => self.roll_back(at),
            _ if self.rng.below(1_000) < self.faults.loss => self.roll_primary_back(),
            _ if self.rng.below(1_000) < self.faults.nap => self.nap(at),
            _ => self.ordinary_turn(at),
        }
    }

    fn ordinary_turn(&mut self, at: usize) {
        match self.rng.below(100) {
            0..9 => self.write(),
            9..32 => self.feed_one(),
            32..50 => self.deliver_to_follower(),
            50..66 => self.deliver_to_source(),
            66..88 => self.replica_turns(at),
            88..93 => self.replicas[at].tick(&mut self.net, &mut self.rng, self.now),
            93..95 => self.primary.beat(&mut self.net, &mut self.rng),
            95..97 => self.replicas[at].dial(at, &mut self.net, self.now),
            97..99 => self.copy(at),
            _ => self.trim(),
        }
    }

    fn trouble(&mut self) -> Trouble {
        match self.rng.below(100) {
            n if n < self.faults.spoil_percent => Trouble::Spoiled,
            n if n < self.faults.spoil_percent + self.faults.break_percent => Trouble::Broken,
            _ => Trouble::None,
        }
    }

    fn write(&mut self) {
        if self.primary.run.is_none() {
            return;
        }
        let changes = client::transaction(&mut self.rng, &self.primary.disk);
        let stride = 1 + self.rng.below(self.stride);
        self.primary.disk.commit(changes, stride);
        self.tally.commits += 1;
        self.note_commit();
    }

    fn note_commit(&mut self) {
        let key = position(&self.primary.disk);
        self.committed.insert(key, self.primary.disk.digest());
    }

    fn feed_one(&mut self) {
        let feeds = self.primary.run.iter().flat_map(|run| run.feeds.keys());
        let numbers: Vec<u64> = feeds.copied().collect();
        if let Some(number) = self.rng.choose(&numbers).copied() {
            let trouble = self.trouble();
            let (net, rng) = (&mut self.net, &mut self.rng);
            self.primary.turn(number, trouble, net, rng, self.now);
        }
    }

    fn deliver_to_follower(&mut self) {
        let is_due = |c: &Connection| !c.to_follower.is_empty() || !c.source_open;
        let Some(number) = self.net.pick(&mut self.rng, is_due) else {
            return;
        };
        for _ in 0..=self.rng.below(BURST) {
            let Some(connection) = self.net.connections.get_mut(&number) else {
                return;
            };
            let replica = &mut self.replicas[connection.follower];
            if !replica.is_reading(number) {
                break;
            }
            match connection.to_follower.pop_front() {
                Some(message) => replica.hear(message, &mut self.net, self.now),
                None if !connection.source_open => replica.lose("gone", &mut self.net, self.now),
                None => break,
            }
        }
        self.forget_if_over(number);
    }

    fn deliver_to_source(&mut self) {
        let is_due = |c: &Connection| !c.to_source.is_empty() || !c.follower_open;
        let Some(number) = self.net.pick(&mut self.rng, is_due) else {
            return;
        };
        for _ in 0..=self.rng.below(BURST) {
            let Some(connection) = self.net.connections.get_mut(&number) else {
                return;
            };
            let message = connection.to_source.pop_front();
            let is_over = !connection.follower_open;
            let (net, rng) = (&mut self.net, &mut self.rng);
            match message {
                Some(message) => self.primary.hear(number, message, net, rng, self.now),
                None if is_over => self.primary.end(number, net),
                None => break,
            }
        }
        self.forget_if_over(number);
    }

    /// A connection that nobody holds any more, and on which nothing will arrive.
    fn forget_if_over(&mut self, number: u64) {
        let run = self.primary.run.as_ref();
        let is_fed = run.is_some_and(|run| run.feeds.contains_key(&number));
        let is_followed = self.replicas.iter().any(|replica| replica.follows(number));
        let connection = self.net.connections.get(&number);
        let is_empty = connection.is_some_and(|c| c.to_source.is_empty());
        if !is_fed && !is_followed && is_empty {
            self.net.connections.remove(&number);
        }
    }

    /// The threads of a replica have some turns, in the order in which they hand on work.
    fn replica_turns(&mut self, at: usize) {
        let busy = self.replicas[at].busy_until;
        if busy.is_some_and(|until| self.now < until) {
            return;
        }
        for _ in 0..=self.rng.below(BURST) {
            self.replicas[at].turn(&mut self.net, &mut self.rng, self.now);
            self.replicas[at].work();
            if self.rng.percent(80) {
                let trouble = self.trouble();
                self.replicas[at].compare(trouble, self.now);
            }
        }
        if self.replicas[at].tainted.is_some() && self.is_equal(at) {
            // What was planted was written over since.
            self.replicas[at].tainted = None;
        }
    }

    /// A copy is asked for, or one that has arrived is installed.
    fn copy(&mut self, at: usize) {
        let Some(run) = &mut self.replicas[at].run else {
            return;
        };
        if run.incoming.is_some() {
            self.tell(format!("r{} installs a copy", at + 1));
            self.tally.copies += 1;
            self.replicas[at].install();
        } else if run.needs_copy.is_some() {
            let node = self.replicas[at].node.clone();
            let copy = self.primary.snapshot(&node);
            self.replicas[at].run.as_mut().expect("it runs").incoming = copy;
        }
    }

    fn trim(&mut self) {
        let before = self.primary.disk.floor;
        self.primary.trim(self.now);
        if self.primary.disk.floor != before {
            self.tally.trims += 1;
            self.tell(format!(
                "the log is trimmed up to {}",
                self.primary.disk.floor
            ));
        }
    }

    fn crash_one(&mut self, at: usize) {
        if self.rng.percent(40) {
            match self.primary.run {
                Some(_) => {
                    self.tell("the primary crashes".to_owned());
                    self.tally.crashes += 1;
                    self.primary.crash(&mut self.net);
                }
                None => self.start_primary(),
            }
        } else if self.replicas[at].run.is_some() {
            self.tell(format!("r{} crashes", at + 1));
            self.tally.crashes += 1;
            self.replicas[at].crash(&mut self.net);
        } else {
            self.start_replica(at);
        }
    }

    fn cut_one(&mut self) {
        let numbers: Vec<u64> = self.net.connections.keys().copied().collect();
        if let Some(number) = self.rng.choose(&numbers).copied() {
            self.tally.cuts += 1;
            self.net.cut(number, &mut self.rng);
        }
        // What has crashed comes back sooner than it crashes.
        for at in 0..self.replicas.len() {
            if self.replicas[at].run.is_none() {
                self.start_replica(at);
            }
        }
        if self.primary.run.is_none() {
            self.start_primary();
        }
    }

    fn plant(&mut self, at: usize) {
        let Some(run) = &self.replicas[at].run else {
            return;
        };
        // A copy that is being installed is another process's file.
        if run.incoming.is_some() {
            return;
        }
        if let Some((table, rowid, row)) = client::planted(&mut self.rng, &self.replicas[at].disk) {
            self.tell(format!("r{}: row {rowid} of {table} is changed", at + 1));
            self.replicas[at].disk.plant(&table, rowid, row);
            if !self.is_equal(at) {
                self.tally.planted += 1;
                self.replicas[at].tainted = Some(self.now);
                self.replicas[at].was_tainted = true;
            }
        }
    }

    /// A replica's disk goes back to what a backup holds, while it is stopped.
    fn roll_back(&mut self, at: usize) {
        match self.backup.take() {
            Some((of, backup)) => {
                self.tell(format!("r{} is restored from a backup", of + 1));
                self.tally.restored += 1;
                let replica = &mut self.replicas[of];
                replica.crash(&mut self.net);
                replica.rolled_back = true;
                replica.disk = backup;
                self.start_replica(of);
            }
            None if self.replicas[at].tainted.is_none() => {
                self.backup = Some((at, self.replicas[at].disk.clone()));
            }
            None => {}
        }
    }

    /// The primary's disk goes back to what a backup holds: what came after it is lost.
    fn roll_primary_back(&mut self) {
        match self.primary_backup.take() {
            Some(backup) => {
                let (lost, kept) = (self.primary.disk.head, backup.head);
                self.tell(format!("the primary is restored from {lost} to {kept}"));
                self.tally.lost += 1;
                self.primary.crash(&mut self.net);
                self.primary.disk = backup;
                self.start_primary();
            }
            None => self.primary_backup = Some(self.primary.disk.clone()),
        }
    }

    /// A replica is busy with something large, and nothing else is done.
    fn nap(&mut self, at: usize) {
        let seconds = 1 + self.rng.below(8);
        self.tally.naps += 1;
        self.replicas[at].busy_until = Some(self.now + Duration::from_secs(seconds));
    }

    fn start_primary(&mut self) {
        let boot = self.boot();
        let nonce = self.rng.next_u64() as i64;
        self.primary.start(boot, nonce);
        self.tell(format!("the primary starts at {}", self.primary.disk.head));
        self.note_commit();
    }

    fn start_replica(&mut self, at: usize) {
        let boot = self.boot();
        self.replicas[at].start(boot);
        let head = self.replicas[at].disk.head;
        self.tell(format!("r{} starts at {head}", at + 1));
    }

    fn boot(&mut self) -> BootId {
        let bytes = self.rng.bytes(16);
        BootId::new(bytes.try_into().expect("sixteen"))
    }

    /// True when a replica's state is the one that was committed at its position.
    pub fn is_equal(&self, at: usize) -> bool {
        let disk = &self.replicas[at].disk;
        let is_empty = disk.head == Seq::ZERO && disk.tables.is_empty();
        is_empty || self.committed.get(&position(disk)) == Some(&disk.digest())
    }
}

/// Newest opening and position.
pub fn position(disk: &Database) -> (Option<Nonce>, Seq) {
    (disk.newest(), disk.head)
}

fn settings(rng: &mut Rng) -> Settings {
    Settings {
        silent_intervals_max: 30,
        window: WindowLimits {
            batches_max: 1 + rng.below(4) as usize,
            bytes_max: *rng.choose(&[300, 20_000]).expect("some"),
        },
        work_queued_max: 1 + rng.below(3) as usize,
        batch_part_bytes: *rng.choose(&[40, 200, 16_384]).expect("some"),
        // Pauses would depend on how fast this machine is.
        background_duty_percent: 100,
        proof_renewed_after: Duration::from_millis(200 + rng.below(2_000)),
        pass_retry: Duration::from_millis(100),
        answer_deadline: Duration::from_millis(*rng.choose(&[700, 4_000]).expect("some")),
        ..Settings::default()
    }
}

fn faults(rng: &mut Rng) -> Faults {
    let mut rate = |rates: &[u64]| *rng.choose(rates).expect("some");
    Faults {
        crash: rate(&[0, 1, 4]),
        cut: rate(&[1, 2, 8]),
        plant: rate(&[0, 0, 2, 10]),
        rollback: rate(&[0, 0, 2]),
        loss: rate(&[0, 0, 1]),
        nap: rate(&[0, 1, 4]),
        spoil_percent: rate(&[0, 5, 20]),
        break_percent: rate(&[0, 0, 4]),
    }
}

fn weather(rng: &mut Rng) -> Weather {
    if rng.percent(50) {
        return Weather::default();
    }
    Weather {
        lost: rng.below(8),
        doubled: rng.below(20),
        overtaking: rng.below(8),
    }
}
