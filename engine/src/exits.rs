//! Whether rows may leave this copy (ADR 434).
//!
//! Code outside the engine states its [`Purpose`] when it opens a reader. Code that keeps a reader asks
//! [`Store::permit`] before it uses that again.

mod table;

use std::ops::DerefMut;
use std::sync::atomic::Ordering;

pub use self::table::{Condition, Purpose, Ruling};
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::store::Store;
use crate::sums::findings::{Kind, Record};

const OUT_OF_DOUBT: &str = "it shows no rows until it follows a primary or is elected. Use another node, save its rows \
    with `tidegate backup --file`, or run `tidegate recover` if most members are lost for good";

impl Store {
    /// Opens a connection that can only read, if this copy may serve the purpose.
    pub fn reader_for(&self, purpose: Purpose) -> Result<Connection> {
        self.permit(purpose)?;
        self.reader()
    }

    /// Does the same with [`Self::kept_reader`].
    pub fn kept_reader_for(&self, purpose: Purpose) -> Result<impl DerefMut<Target = Connection>> {
        self.permit(purpose)?;
        self.kept_reader()
    }

    /// Fails if this copy may not serve the purpose.
    pub fn permit(&self, purpose: Purpose) -> Result<()> {
        let Some(condition) = self.condition(purpose, Ruling::No) else {
            return Ok(());
        };
        let advice = match condition {
            Condition::InDoubt => OUT_OF_DOUBT,
            _ => "see `tidegate status`",
        };
        let why = format!("this node {}; {advice}", condition.words());
        Err(Error::Fenced(why))
    }

    /// Returns the first condition of this copy that has this ruling for the purpose. It reads a file only if
    /// [`Condition::Edited`] has that ruling.
    pub fn condition(&self, purpose: Purpose, ruling: Ruling) -> Option<Condition> {
        let counts = |it: &Condition| it.ruling(purpose) == ruling;
        if counts(&Condition::Edited)
            && !self.leads.load(Ordering::Acquire)
            && Record::Edited.read(self.dir()).is_some()
        {
            return Some(Condition::Edited);
        }
        let damage = self.guard().damage_kind().map(|kind| match kind {
            Kind::Edited => Condition::Distrusted,
            Kind::Unreadable | Kind::Page | Kind::Frame | Kind::Index | Kind::LostCommits => {
                Condition::Damaged
            }
        });
        let doubt = (self.is_in_doubt.load(Ordering::Acquire)).then_some(Condition::InDoubt);
        damage.filter(counts).or(doubt.filter(counts))
    }
}
