//! Archives across a move, and shards that lose their data.
