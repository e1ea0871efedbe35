//! Who a copy of the data is: its cluster, its epoch, and where it stands on its history.

use std::sync::Arc;

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::log::openings;
use tidegate_engine::{Engine, Error};
use tidegate_replica::history::Standing;
use tidegate_replica::standing;

use crate::blocking::blocking;
use crate::seen::Own;

/// Which cluster this copy belongs to, and in which epoch its history is.
#[derive(Debug, Clone)]
pub struct Identity {
    /// The cluster's id; empty on a node that has none yet.
    pub cluster_id: String,
    /// Epoch of the newest opening; zero before the first.
    pub epoch: u64,
}

impl Identity {
    /// A few rows: short enough to be read here.
    pub fn read(engine: &Engine) -> Result<Self, Error> {
        let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
        let cluster_id = meta::cluster_id(connection)?;
        let openings = openings::openings(connection)?;
        Ok(Self {
            cluster_id: cluster_id.map_or_else(String::new, |id| id.to_string()),
            epoch: openings.last().map_or(0, |opening| opening.epoch),
        })
    }
}

/// Where this node stands at this moment, by its database.
pub async fn read_own(own: Own, engine: Arc<Engine>) -> Result<Own, Error> {
    let origin = engine.clone();
    let origin = move || {
        let connection = &mut *origin.store().kept_reader_for(Purpose::Local)?;
        meta::restored_from(connection)
    };
    Ok(Own {
        restored_from: blocking(origin).await?,
        standing: standing(engine).await?,
        ..own
    })
}

/// Cluster, openings and head.
pub async fn standing(engine: Arc<Engine>) -> Result<Standing, Error> {
    let read = move || {
        let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
        let (standing, _) = standing::read(&engine, connection)
            .map_err(|error| Error::Corrupt(error.to_string()))?;
        Ok(standing)
    };
    blocking(read).await
}
