//! HTTP and WebSockets through another shard.
