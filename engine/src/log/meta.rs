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
use crate::value::Value;

/// The format of a `default` that has named databases beside it. Its tables are those of format 1.
const FORMAT_WITH_DATABASES: i64 = 2;
/// The format of a database that has had a duty of the MySQL listener (ADR 390). Its tables are the same.
pub(crate) const FORMAT_WITH_DUTIES: i64 = 3;
/// The format of a database of which both are true.
pub(crate) const FORMAT_WITH_BOTH: i64 = 4;

pub(crate) const FORMAT: &str = "format";
const CLUSTER_ID: &str = "cluster_id";
pub(crate) const FLOOR: &str = "floor";
const STEPPED_DOWN: &str = "stepped_down";
const FOLLOWED: &str = "followed";
const RESTORED_FROM: &str = "restored_from";
const DEFAULTS_FILLED: &str = "defaults_filled";
const INDEXES_CHECKED: &str = "indexes_checked";
/// With the name of a replica behind it.
const UPGRADED: &str = "upgraded:";
/// The same.
const FINGERPRINT: &str = "fingerprint:";
const WEIGHTS: &str = "weights";
/// With the name of an index behind it.
const COLLIDING: &str = "colliding:";

/// What a replica's release can apply and serve. Each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Level {
    /// Version 0.1.0, or a replica that has not connected.
    First = 0,
    /// The schema features of version 0.2.0.
    SchemaFeatures = 1,
    /// The corrected functions of version 0.3.0, and its cleared tables.
    CorrectedFunctions = 2,
    /// MySQL's stored programs, and the other duties of its listener.
    MysqlDuties = 3,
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
    Ok(matches!(
        read(source, FORMAT)?,
        Some(Value::Integer(FORMAT_WITH_DATABASES | FORMAT_WITH_BOTH))
    ))
}

/// Notes it, inside the caller's transaction.
pub fn set_has_databases(connection: &mut Connection, has: bool) -> Result<()> {
    let has_duties = has_mysql_duties(connection)?;
    set_format(connection, has, has_duties)
}

/// Whether this database needs a release of [`Level::MysqlDuties`].
pub fn has_mysql_duties(source: &mut impl Reads) -> Result<bool> {
    Ok(matches!(
        read(source, FORMAT)?,
        Some(Value::Integer(FORMAT_WITH_DUTIES | FORMAT_WITH_BOTH))
    ))
}

/// Notes it for good if this schema statement creates the marker of a duty, inside the caller's transaction.
pub(crate) fn note_mysql_duty(connection: &mut Connection, sql: &str) -> Result<()> {
    if tidegate_sql::duties::Marker::of_sql(sql).is_none() {
        return Ok(());
    }
    let with_databases = has_databases(connection)?;
    set_format(connection, with_databases, true)
}

fn set_format(connection: &mut Connection, with_databases: bool, with_duties: bool) -> Result<()> {
    let format = match (with_databases, with_duties) {
        (false, false) => 1,
        (true, false) => FORMAT_WITH_DATABASES,
        (false, true) => FORMAT_WITH_DUTIES,
        (true, true) => FORMAT_WITH_BOTH,
    };
    write(connection, FORMAT, &Value::Integer(format))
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

/// The level of a replica the last time that it connected.
pub fn level(source: &mut impl Reads, node: &str) -> Result<Level> {
    Ok(match read(source, &format!("{UPGRADED}{node}"))? {
        None => Level::First,
        Some(Value::Integer(3..)) => Level::MysqlDuties,
        Some(Value::Integer(2)) => Level::CorrectedFunctions,
        Some(_) => Level::SchemaFeatures,
    })
}

/// Notes it.
pub fn set_level(connection: &mut Connection, node: &str, level: Level) -> Result<()> {
    let key = format!("{UPGRADED}{node}");
    match level {
        Level::First => remove(connection, &key),
        level => write(connection, &key, &Value::Integer(level as i64)),
    }
}

/// True when this replica supported the schema features of version 0.2.0 the last time that it connected.
pub fn is_upgraded(source: &mut impl Reads, node: &str) -> Result<bool> {
    Ok(level(source, node)? > Level::First)
}

/// Notes whether it does.
pub fn set_upgraded(connection: &mut Connection, node: &str, is_upgraded: bool) -> Result<()> {
    match is_upgraded {
        true => set_level(connection, node, Level::SchemaFeatures),
        false => set_level(connection, node, Level::First),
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
    fn a_cluster_id_survives_its_text() {
        let id = ClusterId::random().unwrap();
        assert_eq!(ClusterId::parse(&id.to_string()), Some(id));
        assert_eq!(ClusterId::parse("+0000000000000000000000000000001"), None);
        assert_eq!(ClusterId::parse("12"), None);
    }
}
