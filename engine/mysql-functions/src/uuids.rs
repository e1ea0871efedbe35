//! UUIDs as text and as bytes, and UUID_SHORT.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

use uuid::Uuid;

use crate::convert::{bytes, from_bytes, integer, text};
use crate::value::Value;
use crate::{Function, errors, function, unless_null};

/// Of a short id, these tell processes apart. The other 52 count microseconds, until the year 2112.
const PROCESS_BITS: u32 = 11;
/// More than a row has calls.
const REMEMBERED_MAX: usize = 256;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_is_uuid", (1, 1), |a| {
        unless_null(a, |a| Ok(Value::Integer(read(&a[0]).is_some().into())))
    }),
    function("mysql_uuid_to_bin", (2, 2), |a| {
        unless_null(&a[..1], |_| {
            let mut all = read(&a[0])
                .ok_or_else(|| wrong(&a[0], "uuid_to_bin"))?
                .into_bytes();
            if swaps(a) {
                all[..8].rotate_left(4);
                all[..4].rotate_left(2);
            }
            Ok(from_bytes(all.to_vec()))
        })
    }),
    function("mysql_bin_to_uuid", (2, 2), |a| {
        unless_null(&a[..1], |_| {
            let given = <[u8; 16]>::try_from(&*bytes(&a[0]).unwrap_or_default());
            let mut all = given.map_err(|_| wrong(&a[0], "bin_to_uuid"))?;
            if swaps(a) {
                all[..4].rotate_left(2);
                all[..8].rotate_left(4);
            }
            Ok(Value::Text(Uuid::from_bytes(all).to_string()))
        })
    }),
    // mysql_uuid_short(draw, ignored)
    function("mysql_uuid_short", (2, 2), |a| {
        Ok(Value::Integer(short_id(&a[0])))
    }),
];

fn read(value: &Value) -> Option<Uuid> {
    Uuid::try_parse(&text(value).filter(|text| !text.contains(':'))?).ok()
}

fn swaps(args: &[Value]) -> bool {
    integer(&args[1]).is_some_and(|flag| flag != 0)
}

fn wrong(value: &Value, function: &str) -> String {
    let text = text(value).unwrap_or_default();
    errors::WRONG_VALUE_FOR_TYPE.text(&format!(
        "Incorrect string value: '{text:.128}' for function {function}"
    ))
}

/// A write can repeat a call within a row. It then passes the same draw, and gets the same id.
fn short_id(draw: &Value) -> i64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    static NEXT: AtomicU64 = AtomicU64::new(0);
    thread_local! {
        static RECENT: RefCell<VecDeque<(u64, i64)>> = const { RefCell::new(VecDeque::new()) };
    }
    let draw = HASHER.hash_one(bytes(draw));
    RECENT.with_borrow_mut(|recent| {
        if let Some((_, id)) = recent.iter().find(|(known, _)| *known == draw) {
            return *id;
        }
        let now_us = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        NEXT.fetch_max(now_us, Ordering::Relaxed);
        let process = HASHER.hash_one(()) >> (u64::BITS - PROCESS_BITS);
        let id = ((NEXT.fetch_add(1, Ordering::Relaxed) << PROCESS_BITS) | process).cast_signed();
        recent.truncate(REMEMBERED_MAX);
        recent.push_front((draw, id));
        id
    })
}
