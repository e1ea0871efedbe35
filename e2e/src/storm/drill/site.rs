//! The machines of a drill, their processes, and the store that they archive to.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use serde_json::Value;
use tokio::sync::watch;

use super::balancer::Balancer;
use super::brake::Brake;
use super::plan::{Course, Offer};
use super::security::Security;
use super::shape::Shape;
use super::tls::Tls;
use crate::client::Client;
use crate::lab::{Cgroup, Disk, Family, Lab};
use crate::node::{Node, NodeOptions, binary, tidegate};
use crate::paths::files;
use crate::rng::Rng;
use crate::s3::{self, Store};

pub(super) const MYSQL_PORT: u16 = 3306;
pub(super) const TOKENS_FILE: &str = "tokens";
pub(super) const SHARDS: [&str; 2] = ["s1", "s2"];
/// A node in a cgroup has these limits. The episodes' deadlines assume a whole core.
pub(super) const MEMORY_MIB: u64 = 256;
pub(super) const CPU_PERCENT: u64 = 100;
const DISK_MIB: u32 = 160;
const CONTAINED_DISK_MIB: u32 = 640;
const SOAK_DISK_MIB: u32 = 2_048;
/// A frozen node does not answer at all.
const PATIENCE: Duration = Duration::from_millis(1_500);

/// The nodes with rows that clients can reach, by name.
pub(super) type Targets = watch::Receiver<BTreeMap<String, Client>>;

/// How the store treats requests: so many in a hundred get a fault.
pub(super) struct Mood {
    pub percent: u64,
    rng: Rng,
}

pub(super) struct Machine {
    shard: usize,
    pub brake: Brake,
    pub disk: Disk,
    pub options: NodeOptions,
    /// `None` while it is meant to be down.
    pub node: Option<Node>,
    /// The names in its `cluster.peers`.
    pub peers: Vec<String>,
    /// It is dropped after the node.
    cgroup: Option<Cgroup>,
}

/// See the module's head.
pub(super) struct Site {
    pub shape: Shape,
    pub dir: PathBuf,
    pub lab: Lab,
    pub store: Store,
    pub mood: Arc<Mutex<Mood>>,
    /// The cluster as the operator wants it.
    pub members: Vec<String>,
    /// Which shard that is.
    pub shard: usize,
    /// The members of the other one.
    pub others: Vec<String>,
    /// With shards: the ids of their clusters when they were last well.
    pub clusters: [Option<String>; 2],
    security: Option<Security>,
    balancer: Balancer,
    machines: BTreeMap<String, Machine>,
    targets: watch::Sender<BTreeMap<String, Client>>,
}

impl Mood {
    fn fault(&mut self, is_slow: bool) -> Option<s3::Fault> {
        use s3::Fault::{CutAfter, Garbled, KeptBut, Lost, Refused, Slow, Unanswered};
        let faults = [
            Lost,
            Unanswered,
            Garbled,
            Refused(503),
            KeptBut(500),
            CutAfter(40),
            Slow,
        ];
        match self.percent {
            100 => Some(Refused(503)),
            percent if self.rng.percent(percent) => self.rng.choose(&faults).copied(),
            _ => is_slow.then_some(Slow),
        }
    }
}

impl Site {
    /// With its members starting, on the release `from` if there is one.
    pub async fn new(dir: &Path, shape: Shape, from: Option<&Path>) -> Result<Self> {
        let lab = Lab::new(dir, Family::V4)?;
        let (percent, rng) = (0, Rng::new(1));
        let mood = Arc::new(Mutex::new(Mood { percent, rng }));
        let told = mood.clone();
        let rule = move |_: &s3::Request| told.lock().ok()?.fault(shape.is_store_slow);
        let mut site = Self {
            store: Store::start_at(lab.own_address(), dir, rule)?,
            dir: dir.to_owned(),
            members: Vec::new(),
            shard: 0,
            others: Vec::new(),
            clusters: [None, None],
            security: match shape.is_secure {
                true => Some(
                    Security::new(dir, &dir.join(TOKENS_FILE), shape.course == Course::Soak)
                        .await?,
                ),
                false => None,
            },
            balancer: Balancer::default(),
            machines: BTreeMap::new(),
            targets: watch::Sender::default(),
            shape,
            lab,
            mood,
        };
        for number in 0..shape.nodes {
            let name = site.new_machine(shape.has_witness && number == 2)?;
            site.members.push(name);
        }
        if shape.nodes == 2 {
            "replica".clone_into(&mut site.machine("n2").options.role);
        }
        if shape.has_shards {
            site.turn_to(1);
            for _ in 0..shape.nodes {
                let name = site.new_machine(false)?;
                site.members.push(name);
            }
            site.turn_to(0);
        }
        for name in site.everyone() {
            site.machine(&name).options.program = from.map(Path::to_owned);
            site.start(&name)?;
        }
        Ok(site)
    }

