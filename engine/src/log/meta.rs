//! What a copy knows about itself: the cluster it belongs to, and its floor.
//!
//! The **floor** is the lowest position from which this copy's log is complete: a follower
//! at P can be fed if P is not below it, and needs a snapshot otherwise. It is 0 only where
//! no user object existed when the history began, because a log says nothing of rows that
//! were there before it. Trimming raises it, in the transaction that deletes.
//!
//! A node that **stepped down** notes which opening it gave up, so that the history, which still
//! names this node, does not make it lead again at its next start. Where it lists no other node it
//! also notes the address of the one that it follows from then on.
//!
//! A copy that was taken out of its cluster notes which one that was: see [`crate::snapshot::restored`].
//!
//! All of it lives in `_tidegate_meta`, which is local to the node.

use crate::adapter::{Connection, Reads};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::names;
use crate::protocol::Protocol;
use crate::value::Value;

pub(crate) const FORMAT: &str = "format";
const CLUSTER_ID: &str = "cluster_id";
pub(crate) const FLOOR: &str = "floor";
const STEPPED_DOWN: &str = "stepped_down";
const FOLLOWED: &str = "followed";
const RESTORED_FROM: &str = "restored_from";
const DEFAULTS_FILLED: &str = "defaults_filled";
const MYSQL_TABLES_TRIED: &str = "mysql_tables_tried";
const INDEXES_CHECKED: &str = "indexes_checked";
/// With the name of a replica behind it.
const FINGERPRINT: &str = "fingerprint:";
const WEIGHTS: &str = "weights";
/// With the name of an index behind it.
const COLLIDING: &str = "colliding:";

/// What the row `format` says. A release opens no database whose number it does not know.
///
/// The number is 1, plus 1 with named databases, plus 2 with duties, plus 100 times a needed protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Format {
    /// This is a `default` that has named databases beside it.
    has_databases: bool,
    /// The database has had a duty of the MySQL listener (ADR 390).
    has_duties: bool,
    /// Releases before this protocol would misread the database.
    pub needs: Protocol,
}

impl Format {
    /// No database needs an earlier protocol, because those did not mark it.
    const UNMARKED: Protocol = Protocol::V5;

    /// Returns `None` for a number that this release does not know.
    pub(crate) fn parse(number: i64) -> Option<Self> {
        let (flags, needs) = (number % 100 - 1, u32::try_from(number / 100).ok()?);
        let needs = Protocol::new(needs).max(Self::UNMARKED);
        ((0..4).contains(&flags) && needs <= Protocol::CURRENT).then_some(Self {
            has_databases: flags & 1 != 0,
            has_duties: flags & 2 != 0,
            needs,
        })
    }

    fn read(source: &mut impl Reads) -> Result<Self> {
        let number = read(source, FORMAT)?.and_then(|it| it.as_integer());
        let unknown = || Error::Format(format!("the internal tables have format {number:?}"));
        number.and_then(Self::parse).ok_or_else(unknown)
    }

    fn change(connection: &mut Connection, change: impl FnOnce(&mut Self)) -> Result<()> {
        let mut format = Self::read(connection)?;
        change(&mut format);
        let needs = match format.needs > Self::UNMARKED {
            true => i64::from(format.needs.get()),
            false => 0,
        };
        let flags = i64::from(format.has_databases) + 2 * i64::from(format.has_duties);
        write(connection, FORMAT, &Value::Integer(1 + flags + 100 * needs))
    }
}

/// A cluster's identity: made once, at the first opening of its history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct ClusterId([u8; 16]);

impl ClusterId {
    /// A new one.
    pub fn random() -> Result<Self> {
        let mut bytes = [0; 16];
        fill_random(&mut bytes)?;
        Ok(Self(bytes))
    }

    /// From its bytes.
    pub fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Its bytes.
    pub fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }

    /// From 32 hexadecimal digits.
    pub fn parse(text: &str) -> Option<Self> {
        let digits = text.as_bytes();
        if digits.len() != 32 || !digits.iter().all(u8::is_ascii_hexdigit) {
            return None;
        }
        u128::from_str_radix(text, 16)
            .ok()
            .map(|number| Self(number.to_be_bytes()))
    }
}

impl std::fmt::Display for ClusterId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

/// The cluster this copy belongs to; `None` before it belongs to any.
pub fn cluster_id(source: &mut impl Reads) -> Result<Option<ClusterId>> {
    read_cluster(source, CLUSTER_ID)
}

/// The cluster from which this copy was restored as one of its own.
pub fn restored_from(source: &mut impl Reads) -> Result<Option<ClusterId>> {
    read_cluster(source, RESTORED_FROM)
}

/// This copy is no part of `origin` any more, but came from there.
pub(crate) fn leave_cluster(connection: &mut Connection, origin: ClusterId) -> Result<()> {
    for key in [CLUSTER_ID, STEPPED_DOWN, FOLLOWED] {
        remove(connection, key)?;
    }
    if has_databases(connection)? {
        set_has_databases(connection, false)?;
    }
    write(connection, RESTORED_FROM, &Value::Text(origin.to_string()))
}

