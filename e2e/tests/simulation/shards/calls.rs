//! What shards say to each other, over a network that delays, loses and repeats.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_databases::Name;
use tidegate_databases::catalog::Record;
use tidegate_databases::shards::map::{self, Home};
use tidegate_databases::shards::rules::{self, Deed, Sender};

use super::disasters::Purpose;
use super::world::{Mistake, World};

#[derive(Clone)]
pub struct Message {
    from: usize,
    to: usize,
    /// The caller's epoch, and the number of its inquiry. An answer reaches no later primary.
    call: (u64, Option<u64>),
    body: Body,
}

#[derive(Clone)]
enum Body {
    Greet(Vec<map::Shard>),
    Greeted(Vec<map::Shard>),
    Deliver(Sender, Box<Deed>),
    Delivered(Name, Home),
    AskDeeds { is_reclaim: bool },
    Deeds(Vec<Deed>),
}

/// Two rounds with all shards: greetings, then deeds.
pub struct Inquiry {
    pub purpose: Purpose,
    pub newest: BTreeMap<Name, Deed>,
    number: u64,
    greeted: BTreeSet<usize>,
    heard: BTreeSet<usize>,
}

impl World {
    pub fn greet(&mut self, at: usize, to: usize) {
        self.call(at, to, Body::Greet(self.shard_list(at)));
    }

    /// Tells the home of a pending name. The directory is told when that has answered.
    pub fn deliver(&mut self, at: usize, name: &Name) {
        let mut before = None;
        if self.mistake == Some(Mistake::TellsUnacknowledged)
            && let Some(proposal) = self.shards[at]
                .proposal
                .as_ref()
                .filter(|it| it.is_held && it.event == "hand over")
        {
            before = Some(self.view(at).clone());
            for record in proposal.records.clone() {
                self.shards[at].stored.view.put(0, record);
            }
        }
        let home = self.view(at).map.home(name);
        self.tell_deed(at, name, &home, &[self.index(&home.shard), 0]);
        if let Some(view) = before {
            self.shards[at].stored.view = view;
        }
    }

    fn tell_deed(&mut self, at: usize, name: &Name, home: &Home, readers: &[usize]) {
        let view = self.view(at);
        if !self.shards[at].is_trusted()
            || !view.map.pending.contains(name)
            || view.map.home(name).rank() != home.rank()
        {
            return;
        }
        match readers
            .iter()
            .find(|it| **it != at && rules::member(view, &self.shards[**it].name).is_ok())
        {
            Some(&to) => {
                let own = view.map.own.clone().expect("a shard");
                let sender = Sender {
                    shard: own.name,
                    incarnation: own.incarnation,
                    revision: 0,
                };
                let deed = rules::deed(view, name, &self.shards[to].name, self.now(at));
                self.call(at, to, Body::Deliver(sender, Box::new(deed)));
            }
            None if self.shards[at].is_free() => {
                self.propose(at, "delivered", rules::delivered(view, name, home))
            }
            None => {}
        }
    }

    /// Begins or continues the inquiry that is due.
    pub fn inquire(&mut self, at: usize) {
        let Some(purpose) = self.purpose(at) else {
            return;
        };
        let mut all: BTreeSet<_> = self
            .view(at)
            .map
            .others()
            .iter()
            .map(|it| self.index(it))
            .collect();
        let is_reclaim = matches!(purpose, Purpose::Reclaim(..));
        if let Purpose::Reclaim(_, holder) = &purpose {
            all.remove(holder);
        }
        let inquiry = self.shards[at]
            .inquiry
            .take()
            .filter(|it| it.purpose == purpose);
        let inquiry = inquiry.unwrap_or_else(|| Inquiry {
            purpose,
            newest: rules::orphans(self.view(at), self.now(at)),
            number: self.turn,
            greeted: BTreeSet::new(),
            heard: BTreeSet::new(),
        });
        let (ungreeted, unheard) = (&all - &inquiry.greeted, &all - &inquiry.heard);
        if unheard.is_empty() {
            return self.conclude(at, inquiry);
        }
        self.shards[at].inquiry = Some(inquiry);
        match ungreeted.is_empty() {
            true => unheard
                .into_iter()
                .for_each(|to| self.call(at, to, Body::AskDeeds { is_reclaim })),
            false => ungreeted.into_iter().for_each(|to| self.greet(at, to)),
        }
    }

