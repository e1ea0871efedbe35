//! Functions whose last digits depend on the processor or on the C library.
//!
//! Both choose their code at run time, so a machine is told from another by its results for fixed arguments.

use std::hint::black_box;
use std::sync::OnceLock;

use xxhash_rust::xxh3::Xxh3;

use crate::adapter::Connection;
use crate::error::Result;

const NAMES: &str = "\
    acos acosh asin asinh atan atan2 atanh cos cosh exp ln log log10 log2 pow power sin sinh tan tanh \
    mysql_cot mysql_log mysql_log10 mysql_log2 mysql_pow \
    vector_distance_cos vector_distance_dot vector_distance_l2";

/// What these call in the C library.
const MATHS: [fn(f64) -> f64; 16] = [
    f64::acos,
    f64::asin,
    f64::atan,
    |x| x.atan2(1.7),
    f64::cos,
    f64::cosh,
    f64::exp,
    f64::ln,
    f64::ln_1p,
    f64::log10,
    f64::log2,
    |x| x.powf(1.7),
    f64::sin,
    f64::sinh,
    f64::tan,
    f64::tanh,
];

/// Two variants of a function agree on all but about one argument in a thousand.
const ARGUMENTS: u32 = 8191;

/// For a name in lower case.
pub(super) fn varies(name: &str) -> bool {
    NAMES.split(' ').any(|known| known == name)
}

/// A hash of this machine's results.
pub(super) fn digest(connection: &mut Connection) -> Result<u64> {
    static DIGEST: OnceLock<u64> = OnceLock::new();
    if let Some(digest) = DIGEST.get() {
        return Ok(*digest);
    }
    let mut hash = Xxh3::new();
    let numbers = Vec::from_iter(
        (1..ARGUMENTS).map(|at| f64::from(at * 5063 % ARGUMENTS) / f64::from(ARGUMENTS)),
    );
    for function in MATHS {
        for number in &numbers {
            hash.update(&function(black_box(*number)).to_le_bytes());
        }
    }
    for kind in ["vector32", "vector64"] {
        let calls =
            ["cos", "dot", "l2"].map(|it| format!("vector_distance_{it}({kind}(?1), {kind}(?2))"));
        let sql = format!("SELECT {}", calls.join(", "));
        for pair in numbers.chunks(2 * 67).take(16) {
            let vectors = [&pair[..67], &pair[67..]].map(|it| format!("{it:?}").as_str().into());
            hash.update(format!("{:?}", connection.query_all(&sql, &vectors)?).as_bytes());
        }
    }
    Ok(*DIGEST.get_or_init(|| hash.digest()))
}