/// Joins a cluster. A copy that belongs to another one stays there: that is an error.
pub fn set_cluster_id(connection: &mut Connection, id: ClusterId) -> Result<()> {
    match cluster_id(connection)? {
        Some(present) if present == id => Ok(()),
        Some(present) => Err(Error::Diverging(format!(
            "this copy belongs to cluster {present}, not to {id}"
        ))),
        None => write(connection, CLUSTER_ID, &Value::Text(id.to_string())),
    }
}

/// Whether this is the `default` of a cluster with named databases.
pub fn has_databases(source: &mut impl Reads) -> Result<bool> {
    Ok(Format::read(source)?.has_databases)
}

/// Notes it, inside the caller's transaction.
pub fn set_has_databases(connection: &mut Connection, has: bool) -> Result<()> {
    Format::change(connection, |it| it.has_databases = has)
}

/// Returns whether this database has had a duty of the MySQL listener.
pub fn has_mysql_duties(source: &mut impl Reads) -> Result<bool> {
    Ok(Format::read(source)?.has_duties)
}

/// Returns the protocol that a node needs to hold this database.
pub fn needed_protocol(source: &mut impl Reads) -> Result<Protocol> {
    Ok(Format::read(source)?.needs.max(Protocol::FLOOR))
}

/// Notes for good that this schema statement marks a duty or a protocol, if it does, inside the caller's transaction.
pub(crate) fn note_marker(connection: &mut Connection, sql: &str) -> Result<()> {
    match Protocol::marked_by(sql) {
        Some(needs) if needs > Protocol::CURRENT => Err(Error::Format(format!(
            "the data needs release {} or a later one",
            needs.release()
        ))),
        Some(needs) => Format::change(connection, |it| it.needs = it.needs.max(needs)),
        None if tidegate_sql::duties::Marker::of_sql(sql).is_some() => {
            Format::change(connection, |it| it.has_duties = true)
        }
        None => Ok(()),
    }
}

/// The floor of this copy's log.
pub fn floor(source: &mut impl Reads) -> Result<Seq> {
    match read(source, FLOOR)? {
        None => Ok(Seq::ZERO),
        Some(value) => value
            .as_integer()
            .and_then(Seq::from_sql)
            .ok_or_else(|| Error::Corrupt(format!("{value:?} is not a floor"))),
    }
}

/// Raises the floor, inside the caller's transaction. It never falls.
pub fn raise_floor(connection: &mut Connection, to: Seq) -> Result<()> {
    let present = floor(connection)?;
    if to < present {
        return Err(Error::Fatal(format!(
            "the floor of the log would fall from {present} to {to}"
        )));
    }
    write(connection, FLOOR, &Value::Integer(to.to_sql()))
}

/// The nonce of the opening that this node gave up last.
pub fn stepped_down(source: &mut impl Reads) -> Result<Option<[u8; 16]>> {
    let Some(value) = read(source, STEPPED_DOWN)? else {
        return Ok(None);
    };
    match &value {
        Value::Blob(nonce) => <[u8; 16]>::try_from(nonce.as_slice()).ok(),
        _ => None,
    }
    .map(Some)
    .ok_or_else(|| Error::Corrupt(format!("{value:?} is not the nonce of an epoch record")))
}

/// Gives up an opening of this node: a later opening of its own counts again.
pub fn set_stepped_down(connection: &mut Connection, nonce: [u8; 16]) -> Result<()> {
    write(connection, STEPPED_DOWN, &Value::Blob(nonce.to_vec()))
}

/// The address of the node that this one followed when it stepped down.
pub fn followed(source: &mut impl Reads) -> Result<Option<String>> {
    let value = read(source, FOLLOWED)?;
    Ok(value.and_then(|value| value.as_text().map(str::to_owned)))
}

/// Notes whom this node follows although it lists nobody.
pub fn set_followed(connection: &mut Connection, url: &str) -> Result<()> {
    write(connection, FOLLOWED, &Value::Text(url.to_owned()))
}

/// The mark of the tables whose short rows were filled last; see `defaults`.
pub(crate) fn defaults_filled(source: &mut impl Reads) -> Result<Option<i64>> {
    Ok(read(source, DEFAULTS_FILLED)?.and_then(|value| value.as_integer()))
}

/// Notes that mark.
pub(crate) fn set_defaults_filled(connection: &mut Connection, mark: i64) -> Result<()> {
    write(connection, DEFAULTS_FILLED, &Value::Integer(mark))
}

/// Returns whether this node has tried to convert the MySQL tables of early releases.
pub(crate) fn has_tried_mysql_tables(source: &mut impl Reads) -> Result<bool> {
    Ok(read(source, MYSQL_TABLES_TRIED)?.is_some())
}

