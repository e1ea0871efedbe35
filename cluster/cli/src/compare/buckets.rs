//! Compares two sets of rows in bounded memory, in whatever order they arrive.

use std::collections::{BTreeSet, HashMap, HashSet};

use serde::Serialize;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::server::Fields;

/// The second reading keeps about so many bytes.
const KEPT_BYTES: u64 = 32 << 20;

/// So many rows of a table are named.
const NAMED_MAX: usize = 1000;

/// So many bytes of a key's value are shown.
const SHOWN_MAX: usize = 64;

/// Each value has its length before it, so that no two different rows have the same bytes.
fn digest(fields: &Fields, buffer: &mut Vec<u8>) -> u128 {
    buffer.clear();
    for field in fields {
        buffer.extend(field.as_ref().map_or(usize::MAX, Vec::len).to_le_bytes());
        buffer.extend_from_slice(field.as_deref().unwrap_or_default());
    }
    xxh3_128(buffer)
}

/// A sum, unlike an exclusive or, tells two equal rows from none.
#[derive(Default, Clone, Copy, PartialEq)]
struct Sum {
    rows: u64,
    digests: u128,
}

impl Sum {
    fn add(&mut self, digest: u128) {
        self.rows += 1;
        self.digests = self.digests.wrapping_add(digest);
    }
}

/// The sums of a table's rows. The digest of a row's key chooses its bucket.
pub(super) struct Buckets {
    /// So many of the first fields are the key.
    key: usize,
    sums: HashMap<u16, Sum>,
    buffer: Vec<u8>,
}

impl Buckets {
    pub fn new(key: usize) -> Self {
        Self {
            key,
            sums: HashMap::new(),
            buffer: Vec::new(),
        }
    }

    pub fn add(&mut self, row: &Fields) {
        let bucket = digest(&row[..self.key], &mut self.buffer) as u16;
        self.sums
            .entry(bucket)
            .or_default()
            .add(digest(row, &mut self.buffer));
    }

    /// Chooses as many of the buckets that differ as fit into memory, and at least one.
    pub fn suspects(&self, other: &Self, columns: usize) -> Suspects {
        let row_bytes = (256 + 8 * columns + 2 * SHOWN_MAX * self.key) as u64;
        let mut suspects = Suspects {
            key: self.key,
            buckets: HashSet::new(),
            are_all: true,
        };
        let mut kept = 0;
        for bucket in BTreeSet::from_iter(self.sums.keys().chain(other.sums.keys())) {
            let [ours, theirs] =
                [self, other].map(|side| side.sums.get(bucket).copied().unwrap_or_default());
            if ours == theirs {
                continue;
            }
            if kept > KEPT_BYTES {
                suspects.are_all = false;
                break;
            }
            kept += (ours.rows + theirs.rows) * row_bytes;
            suspects.buckets.insert(*bucket);
        }
        suspects
    }
}

/// Buckets that differ.
pub(super) struct Suspects {
    key: usize,
    buckets: HashSet<u16>,
    are_all: bool,
}

impl Suspects {
    pub fn is_empty(&self) -> bool {
        self.buckets.is_empty()
    }
}

/// The rows that share a key. They are several only in a table without a unique key.
struct Group {
    sum: Sum,
    /// The number of groups that arrived before this one.
    place: usize,
    key: Vec<Option<String>>,
    /// The digest of each value of the first row.
    values: Vec<u64>,
}

/// One server's rows in the suspect buckets.
pub(super) struct Rows<'a> {
    suspects: &'a Suspects,
    groups: HashMap<u128, Group>,
    buffer: Vec<u8>,
}

/// How the copy's rows differ from the source's.
#[derive(Default, Serialize)]
pub(super) struct Differences {
    pub changed: u64,
    pub missing: u64,
    pub extra: u64,
    /// If this is false, so many rows differ that only a sample was counted.
    pub counted_all: bool,
    pub rows: Vec<Difference>,
}

#[derive(Serialize)]
pub(super) struct Difference {
    pub kind: &'static str,
    pub key: Vec<Option<String>>,
    pub columns: Vec<String>,
}

impl<'a> Rows<'a> {
    pub fn new(suspects: &'a Suspects) -> Self {
        Self {
            suspects,
            groups: HashMap::new(),
            buffer: Vec::new(),
        }
    }

    pub fn add(&mut self, row: &Fields) {
        let key = &row[..self.suspects.key];
        let (id, place) = (digest(key, &mut self.buffer), self.groups.len());
        if self.suspects.buckets.contains(&(id as u16)) {
            let group = self.groups.entry(id).or_insert_with(|| Group {
                sum: Sum::default(),
                place,
                key: key
                    .iter()
                    .map(|field| field.as_deref().map(shown))
                    .collect(),
                values: row
                    .iter()
                    .map(|field| field.as_deref().map_or(0, xxh3_64))
                    .collect(),
            });
            group.sum.add(digest(row, &mut self.buffer));
        }
    }

    pub fn differences(&self, copy: &Self, columns: &[String]) -> Differences {
        let mut found = Differences {
            counted_all: self.suspects.are_all,
            ..Differences::default()
        };
        let only_copied = copy
            .groups
            .iter()
            .filter(|(id, _)| !self.groups.contains_key(id));
        let mut all = Vec::from_iter(self.groups.iter().chain(only_copied));
        all.sort_by_key(|(id, group)| (group.place, **id));
        for (id, group) in all {
            let [ours, theirs] =
                [self, copy].map(|side| side.groups.get(id).map(|it| it.sum).unwrap_or_default());
            let mut changed = Vec::new();
            let kind = if ours == theirs {
                continue;
            } else if ours.rows > theirs.rows {
                found.missing += ours.rows - theirs.rows;
                "missing"
            } else if ours.rows < theirs.rows {
                found.extra += theirs.rows - ours.rows;
                "extra"
            } else {
                let values = group
                    .values
                    .iter()
                    .zip(&copy.groups[id].values)
                    .zip(columns);
                changed.extend(
                    values
                        .filter(|((a, b), _)| a != b)
                        .map(|(_, name)| name.clone()),
                );
                found.changed += 1;
                "changed"
            };
            if found.rows.len() < NAMED_MAX {
                found.rows.push(Difference {
                    kind,
                    key: group.key.clone(),
                    columns: changed,
                });
            }
        }
        found
    }
}

/// Shows printable text as it is, and other bytes in hexadecimal.
fn shown(value: &[u8]) -> String {
    let dots = if value.len() > SHOWN_MAX { "…" } else { "" };
    match str::from_utf8(value) {
        Ok(text) if !text.contains(char::is_control) => {
            format!("{}{dots}", &text[..text.floor_char_boundary(SHOWN_MAX)])
        }
        _ => format!(
            "0x{}{dots}",
            hex::encode(&value[..value.len().min(SHOWN_MAX)])
        ),
    }
}