    /// Makes `members` those of this shard. Gives the shard that it was before.
    pub fn turn_to(&mut self, shard: usize) -> usize {
        if shard != self.shard {
            std::mem::swap(&mut self.members, &mut self.others);
        }
        std::mem::replace(&mut self.shard, shard)
    }

    pub fn members_of(&self, shard: usize) -> &[String] {
        if shard == self.shard {
            &self.members
        } else {
            &self.others
        }
    }

    /// The members of both shards.
    pub fn everyone(&self) -> Vec<String> {
        [self.members_of(0), self.members_of(1)].concat()
    }

    pub fn tls(&self) -> Option<Arc<Tls>> {
        self.security.as_ref().map(|it| it.tls.clone())
    }

    pub fn targets(&self) -> Targets {
        self.targets.subscribe()
    }

    /// A machine with an empty disk, which is not a member and does not run.
    pub fn new_machine(&mut self, is_witness: bool) -> Result<String> {
        let name = format!("n{}", self.machines.len() + 1);
        let data_dir = self.dir.join(&name);
        let mut options = NodeOptions::on(self.lab.machine(&name)?, &data_dir);
        if self.shape.is_managed() {
            options.role = if is_witness { "witness" } else { "data" }.to_owned();
        }
        let cgroup = self
            .shape
            .proxy
            .map(|_| Cgroup::new(MEMORY_MIB, CPU_PERCENT))
            .transpose()?;
        if let Some(cgroup) = &cgroup {
            cgroup.write_launcher(&data_dir.with_extension("sh"), &binary()?)?;
        }
        let cached = (self.shape.loses_power() && cgroup.is_none())
            .then(|| Disk::mount_with_cache(&data_dir, DISK_MIB));
        let disk = match cached {
            Some(Ok(disk)) => disk,
            Some(Err(why)) => {
                println!("{name} cannot lose power: {why:#}");
                Disk::mount(&data_dir, DISK_MIB)?
            }
            None if cgroup.is_some() => Disk::mount_on_file(&data_dir, CONTAINED_DISK_MIB)?,
            None if self.shape.course == Course::Soak => Disk::mount(&data_dir, SOAK_DISK_MIB)?,
            None => Disk::mount(&data_dir, DISK_MIB)?,
        };
        let machine = Machine {
            shard: self.shard,
            brake: Brake::default(),
            disk,
            options,
            node: None,
            peers: Vec::new(),
            cgroup,
        };
        self.machines.insert(name.clone(), machine);
        Ok(name)
    }

    pub fn machine(&mut self, name: &str) -> &mut Machine {
        self.machines.get_mut(name).expect("a machine of this site")
    }

    pub fn cgroups(&self) -> impl Iterator<Item = (&String, &Cgroup)> {
        let machines = self.machines.iter();
        machines.filter_map(|(name, it)| Some((name, it.cgroup.as_ref()?)))
    }

    pub fn limit_cpus(&self, percent: u64) -> Result<()> {
        self.cgroups().try_for_each(|(_, it)| it.limit_cpu(percent))
    }

    /// Gives the proxy the present members.
    pub fn update_proxy(&mut self) -> Result<()> {
        let members = self.with_rows();
        match self.shape.proxy {
            Some(program) => self.balancer.follow(program, &self.dir, &members),
            None => Ok(()),
        }
    }

    /// Removes the ballast from every disk that has one.
    pub fn free_disks(&self) {
        self.machines
            .values()
            .for_each(|machine| drop(machine.disk.free()));
    }

