//! MySQL through another shard.
