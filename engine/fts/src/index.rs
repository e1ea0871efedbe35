//! The stored format.
//!
//! The index maps *keys* to *doclists*. A key is a term after one byte that names its index: `0` for whole terms,
//! `1` and up for the declared prefix lengths. A doclist has one *entry* for each row, in ascending order of rowid.
//!
//! Each write adds an immutable *segment*. Where several segments have an entry for the same key and rowid, the
//! newest one counts; a row is removed by an entry without positions, a *tombstone*. Merging keeps the segments few.
//!
//! | Block of `%_data` | Holds | Module |
//! |---|---|---|
//! | 1 | The number of rows, and of tokens in each column | `totals` |
//! | 10 | The list of segments | `structure` |
//! | segment · 2³⁷ + page | A leaf: keys and doclists | `cursor` reads, `builder` writes |
//! | segment · 2³⁷ + 2³⁶ + height · 2³¹ + page | The first rowid on each leaf of a long doclist | `skips` |
//!
//! `%_idx` has one row for each leaf on which a key begins. Its `term` is greater than all keys on earlier leaves
//! and not greater than any on this one. Its `pgno` is twice the page number, plus 1 if the last doclist on the
//! leaf has a doclist index.
//!
//! ```text
//! leaf       u16 offset of the first rowid, or 0 if a key comes first or there is none
//!            u16 offset of the footer
//!            the rest of the previous leaf's doclist, then keys, each followed by its doclist
//!            footer: the offset of each key, as the difference from the one before
//! key        bytes shared with the previous key (left out for a leaf's first), length of the rest, the rest
//! entry      rowid: whole if it is the first of its doclist or leaf, else the difference from the one before
//!            2 · length of the positions, + 1 if the entry replaces an older one
//!            positions, which may continue on later leaves
//! ```
//!
//! With `detail=none`, an entry is only its rowid. One zero byte after it makes it a tombstone, and two make it a
//! replacement. Numbers without a stated type are SQLite's varints.

pub(crate) mod builder;
pub(crate) mod cursor;
pub(crate) mod keys;
pub(crate) mod merge;
pub(crate) mod pending;
pub(crate) mod positions;
pub(crate) mod scan;
pub(crate) mod skips;
pub(crate) mod structure;
pub(crate) mod totals;
pub(crate) mod varint;