pub(crate) fn note_mysql_tables_tried(connection: &mut Connection) -> Result<()> {
    write(connection, MYSQL_TABLES_TRIED, &Value::Integer(1))
}

/// The opening of the data directory at which its indexes were last known to be right; see `corrections::recheck`.
pub(crate) fn indexes_checked(source: &mut impl Reads) -> Result<Option<String>> {
    let value = read(source, INDEXES_CHECKED)?;
    Ok(value.and_then(|value| value.as_text().map(str::to_owned)))
}

/// Notes that opening.
pub(crate) fn set_indexes_checked(connection: &mut Connection, opening: &str) -> Result<()> {
    write(connection, INDEXES_CHECKED, &opening.into())
}

/// The digest of the weights that the indexes of this copy were computed with.
pub(crate) fn weights(source: &mut impl Reads) -> Result<Option<String>> {
    Ok(read(source, WEIGHTS)?.and_then(|value| value.as_text().map(str::to_owned)))
}

/// Notes that digest.
pub(crate) fn set_weights(connection: &mut Connection, digest: &str) -> Result<()> {
    write(connection, WEIGHTS, &digest.into())
}

/// The unique indexes that this copy has rebuilt with equal keys in them.
pub(crate) fn colliding(source: &mut impl Reads) -> Result<Vec<String>> {
    let sql = format!(
        "SELECT value FROM {} WHERE key >= '{COLLIDING}' AND key < 'colliding;'",
        names::META_TABLE
    );
    let mut indexes = Vec::new();
    source.read(&sql, &[], |row| {
        indexes.push(row.text(0)?.to_owned());
        Ok(())
    })?;
    Ok(indexes)
}

/// Notes whether an index is among them.
pub(crate) fn set_colliding(
    connection: &mut Connection,
    index: &str,
    collides: bool,
) -> Result<()> {
    let key = format!("{COLLIDING}{index}");
    match collides {
        true => write(connection, &key, &index.into()),
        false => remove(connection, &key),
    }
}

/// The [`crate::keys_fingerprint`] of a replica the last time that it connected.
pub fn fingerprint(source: &mut impl Reads, node: &str) -> Result<Option<String>> {
    let value = read(source, &format!("{FINGERPRINT}{node}"))?;
    Ok(value.and_then(|value| value.as_text().map(str::to_owned)))
}

/// Notes it.
pub fn set_fingerprint(
    connection: &mut Connection,
    node: &str,
    fingerprint: Option<&str>,
) -> Result<()> {
    let key = format!("{FINGERPRINT}{node}");
    match fingerprint {
        Some(fingerprint) => write(connection, &key, &fingerprint.into()),
        None => remove(connection, &key),
    }
}

pub(crate) fn fill_random(bytes: &mut [u8]) -> Result<()> {
    getrandom::fill(bytes).map_err(|e| Error::Io(format!("cannot generate random bytes: {e}")))
}

fn read(source: &mut impl Reads, key: &str) -> Result<Option<Value>> {
    let sql = format!("SELECT value FROM {} WHERE key = ?", names::META_TABLE);
    let mut found = None;
    source.read(&sql, &[key.into()], |row| {
        found = Some(row.value(0)?);
        Ok(())
    })?;
    Ok(found)
}

fn read_cluster(source: &mut impl Reads, key: &str) -> Result<Option<ClusterId>> {
    let Some(value) = read(source, key)? else {
        return Ok(None);
    };
    let id = value.as_text().and_then(ClusterId::parse);
    id.map(Some)
        .ok_or_else(|| Error::Corrupt(format!("{value:?} is not a cluster id")))
}

fn remove(connection: &mut Connection, key: &str) -> Result<()> {
    let delete = format!("DELETE FROM {} WHERE key = ?", names::META_TABLE);
    connection.execute(&delete, &[key.into()])?;
    Ok(())
}

fn write(connection: &mut Connection, key: &str, value: &Value) -> Result<()> {
    remove(connection, key)?;
    let insert = format!(
        "INSERT INTO {}(key, value) VALUES (?, ?)",
        names::META_TABLE
    );
    connection.execute(&insert, &[key.into(), value.clone()])?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_format_is_known_up_to_the_current_protocol() {
        let needs = |number| Format::parse(number).map(|it| it.needs.get());
        assert_eq!([1, 4, 601, 604].map(needs), [5, 5, 6, 6].map(Some));
        let later = 100 * i64::from(Protocol::CURRENT.get() + 1) + 1;
        assert_eq!([-1, 0, 5, 600, 605, later].map(needs), [None; 6]);
    }

    #[test]
    fn a_cluster_id_survives_its_text() {
        let id = ClusterId::random().unwrap();
        assert_eq!(ClusterId::parse(&id.to_string()), Some(id));
        assert_eq!(ClusterId::parse("+0000000000000000000000000000001"), None);
        assert_eq!(ClusterId::parse("12"), None);
    }
}
