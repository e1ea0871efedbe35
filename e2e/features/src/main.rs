//! Cargo requires a target. The manifest says what this package is for.

use tidegate as _;

fn main() {}
