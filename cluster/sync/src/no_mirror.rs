//! Takes the place of `mirror` in a build without SQLite.

use std::convert::Infallible;

use tidegate_engine::mirror::Generations;
use tidegate_engine::{Error, Result, Seq};

use crate::node::Job;
use crate::pages::State;

pub(crate) struct Mirror {
    pub state: State,
    pub position: Seq,
    never: Infallible,
}

impl Mirror {
    pub fn build(_: Job<'_>, _: Generations) -> Result<Self> {
        Err(Error::refused("sync", crate::NOT_BUILT))
    }

    pub fn advance(self, _: Job<'_>, _: bool) -> Result<Self> {
        match self.never {}
    }

    pub fn rest(&mut self) {
        match self.never {}
    }
}