    pub fn remove_brakes(&mut self) {
        for machine in self.machines.values_mut() {
            machine.brake = Brake::default();
        }
    }

    pub fn is_witness(&self, name: &str) -> bool {
        self.machines[name].options.role == "witness"
    }

    /// The members that hold rows.
    pub fn with_rows(&self) -> Vec<String> {
        let all = self.members.iter().filter(|name| !self.is_witness(name));
        all.cloned().collect()
    }

    pub fn is_up(&self, name: &str) -> bool {
        self.machines[name].node.is_some()
    }

    /// Starts a node that is down, with the present members as its peers.
    pub fn start(&mut self, name: &str) -> Result<()> {
        if !self.is_up(name) {
            let shard = self.machines[name].shard;
            let others = self.members_of(shard).iter().filter(|other| *other != name);
            let mut peers: Vec<String> = others.cloned().collect();
            // A member lists two at least. After a recovery those are the replacements that are to come.
            let newest = (1..=self.machines.len())
                .rev()
                .map(|number| format!("n{number}"))
                .filter(|other| self.machines[other].shard == shard);
            for other in newest.filter(|other| other != name && self.shape.is_managed()) {
                if peers.len() < 2 && !peers.contains(&other) {
                    peers.push(other);
                }
            }
            self.machine(name).peers = peers;
        }
        self.start_unchanged(name)
    }

    /// Starts a node that is down, with the configuration that it had.
    pub fn start_unchanged(&mut self, name: &str) -> Result<()> {
        if self.is_up(name) {
            return Ok(());
        }
        let mut options = self.machines[name].options.clone();
        options.extra = self.settings(name)?;
        if self.machines[name].cgroup.is_some() {
            options.program = Some(options.data_dir.with_extension("sh"));
        }
        let node = Node::start(options)?;
        if !self.is_witness(name) {
            let client = match &self.security {
                Some(it) => (node.client()).with_token_and_patience(&it.token, PATIENCE * 2),
                None => node.client().with_patience(PATIENCE * 2),
            };
            self.targets
                .send_modify(|targets| drop(targets.insert(name.to_owned(), client)));
        }
        self.machine(name).brake.apply(node.pid());
        self.machine(name).node = Some(node);
        Ok(())
    }

    fn settings(&self, name: &str) -> Result<Vec<String>> {
        let shape = self.shape;
        let mut settings = shape.safety_flags(self.machines[name].options.program.is_some());
        settings.push("--log-format=text".to_owned());
        if shape.lease() > 0 {
            settings.push(format!("--lease={}s", shape.lease()));
        }
        if shape.offer >= Offer::Backup {
            settings.push(format!("--mysql-addr=0.0.0.0:{MYSQL_PORT}"));
        }
        let peers = self.machines[name].peers.iter();
        settings.extend(peers.map(|peer| format!("--peer={peer}=http://{peer}:9070")));
        if shape.has_databases {
            settings.extend(database_settings(shape).into_iter().map(str::to_owned));
        }
        let tokens = self.dir.join(TOKENS_FILE);
        if tokens.exists() {
            // Some of the drill's clients have no token.
            settings.push("--auth-mode=prefer".to_owned());
            settings.push(format!("--tokens-file={}", tokens.display()));
        }
        settings.extend(self.security.iter().flat_map(Security::settings));
        if shape.has_archive {
            settings.push(format!("--backup-to={}", s3::PLACE));
            settings.extend(self.store.flags()?);
        }
        settings.extend(shape.flags().into_iter().map(str::to_owned));
        Ok(settings)
    }

    /// Runs a command of the operator.
    pub fn run(
        &self,
        command: &[&str],
        limit: Duration,
    ) -> impl Future<Output = Result<(i32, String)>> + use<> {
        let mut words = Vec::from_iter(command.iter().map(|word| (*word).to_owned()));
        self.balancer.relay(&mut words);
        if let Some(security) = &self.security {
            security.secure(&mut words);
            if command
                .iter()
                .any(|word| Path::new(word).starts_with(self.store.folder()))
            {
                words.extend(security.key_flag.clone());
            }
        }
        async move { tidegate(&Vec::from_iter(words.iter().map(String::as_str)), limit).await }
    }

