//! Final values: what leaves no row in the log and so travels whole.
//!
//! Sequences (`sqlite_sequence`), `user_version`, `application_id`, and the ordered set of
//! triggers. A source sends each of them at the start of a stream and later when it has
//! changed; what it has sent is remembered as a fingerprint, per cursor.
//!
//! Triggers are dormant on a replica: an effect of a trigger arrives as touched rows, and
//! firing it again would be wrong. So a copy keeps the primary's set in `_tidegate_dormant`
//! and promotion wakes it. Their order is part of the value, because it decides which fires
//! first. Whichever of the two places holds them, the set reads the same.

use xxhash_rust::xxh3::xxh3_128;

use crate::adapter::Connection;
use crate::batch::{BatchWriter, counters, parse_sequences, put_sequences};
use crate::change::Seq;
use crate::codec;
use crate::error::{Error, Result};
use crate::names;
use crate::schema::objects::Objects;
use crate::schema::triggers::{self, Trigger};
use crate::value::Value;

/// The last number that an AUTOINCREMENT table gave out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sequence {
    /// The table.
    pub name: String,
    /// An integer, unless a user wrote something else there.
    pub value: Value,
}

/// The two numbers in the file's header that belong to the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct HeaderValues {
    /// `PRAGMA user_version`.
    pub user_version: i64,
    /// `PRAGMA application_id`.
    pub application_id: i64,
}

/// All final values at one position.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Finals {
    /// User sequences, by name.
    pub sequences: Vec<Sequence>,
    /// Header numbers.
    pub header: HeaderValues,
    /// Triggers, oldest first.
    pub triggers: Vec<Trigger>,
}

/// What a receiver is known to have. Starts empty, so that everything is sent once.
#[derive(Debug, Clone, Default)]
pub struct FinalsKnown {
    sequences: Option<u128>,
    header: Option<HeaderValues>,
    triggers: Option<u128>,
    /// The position and the version of the schema at which they were read.
    pub(super) read_at: Option<(Seq, i64)>,
}

/// Which final values a batch must carry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Changed {
    /// Sequences.
    pub sequences: bool,
    /// Header numbers.
    pub header: bool,
    /// Triggers.
    pub triggers: bool,
}

impl FinalsKnown {
    /// What of `finals` the receiver does not have yet.
    pub fn changed(&self, finals: &Finals) -> Changed {
        Changed {
            sequences: self.sequences != Some(hash_sequences(&finals.sequences)),
            header: self.header != Some(finals.header),
            triggers: self.triggers != Some(hash_triggers(&finals.triggers)),
        }
    }

    /// Remembers that the receiver gets them.
    pub fn note(&mut self, finals: &Finals) {
        self.sequences = Some(hash_sequences(&finals.sequences));
        self.header = Some(finals.header);
        self.triggers = Some(hash_triggers(&finals.triggers));
        self.read_at = None;
    }

    /// True when this receiver has all that `other` has.
    pub fn includes(&self, other: &Self) -> bool {
        let values = |it: &Self| (it.sequences, it.header, it.triggers);
        other.header.is_none() || values(self) == values(other)
    }

    /// Adds what the receiver lacks to a batch, and gives what it has then.
    pub(super) fn write_changed(
        &self,
        connection: &mut Connection,
        writer: &mut BatchWriter,
        has_same_triggers: bool,
    ) -> Result<Self> {
        let header = read_header(connection)?;
        let sequences = counters::with_list(connection, |list| {
            let hash = xxh3_128(list);
            match self.sequences == Some(hash) {
                true => Ok(hash),
                false => writer.counters(list).map(|()| hash),
            }
        })??;
        let mut next = Self {
            sequences: Some(sequences),
            header: Some(header),
            triggers: self.triggers,
            read_at: None,
        };
        if next.header != self.header {
            writer.pragmas(header)?;
        }
        if !has_same_triggers {
            let triggers = read_triggers(connection)?;
            next.triggers = Some(hash_triggers(&triggers));
            if next.triggers != self.triggers {
                writer.triggers(&triggers)?;
            }
        }
        Ok(next)
    }
}

