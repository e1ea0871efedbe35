//! Kills and partitions during a move.
