//! The limit on the work of translating one statement.
//!
//! A short statement can stand for a long one: an alias, a `*` or an earlier assignment is written out wherever it
//! is named, and some operands are needed twice. So bytes written and names searched are counted as they happen.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::scope::Source;
use super::sql::Sql;

/// In bytes written; a part counts again in each expression around it. The longest statements that the engine
/// takes by default need about half.
const WORK_MAX: usize = 32 << 20;
/// Expressions in each other, which take stack. The engine itself takes 100 in one SELECT.
pub(super) const NESTING_MAX: usize = 200;
/// What an expression costs beside its text.
pub(super) const EXPRESSION: usize = 32;
/// What a SELECT or a column of a table costs beside its text.
pub(super) const STRUCTURE: usize = 256;

impl Translator<'_> {
    /// Counts work where no error can be returned; the next [`Self::spend`] returns it.
    pub fn note_work(&self, bytes: usize) {
        self.statement
            .work
            .set(self.statement.work.get().saturating_add(bytes));
    }

    /// Counts work, and refuses the statement when it has needed too much.
    pub fn spend(&self, bytes: usize) -> Result<(), MysqlError> {
        self.note_work(bytes);
        if self.statement.work.get() <= WORK_MAX {
            return Ok(());
        }
        Err(too_complex(&format!(
            "translating it takes more than {} MiB",
            WORK_MAX >> 20
        )))
    }

    /// Counts one search for a name among all that can be seen, and gives their number.
    pub(super) fn spend_on_search(&self) -> Result<usize, MysqlError> {
        let names = self.scopes.iter().map(|scope| {
            let fields = scope.sources.iter().map(|source| 1 + source.fields.len());
            fields.sum::<usize>() + scope.aliases.len() + scope.replaced.len()
        });
        let names = names.sum();
        self.spend(names).map(|()| names)
    }

    /// Counts writing out all columns of a table.
    pub fn spend_on_columns(&self, source: &Source) -> Result<(), MysqlError> {
        let each = STRUCTURE + 2 * source.alias.len();
        let columns = source.fields.iter().map(|field| {
            each + 3 * field.name.len() + field.ty.members.as_ref().map_or(0, Sql::len) / 8
        });
        self.spend(each + columns.sum::<usize>())
    }
}

/// 3170, MySQL's number for a statement beyond a limit of its parser.
pub fn too_complex(why: &str) -> MysqlError {
    let message =
        format!("The statement is too complex: {why}. Split it, or nest fewer expressions");
    MysqlError::of(errors::CAPACITY_EXCEEDED, message)
}
