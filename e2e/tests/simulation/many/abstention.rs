//! Single copies fail and abstain. Reports and rulings travel as in `replication/link.rs` and `bulletins.rs`.

use tidegate_control::control::quorum::MemberId;
use tidegate_databases::ledger::{Fault, Report, Rules, Ruling};
use tidegate_e2e::rng::Rng;

use super::member::{CATALOG, LOGS, Member, id};
use super::reign::Mistake;

pub fn damage() -> Fault {
    Fault::Stalled("damaged: ".into())
}

impl Member {
    /// Gives a copy a fault that leaves its history whole, and returns the event.
    pub fn spoil(&mut self, log: usize, rng: &mut Rng) -> &'static str {
        let (fault, event) = match rng.below(3) {
            0 => (damage(), "damaged copies"),
            1 => (Fault::Stalled(String::new()), "stalled copies"),
            _ => (Fault::Diverged(String::new()), "diverged copies"),
        };
        self.faults[log].get_or_insert(fault);
        self.enter(log, false);
        event
    }

    /// On the primary: hears a replica's report, and answers it.
    pub fn hear(&mut self, from: MemberId, replica: &Member, rules: &Rules, turn: u64) -> Ruling {
        let (ledger, theirs) = (&mut self.ledger, &replica.ledger.own);
        let known = ledger.replicas.all.get(&from);
        let report = Report {
            boot: replica.boot,
            page: theirs.page(known.map_or(0, |it| it.mirror.version)),
            is_leaving: replica.leaving_until > turn,
            ..Report::default()
        };
        let (node, notes) = (from.to_string(), theirs.notes_of(&report.page));
        ledger
            .replicas
            .hear(from, &node, report, notes, &ledger.own, self.now);
        ledger.rule(from, rules, self.now)
    }

    /// On a replica: carries out the ruling that was on its way, and returns the events.
    pub fn obey(&mut self, mistake: Option<Mistake>) -> Vec<&'static str> {
        let Some((_, ruling)) = self
            .ruling
            .take()
            .filter(|(epoch, _)| *epoch == self.promised)
        else {
            return Vec::new();
        };
        let (mut events, mut readmit) = (Vec::new(), ruling.readmit);
        if mistake == Some(Mistake::CountsAgainUnasked) {
            let own = &self.ledger.own;
            readmit.extend(own.notes_of(&own.page(0)));
            readmit.retain(|(id, _)| own.get(*id).fault.is_none());
        }
        for (id, number) in readmit {
            if self.ledger.readmit(id, number, self.now) {
                events.push("readmissions");
            }
        }
        for id in ruling.abstain {
            self.ledger.abstain(id, self.now);
            events.push(match self.ledger.faults.contains_key(&id) {
                true => "abstentions",
                false => "abstentions of sound copies",
            });
        }
        events
    }

    /// On the primary: returns the member that should take over.
    pub fn heir(&self) -> Option<MemberId> {
        let faulty = Vec::from_iter(self.ledger.faults.keys().copied());
        self.ledger.heirs(&faulty, self.now).pop()
    }

    /// Returns the logs that have a note on the disk.
    pub fn notes(&self) -> Vec<usize> {
        (CATALOG..LOGS)
            .filter(|log| self.ledger.own.abstains(id(*log)))
            .collect()
    }
}
