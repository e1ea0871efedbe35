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
    pub(super) fn note_work(&self, bytes: usize) {
        self.work.set(self.work.get().saturating_add(bytes));
    }

    /// Counts work, and refuses the statement when it has needed too much.
    pub(super) fn spend(&self, bytes: usize) -> Result<(), MysqlError> {
        self.note_work(bytes);
        if self.work.get() <= WORK_MAX {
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
    pub(super) fn spend_on_columns(&self, source: &Source) -> Result<(), MysqlError> {
        let each = STRUCTURE + 2 * source.alias.len();
        let columns = source.fields.iter().map(|field| {
            each + 3 * field.name.len() + field.ty.members.as_ref().map_or(0, Sql::len) / 8
        });
        self.spend(each + columns.sum::<usize>())
    }
}

/// 3170, MySQL's number for a statement beyond a limit of its parser.
pub(super) fn too_complex(why: &str) -> MysqlError {
    let message =
        format!("The statement is too complex: {why}. Split it, or nest fewer expressions");
    MysqlError::of(errors::CAPACITY_EXCEEDED, message)
}

#[cfg(test)]
mod tests {
    use super::super::super::{Definitions, Plan, plan};
    use tidegate_mysql_schema::limits::with_new_stack;
    use tidegate_mysql_schema::testing::context;

    /// The bytes of a statement's translation, or the number of its refusal.
    fn translated(sql: &str) -> Result<usize, u16> {
        let definitions = Definitions::of(&["CREATE TABLE t (a int, s varchar(9), d date)"]);
        // A test's thread has a smaller stack than those of a node.
        match with_new_stack(0, || Ok(plan(sql, &context(&definitions)))).unwrap() {
            Plan::Run(steps) => Ok(steps.iter().map(|step| step.sql.len()).sum()),
            Plan::Refuse(refusal) => Err(refusal.number),
            other => panic!("{sql}: {other:?}"),
        }
    }

    /// `form` so many times around itself, in the place of `@`.
    fn nested(form: &str, innermost: &str, levels: usize) -> String {
        (0..levels).fold(innermost.to_owned(), |inner, _| form.replace('@', &inner))
    }

    #[test]
    fn nested_operands_do_not_double() {
        for (form, innermost) in [
            ("@ ^ 1", "a"),
            ("NULLIF(@, 1)", "a"),
            ("NULLIF(@, 'x')", "s"),
            ("CASE @ WHEN 1 THEN 2 WHEN 2 THEN 1 END", "a"),
            ("FIELD(BINARY @, 'a', 'b')", "s"),
            ("IF(s = @, 'a', 'b')", "s"),
        ] {
            let sql = format!("SELECT {} AS x FROM t", nested(form, innermost, 25));
            let bytes = translated(&sql);
            assert!(bytes.is_ok_and(|bytes| bytes < 10_000), "{form}: {bytes:?}");
        }
    }

    #[test]
    fn what_multiplies_is_refused() {
        let long = format!("CONCAT({}s)", "s, ".repeat(5_000));
        let stars = nested("SELECT *, *, *, * FROM (@) x", "SELECT * FROM t", 15);
        let recursive = "SELECT (WITH RECURSIVE r AS (@ UNION SELECT 1) SELECT 1) AS x";
        for sql in [
            format!("SELECT {} FROM t", nested("(@ BETWEEN 0 AND 1)", "a", 25)),
            format!(
                "SELECT {} FROM t",
                nested("IF(@ IN (1, s, d), s, s)", "s", 20)
            ),
            format!("SELECT {long} IN ({}1) FROM t", "1, ".repeat(5_000)),
            format!(
                "SELECT {long} AS x FROM t ORDER BY {}x",
                "x, 1, ".repeat(1_000)
            ),
            format!(
                "SELECT {long} AS x FROM t GROUP BY {}1",
                "1, ".repeat(1_000)
            ),
            format!("UPDATE t SET {}a = 1", "a = a + a, ".repeat(40)),
            nested(recursive, "SELECT 1", 17),
            stars,
        ] {
            assert_eq!(translated(&sql), Err(3170), "{sql:.80}");
        }
    }
}