fn read_triggers(connection: &mut Connection) -> Result<Vec<Trigger>> {
    let live = Objects::of(connection)?.live_triggers.clone();
    triggers::set_beside(connection, live)
}

/// The user's sequences, by name.
pub fn read_sequences(connection: &mut Connection) -> Result<Vec<Sequence>> {
    let mut sequences = Vec::new();
    if Objects::of(connection)?.has_table("sqlite_sequence") {
        let sql = "SELECT name, seq FROM sqlite_sequence";
        connection.query(sql, &[], |row| {
            let name = row.text(0)?;
            if names::is_user(name) {
                let (name, value) = (name.to_owned(), row.value(1)?);
                sequences.push(Sequence { name, value });
            }
            Ok(())
        })?;
    }
    sequences.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(sequences)
}

/// Makes the user's sequences exactly these. By delete and insert: an UPDATE would find no
/// row where this copy has none yet.
pub fn write_sequences(connection: &mut Connection, wanted: &[Sequence]) -> Result<()> {
    let present = read_sequences(connection)?;
    if present == wanted {
        return Ok(());
    }
    // Each DELETE scans the table.
    let differs = |it: &&Sequence| named(&present, &it.name) != named(wanted, &it.name);
    for sequence in present.iter().filter(differs) {
        let name = sequence.name.as_str().into();
        connection.execute("DELETE FROM sqlite_sequence WHERE name = ?", &[name])?;
    }
    for sequence in wanted.iter().filter(differs) {
        let row = [sequence.name.as_str().into(), sequence.value.clone()];
        connection.execute("INSERT INTO sqlite_sequence(name, seq) VALUES (?, ?)", &row)?;
    }
    let written = read_sequences(connection)?;
    if written == wanted {
        Ok(())
    } else {
        Err(Error::Diverging(format!(
            "sequences were set to {wanted:?} but read back as {written:?}"
        )))
    }
}

/// Does the same for their encoded list.
pub(super) fn write_counters(connection: &mut Connection, wanted: &[u8]) -> Result<()> {
    match counters::with_list(connection, |present| present == wanted)? {
        true => Ok(()),
        false => write_sequences(connection, &parse_sequences(wanted)?),
    }
}

fn named<'s>(sorted: &'s [Sequence], name: &str) -> &'s [Sequence] {
    let rest = &sorted[sorted.partition_point(|it| it.name.as_str() < name)..];
    &rest[..rest.partition_point(|it| it.name == name)]
}

/// `user_version` and `application_id`.
pub fn read_header(connection: &mut Connection) -> Result<HeaderValues> {
    Ok(HeaderValues {
        user_version: connection.user_version()?,
        application_id: connection.application_id()?,
    })
}

/// Sets `user_version` and `application_id`.
pub fn write_header(connection: &mut Connection, wanted: HeaderValues) -> Result<()> {
    let present = read_header(connection)?;
    let mut set = |name: &str, from: i64, to: i64| -> Result<()> {
        if from != to {
            connection.execute(&format!("PRAGMA {name} = {to}"), &[])?;
        }
        Ok(())
    };
    set("user_version", present.user_version, wanted.user_version)?;
    set(
        "application_id",
        present.application_id,
        wanted.application_id,
    )?;
    let written = read_header(connection)?;
    if written == wanted {
        Ok(())
    } else {
        Err(Error::Diverging(format!(
            "the header was set to {wanted:?} but reads back as {written:?}"
        )))
    }
}

fn hash_sequences(sequences: &[Sequence]) -> u128 {
    let mut bytes = Vec::new();
    put_sequences(&mut bytes, sequences);
    xxh3_128(&bytes)
}

fn hash_triggers(triggers: &[Trigger]) -> u128 {
    let mut bytes = Vec::new();
    for trigger in triggers {
        codec::put_bytes(&mut bytes, trigger.name.as_bytes());
        codec::put_bytes(&mut bytes, trigger.sql.as_bytes());
    }
    xxh3_128(&bytes)
}
