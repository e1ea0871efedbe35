//! A lab of one's own: machines with names, addresses, cables and disks, made of namespaces.
//!
//! A test that needs a network starts itself again as the first process of new namespaces
//! ([`enter`]). All that it makes there belongs to them: addresses, firewall rules, small disks,
//! the nodes. When that process ends, however it ends, the kernel takes everything away. So
//! there is nothing to clean up, a killed run leaves nothing behind, and tests that run side by
//! side may use the same addresses. Where the kernel lets users make namespaces, the test need
//! not be root.
//!
//! Each machine is a network namespace with a host name, on one bridge. The test itself stands
//! at the bridge, so what is cut between machines never keeps the test from asking them.

mod cgroup;
mod delay_line;
mod disk;
mod enter;
mod snapshot;
mod starver;
mod tool;
mod tracer;
mod wound;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

pub(crate) use cgroup::Cgroup;
pub(crate) use delay_line::DelayLine;
pub use disk::Disk;
pub use enter::{Entered, enter, enter_with, run};
pub(crate) use snapshot::Snapshot;
pub(crate) use starver::Starver;
pub use tracer::Tracer;
pub use wound::{Aim, Harm, Part, Wound};

use crate::place::{Place, network};
use tool::tool;

/// Name of the bridge that all machines are on.
const BRIDGE: &str = "lab";
/// Last part of the test's own address.
const OWN_NUMBER: u8 = 254;

/// What kind of addresses machines have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Family {
    /// IPv4 only.
    #[default]
    V4,
    /// IPv6 only.
    V6,
}

/// Machines on one network, and what is wrong with it.
pub struct Lab {
    family: Family,
    hosts: PathBuf,
    machines: BTreeMap<String, Machine>,
    numbers: u8,
}

/// One machine.
#[derive(Debug, Default)]
struct Machine {
    /// Last part of its address.
    number: u8,
    /// Machines whose packets do not arrive here.
    deaf_to: BTreeSet<String>,
    /// Addresses it had before, at which nobody is.
    former: Vec<IpAddr>,
    /// Packets of other machines that are lost on their way here, in percent.
    loses_percent: u8,
}

impl Lab {
    /// An empty network. Only inside of [`enter`]; `base` is where it may keep files.
    pub fn new(base: &Path, family: Family) -> Result<Self> {
        let hosts = base.join("hosts");
        std::fs::write(&hosts, "127.0.0.1 localhost\n")?;
        let path = hosts.to_str().context("a path in UTF-8")?;
        // Everybody here resolves names by this file.
        tool("mount", &["--bind", path, "/etc/hosts"], "")?;
        let own = family.address(OWN_NUMBER);
        let lines = format!(
            "link set lo up\nlink add {BRIDGE} type bridge\nlink set {BRIDGE} up\n\
             addr add {own}/{} dev {BRIDGE}{}\n",
            family.prefix(),
            family.at_once()
        );
        tool("ip", &["-batch", "-"], &lines)?;
        Ok(Self {
            family,
            hosts,
            machines: BTreeMap::new(),
            numbers: 0,
        })
    }

    /// Where machines reach the test itself.
    pub fn own_address(&self) -> IpAddr {
        self.family.address(OWN_NUMBER)
    }

    /// Adds a machine, which has a name and an address from now on.
    pub fn machine(&mut self, name: &str) -> Result<Place> {
        self.numbers += 1;
        let machine = Machine {
            number: self.numbers,
            ..Machine::default()
        };
        let lines = format!(
            "netns add {name}\nlink add {port} type veth peer name eth0 netns {name}\n\
             link set {port} master {BRIDGE} up\n",
            port = port(name)
        );
        tool("ip", &["-batch", "-"], &lines)?;
        let lines = format!(
            "link set lo up\nlink set eth0 up\n{}",
            self.family.add(machine.number)
        );
        tool("ip", &["-n", name, "-batch", "-"], &lines)?;
        self.machines.insert(name.to_owned(), machine);
        self.write_names()?;
        Ok(Place::Machine {
            name: name.to_owned(),
            listen: self.family.anywhere(),
        })
    }

    /// Gives a machine another address, under the same name. The old one refuses connections at
    /// once, as a router would say for it; a real network may leave callers to their time-outs.
    pub fn readdress(&mut self, name: &str) -> Result<()> {
        self.numbers += 1;
        let (family, number) = (self.family, self.numbers);
        let machine = self.get(name)?;
        let old = family.address(std::mem::replace(&mut machine.number, number));
        machine.former.push(old);
        let lines = format!(
            "addr del {old}/{} dev eth0\n{}addr add {old} dev eth0{}\n",
            family.prefix(),
            family.add(number),
            family.at_once()
        );
        tool("ip", &["-n", name, "-batch", "-"], &lines)?;
        self.write_names()?;
        self.write_all_rules()
    }

