//! A primary and its replicas in one process, over real sockets.

mod acknowledging;
mod admission;
mod causes;
mod common;
mod convergence;
mod following;
mod retention;
mod trunk;
