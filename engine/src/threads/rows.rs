//! The rows of a result while they are collected, and the memory reserved for them.

use crate::adapter::Row;
use crate::error::Result;
use crate::memory::{self, Reservation, UNCOUNTED_BYTES};
use crate::streaming;
use crate::supervision;
use crate::value::Value;

/// See the module's head.
pub(crate) struct Rows {
    rows: Vec<Vec<Value>>,
    bytes: usize,
    bytes_max: usize,
    /// What has to be reserved for all rows so far; zero while they are few.
    cost: usize,
    /// `None` once there was no more. Then rows are only measured.
    memory: Option<Reservation>,
}

impl Rows {
    /// No rows yet; `memory` was reserved for them in advance.
    pub(crate) fn new(bytes_max: usize, memory: Reservation) -> Self {
        Self {
            rows: Vec::new(),
            bytes: 0,
            bytes_max,
            cost: 0,
            memory: Some(memory),
        }
    }

    /// Adds a row.
    pub(crate) fn push(&mut self, row: &Row<'_>) -> Result<()> {
        self.bytes += row_bytes(row);
        if self.bytes > self.bytes_max {
            return Err(streaming::too_large(self.bytes_max));
        }
        if self.bytes > UNCOUNTED_BYTES {
            self.reserve(row);
        }
        if !self.lack_memory() {
            self.rows.push(row.to_values()?);
        }
        Ok(())
    }

    /// True once rows were dropped for lack of memory.
    pub(crate) fn lack_memory(&self) -> bool {
        self.memory.is_none()
    }

    /// The rows with their memory, or else how much they would have needed.
    pub(crate) fn finish(self) -> Result<(Vec<Vec<Value>>, Reservation), usize> {
        let mut memory = self.memory.ok_or(self.cost)?;
        memory.resize(self.cost);
        Ok((self.rows, memory))
    }

    fn reserve(&mut self, row: &Row<'_>) {
        if self.cost == 0 {
            self.cost = self.rows.iter().map(|r| memory::cost_of_values(r)).sum();
        }
        self.cost += memory::cost_of_row(row.values());
        let Some(memory) = self.memory.as_mut().filter(|m| m.bytes() < self.cost) else {
            return;
        };
        // In steps: all threads share the counter.
        if memory.try_resize(self.cost + UNCOUNTED_BYTES) {
            supervision::note_result(self.bytes);
        } else {
            self.rows = Vec::new();
            self.memory = None;
        }
    }
}

/// The size of a row: its values and the vector that holds them.
pub(super) fn row_bytes(row: &Row<'_>) -> usize {
    let values = row.values().map(|v| v.size_bytes() + size_of::<Value>());
    values.sum::<usize>() + size_of::<Vec<Value>>()
}