    /// The members that still run an earlier release.
    pub fn outdated(&self) -> Vec<String> {
        let mut all = self.everyone();
        all.retain(|name| self.machines[name].options.program.is_some());
        all
    }

    pub fn pid(&self, name: &str) -> Option<u32> {
        self.machines[name].node.as_ref()?.pid()
    }

    /// Takes a node's process from the site. Dropping it kills it.
    pub fn take(&mut self, name: &str) -> Option<Node> {
        self.machine(name).brake.release();
        self.machine(name).node.take()
    }

    /// Clients no longer try a machine.
    pub fn retire(&mut self, name: &str) {
        drop(self.take(name));
        self.targets
            .send_modify(|targets| drop(targets.remove(name)));
    }

    pub fn client(&self, name: &str) -> Client {
        let lease = Duration::from_secs(self.shape.lease());
        Client::new(name, self.machines[name].options.ports).with_patience(PATIENCE.max(lease))
    }

    pub fn url(&self, name: &str) -> String {
        format!("http://{name}:{}", self.machines[name].options.ports[0])
    }

    /// A node's `/status`; null if it does not answer.
    pub async fn status(&self, name: &str) -> Value {
        self.client(name)
            .health_json("/status")
            .await
            .unwrap_or_default()
    }

    /// The member that says it is the ready primary.
    pub async fn primary(&self) -> Option<String> {
        for name in self.with_rows() {
            if matches!(self.client(&name).health("/primary").await, Ok((200, _))) {
                return Some(name);
            }
        }
        None
    }

    pub fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.dir.join(name).with_extension("log")).unwrap_or_default()
    }

    /// How often the nodes have acted without an order.
    pub fn summary(&self) -> String {
        let logs: String = self.machines.keys().map(|name| self.log(name)).collect();
        let [handed, back, compacted] = [
            "handed over: ",
            "switched back to",
            "automatic compaction is done",
        ]
        .map(|text| logs.matches(text).count());
        format!(
            "{handed} handovers at a stop, {back} switches back, {compacted} automatic compactions"
        )
    }

    /// What is wrong with each member, and the end of its log.
    pub async fn account(&self) -> String {
        let mut text = String::new();
        for name in &self.everyone() {
            let status = self.status(name).await;
            let (state, detail) = (&status["state"], &status["detail"]);
            let (failing, control) = (&status["failing"], &status["control"]);
            let (alarms, databases) = (&status["alarms"], &status["databases"]);
            text += &format!("{name}: {state} {detail} {failing} {control} {alarms} {databases}\n");
            let log = self.log(name);
            let last: Vec<&str> = log.lines().rev().take(4).collect();
            last.iter()
                .rev()
                .for_each(|line| text += &format!("    {line}\n"));
        }
        text
    }

    /// Ends the nodes, and copies their logs, their data and the archive, because the disks end with the lab.
    pub fn keep(&mut self, to: &Path) -> Result<()> {
        let names = Vec::from_iter(self.machines.keys().cloned());
        names.iter().for_each(|name| drop(self.take(name)));
        self.free_disks();
        let mut all = files(self.store.folder())?;
        for dir in names.iter().map(|name| self.dir.join(name)) {
            all.extend(files(&dir)?);
            all.push(dir.with_extension("log"));
        }
        all.push(self.dir.join("proxy.log"));
        for file in all {
            let copy = to.join(file.strip_prefix(&self.dir)?);
            std::fs::create_dir_all(copy.parent().unwrap_or(to))?;
            // A machine that has never run has no log.
            std::fs::copy(file, copy).ok();
        }
        Ok(())
    }
}

/// Fewer places than databases, and times short enough to pass.
fn database_settings(shape: Shape) -> Vec<&'static str> {
    let mut settings = vec![match shape.has_shards {
        // A reclaim and a restored shard need the files that a move has left.
        true => "--databases-keep-dropped=180s",
        false => "--databases-keep-dropped=30s",
    }];
    // In a cgroup, the lack of memory must close the databases.
    if shape.proxy.is_none() || shape.has_damage {
        settings.extend(["--databases-open-max=4", "--databases-idle=2s"]);
    }
    settings
}