    pub fn receive(&mut self) {
        let is_due = |(turn, it): &(u64, Message)| {
            *turn <= self.turn && (self.shards[it.to].is_free() || self.shards[it.to].is_down)
        };
        let Some(next) = self.network.iter().position(is_due) else {
            return;
        };
        let (_, message) = self.network.swap_remove(next);
        let (at, view) = (message.to, self.view(message.to));
        let is_answer = matches!(
            message.body,
            Body::Greeted(_) | Body::Delivered(..) | Body::Deeds(_)
        );
        if self.shards[at].is_down || is_answer && message.call.0 != self.shards[at].epoch {
            return;
        }
        match &message.body {
            Body::Greet(all) | Body::Greeted(all) => self.hear(at, all),
            Body::Deliver(..) if !self.shards[at].is_trusted() => return,
            Body::Deliver(sender, deed) => {
                if rules::check_sender(view, sender).is_err()
                    && self.mistake != Some(Mistake::BelievesAnySender)
                {
                    return self.tell(at, "refused sender");
                }
                self.propose(
                    at,
                    "learn",
                    rules::learn(view, (**deed).clone(), self.now(at)),
                );
            }
            Body::Delivered(name, home) => {
                return self.tell_deed(at, name, home, if message.from == 0 { &[] } else { &[0] });
            }
            Body::AskDeeds { .. } | Body::Deeds(_) => {}
        }
        match &mut self.shards[at].proposal {
            Some(proposal) => proposal.caller = Some(message),
            None => self.answer(&message),
        }
    }

    /// Goes on with a message whose records are acknowledged.
    pub fn answer(&mut self, message: &Message) {
        let (at, from) = (message.to, message.from);
        let view = self.view(at);
        let body = match &message.body {
            Body::Greet(_) => Body::Greeted(self.shard_list(at)),
            Body::Deliver(_, deed) if view.incoming(&deed.name).is_none() => {
                Body::Delivered(deed.name.clone(), deed.home.clone())
            }
            Body::AskDeeds { is_reclaim } => {
                let tell = if *is_reclaim {
                    rules::deed
                } else {
                    rules::deed_to_compare
                };
                let deed = |name| tell(view, name, &self.shards[from].name, self.now(at));
                Body::Deeds(view.map.homes.keys().map(deed).collect())
            }
            body => {
                let inquiry = self.shards[at]
                    .inquiry
                    .as_mut()
                    .filter(|it| Some(it.number) == message.call.1);
                match (inquiry, body) {
                    (Some(inquiry), Body::Greeted(_)) => inquiry.greeted.extend([from]),
                    (Some(inquiry), Body::Deeds(deeds)) => {
                        inquiry.heard.insert(from);
                        rules::keep_newest(&mut inquiry.newest, deeds.clone());
                    }
                    _ => {}
                }
                return;
            }
        };
        self.send(&Message {
            from: at,
            to: from,
            call: message.call,
            body,
        });
    }

    pub fn hear(&mut self, at: usize, all: &[map::Shard]) {
        let news = self.view(at).map.news(all);
        self.propose(at, "news", news.into_iter().map(Record::Shard).collect());
    }

    pub fn shard_list(&self, at: usize) -> Vec<map::Shard> {
        self.view(at).map.shards.values().cloned().collect()
    }

    fn call(&mut self, from: usize, to: usize, body: Body) {
        let caller = &self.shards[from];
        let call = (caller.epoch, caller.inquiry.as_ref().map(|it| it.number));
        self.send(&Message {
            from,
            to,
            call,
            body,
        });
    }

    fn send(&mut self, message: &Message) {
        let copies = if self.is_stormy() {
            [0, 1, 1, 1, 1, 2][self.rng.below(6) as usize]
        } else {
            1
        };
        for _ in 0..copies {
            let delay_max = if self.is_stormy() && self.rng.percent(25) {
                800
            } else {
                5
            };
            self.network
                .push((self.turn + self.rng.below(delay_max), message.clone()));
        }
    }
}
