//! Commands and views of all shards.
