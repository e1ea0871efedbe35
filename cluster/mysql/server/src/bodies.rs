//! The compiled bodies of stored programs, and what the views that they read use.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_programs::{Body, Field, compile};
use tidegate_mysql_schema::declared::Declared;
use tidegate_mysql_schema::program::Program;
use tidegate_mysql_wire::uses::Uses;

/// The cache is emptied when the texts of its bodies and leaves exceed this size.
const CACHED_BYTES_MAX: usize = 4 << 20;

/// The compiled bodies of one database.
#[derive(Default)]
pub(crate) struct Bodies(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// The key is the address of the program, which its entry keeps alive.
    bodies: HashMap<usize, (Arc<Program>, Arc<Body>)>,
    /// The key is the query of the view.
    views: HashMap<String, Arc<Uses>>,
    bytes: usize,
}

impl Bodies {
    pub fn get(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        let key = Arc::as_ptr(program).addr();
        let known = self.0.lock().bodies.get(&key).map(|it| it.1.clone());
        if let Some(body) = known.filter(|body| table.is_none_or(|table| is_current(body, table))) {
            return Ok(body);
        }
        let body = Arc::new(compile(program, table)?);
        let leaves = body
            .statements()
            .map(|it| size_of_val(it) + size_of::<Uses>() + it.shape.len());
        let bytes = size_of::<Program>() + program.body.len() + leaves.sum::<usize>();
        let entry = (program.clone(), body.clone());
        self.with_room(bytes).bodies.insert(key, entry);
        Ok(body)
    }

    pub fn uses_of_view(&self, query: &str) -> Arc<Uses> {
        let known = self.0.lock().views.get(query).cloned();
        known.unwrap_or_else(|| {
            let uses = Arc::new(Uses::of_shape(query));
            let mut cache = self.with_room(size_of::<Uses>() + query.len());
            cache.views.insert(query.to_owned(), uses.clone());
            uses
        })
    }

    fn with_room(&self, bytes: usize) -> MutexGuard<'_, Cache> {
        let mut cache = self.0.lock();
        if cache.bytes > CACHED_BYTES_MAX {
            *cache = Cache::default();
        }
        cache.bytes += bytes;
        cache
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
