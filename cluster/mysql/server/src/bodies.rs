//! The compiled bodies of stored programs, and what the views that they read use.

use std::hash::Hash;
use std::sync::Arc;

use lru::LruCache;
use parking_lot::Mutex;
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_programs::{Body, Field, compile};
use tidegate_mysql_schema::declared::Declared;
use tidegate_mysql_schema::program::Program;
use tidegate_mysql_wire::uses::Uses;

/// When the texts of the bodies and their leaves exceed this size, the least recently used bodies leave.
const BODY_BYTES_MAX: usize = 4 << 20;
/// The queries of views leave likewise when they exceed this size.
const VIEW_BYTES_MAX: usize = 2 << 20;

type Compiled = (Arc<Program>, Arc<Body>);

/// The compiled bodies of one database.
#[derive(Default)]
pub(crate) struct Bodies {
    /// The key is the address of the program, which its entry keeps alive.
    bodies: Mutex<Cache<usize, Compiled>>,
    /// The key is the query of the view.
    views: Mutex<Cache<String, Arc<Uses>>>,
}

/// Each value stands with its size in bytes.
struct Cache<K, V> {
    entries: LruCache<K, (V, usize)>,
    bytes: usize,
}

impl Bodies {
    pub fn get(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        let key = Arc::as_ptr(program).addr();
        let known = self
            .bodies
            .lock()
            .entries
            .get(&key)
            .map(|((_, body), _)| body.clone());
        if let Some(body) = known.filter(|body| table.is_none_or(|table| is_current(body, table))) {
            return Ok(body);
        }
        let body = Arc::new(compile(program, table)?);
        let leaves = body
            .statements()
            .map(|it| size_of_val(it) + size_of::<Uses>() + it.shape.len());
        let bytes = size_of::<Program>() + program.body.len() + leaves.sum::<usize>();
        let entry = (program.clone(), body.clone());
        self.bodies.lock().put(key, entry, bytes, BODY_BYTES_MAX);
        Ok(body)
    }

    /// Frees the memory of a database that has closed.
    pub fn forget(&self) {
        *self.bodies.lock() = Cache::default();
        *self.views.lock() = Cache::default();
    }

    pub fn uses_of_view(&self, query: &str) -> Arc<Uses> {
        let known = self.views.lock().entries.get(query).map(|it| it.0.clone());
        known.unwrap_or_else(|| {
            let (uses, bytes) = (
                Arc::new(Uses::of_shape(query)),
                size_of::<Uses>() + query.len(),
            );
            self.views
                .lock()
                .put(query.to_owned(), uses.clone(), bytes, VIEW_BYTES_MAX);
            uses
        })
    }
}

impl<K: Hash + Eq, V> Default for Cache<K, V> {
    fn default() -> Self {
        Self {
            entries: LruCache::unbounded(),
            bytes: 0,
        }
    }
}

impl<K: Hash + Eq, V> Cache<K, V> {
    /// The new entry stays even if it exceeds the bound alone, so that it is not compiled for every call.
    fn put(&mut self, key: K, value: V, bytes: usize, bytes_max: usize) {
        self.bytes += bytes;
        self.bytes -= self.entries.put(key, (value, bytes)).map_or(0, |it| it.1);
        while self.bytes > bytes_max && self.entries.len() > 1 {
            self.bytes -= self.entries.pop_lru().map_or(0, |(_, it)| it.1);
        }
    }
}

/// Returns false if an ALTER has moved or changed a column that a trigger uses.
fn is_current(body: &Body, table: &Table) -> bool {
    body.fields.iter().all(|&Field { column, local, .. }| {
        let known = &body.locals[local];
        table.visible().nth(column).is_some_and(|it| {
            *it == known.column && Declared::of_column(table, it) == known.declared
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_entries_leave_and_the_newest_stays() {
        let keys = |cache: &Cache<u8, ()>| Vec::from_iter(cache.entries.iter().map(|it| *it.0));
        let mut cache = Cache::default();
        for key in [1, 2, 1, 3] {
            cache.put(key, (), 4, 10);
        }
        assert_eq!((keys(&cache), cache.bytes), (vec![3, 1], 8));
        cache.put(4, (), 11, 10);
        assert_eq!((keys(&cache), cache.bytes), (vec![4], 11));
    }
}