    /// What one machine sends to another does not arrive any more. The way back stays open.
    pub fn cut(&mut self, from: &str, to: &str) -> Result<()> {
        self.get(to)?.deaf_to.insert(from.to_owned());
        self.write_rules(to)
    }

    /// Nothing passes between two machines any more, and neither is told.
    pub fn part(&mut self, one: &str, other: &str) -> Result<()> {
        self.cut(one, other)?;
        self.cut(other, one)
    }

    /// Loses some of what other machines send to this one.
    pub fn lose(&mut self, to: &str, percent: u8) -> Result<()> {
        self.get(to)?.loses_percent = percent;
        self.write_rules(to)
    }

    /// Everything arrives again.
    pub fn heal(&mut self) -> Result<()> {
        for machine in self.machines.values_mut() {
            machine.deaf_to.clear();
            machine.loses_percent = 0;
        }
        self.write_all_rules()
    }

    /// Limits what a machine sends and receives, in kilobits a second; `None` ends that.
    pub fn limit_rate(&mut self, name: &str, kilobits: Option<u32>) -> Result<()> {
        let limit = kilobits.map(|kilobits| format!("{kilobits}kbit"));
        for (machine, device) in [(&["-n", name][..], "eth0"), (&[], &port(name))] {
            let mut words = [machine, &["qdisc"]].concat();
            match &limit {
                Some(limit) => words.extend([
                    "replace", "dev", device, "root", "tbf", "rate", limit, "burst", "16kb",
                    "latency", "400ms",
                ]),
                None => words.extend(["del", "dev", device, "root"]),
            }
            tool("tc", &words, "")?;
        }
        Ok(())
    }

    fn get(&mut self, name: &str) -> Result<&mut Machine> {
        self.machines
            .get_mut(name)
            .with_context(|| format!("no machine {name}"))
    }

    /// In place: the file is mounted, so it must stay the same one.
    fn write_names(&self) -> Result<()> {
        let mut text = "127.0.0.1 localhost\n::1 localhost\n".to_owned();
        for (name, machine) in &self.machines {
            writeln!(text, "{} {name}", self.family.address(machine.number))?;
        }
        Ok(std::fs::write(&self.hosts, text)?)
    }

    fn write_all_rules(&self) -> Result<()> {
        self.machines
            .keys()
            .try_for_each(|name| self.write_rules(name))
    }

    /// One table with all that is wrong in a machine's network, exchanged in one step.
    fn write_rules(&self, name: &str) -> Result<()> {
        let machine = &self.machines[name];
        let mut rules = String::new();
        for former in &machine.former {
            let to = format!("{} daddr {former}", self.family.word());
            writeln!(rules, "{to} meta l4proto tcp reject with tcp reset")?;
        }
        for (other, sender) in &self.machines {
            let from = format!(
                "{} saddr {}",
                self.family.word(),
                self.family.address(sender.number)
            );
            if machine.deaf_to.contains(other) {
                writeln!(rules, "{from} drop")?;
            } else if machine.loses_percent > 0 && other != name {
                let percent = machine.loses_percent;
                writeln!(rules, "{from} numgen random mod 100 < {percent} drop")?;
            }
        }
        let table = format!(
            "table inet lab\ndelete table inet lab\ntable inet lab {{ chain arriving {{\n\
             type filter hook input priority 0;\n{rules}}}\n}}\n"
        );
        let network = network(name);
        tool("nsenter", &[&network, "nft", "-f", "-"], &table).map(drop)
    }
}

impl Family {
    /// The address that ends in this number.
    fn address(self, number: u8) -> IpAddr {
        match self {
            Self::V4 => [10, 77, 0, number].into(),
            Self::V6 => [0xfd77, 0, 0, 0, 0, 0, 0, u16::from(number)].into(),
        }
    }

    /// Every address of a machine.
    fn anywhere(self) -> IpAddr {
        match self {
            Self::V4 => [0; 4].into(),
            Self::V6 => [0; 16].into(),
        }
    }

    /// The line that gives a machine its address.
    fn add(self, number: u8) -> String {
        let (address, prefix) = (self.address(number), self.prefix());
        format!("addr add {address}/{prefix} dev eth0{}\n", self.at_once())
    }

    fn prefix(self) -> u8 {
        match self {
            Self::V4 => 24,
            Self::V6 => 64,
        }
    }

    /// An IPv6 address is else tried for a second before it can be used.
    fn at_once(self) -> &'static str {
        match self {
            Self::V4 => "",
            Self::V6 => " nodad",
        }
    }

    fn word(self) -> &'static str {
        match self {
            Self::V4 => "ip",
            Self::V6 => "ip6",
        }
    }
}

/// The bridge's end of a machine's cable. Names of devices have 15 characters at most.
fn port(machine: &str) -> String {
    format!("to-{machine}")
}
