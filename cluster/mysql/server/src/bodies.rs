//! The compiled bodies of stored programs.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_programs::{Body, Field, compile};
use tidegate_mysql_schema::declared::Declared;
use tidegate_mysql_schema::program::Program;

/// The cache is emptied when the texts of its bodies and leaves exceed this size.
const CACHED_BYTES_MAX: usize = 4 << 20;

/// The compiled bodies of one database.
#[derive(Default)]
pub(crate) struct Bodies(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// The key is the address of the program, which its entry keeps alive.
    bodies: HashMap<usize, (Arc<Program>, Arc<Body>)>,
    bytes: usize,
}

impl Bodies {
    pub fn get(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = Arc::as_ptr(program).addr();
        let known = lock().bodies.get(&key).map(|it| it.1.clone());
        if let Some(body) = known.filter(|body| table.is_none_or(|table| is_current(body, table))) {
            return Ok(body);
        }
        let body = Arc::new(compile(program, table)?);
        let leaves = body.statements().map(|it| size_of_val(it) + it.shape.len());
        let bytes = size_of::<Program>() + program.body.len() + leaves.sum::<usize>();
        let mut cache = lock();
        if cache.bytes > CACHED_BYTES_MAX {
            *cache = Cache::default();
        }
        cache.bytes += bytes;
        cache.bodies.insert(key, (program.clone(), body.clone()));
        Ok(body)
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
