//! An UPDATE that changes several tables.
//!
//! The first write could change which rows the join finds. So the new values of all tables are computed and kept
//! before any is written.

use tidegate_mysql_query::sql::{Sql, Trait, compose};
use tidegate_mysql_schema::types::{Answers, MysqlError, Parameter, Plan};

use super::Writer;
use super::change::Target;
use super::insert::target;

impl Writer<'_> {
    /// The innermost scope has the tables of `from`.
    pub(super) fn update_several(
        &mut self,
        targets: &[Target],
        from: &Sql,
        condition: Option<&Sql>,
    ) -> Result<Plan, MysqlError> {
        // Each table reads the join for itself.
        if condition
            .into_iter()
            .chain([from])
            .any(|it| it.has(Trait::Random))
        {
            return Err(unsupported("random rows"));
        }
        if self.written.is_update_ignore {
            return Err(unsupported("IGNORE"));
        }
        let assigned = self.assigned_columns(targets)?;
        let shared = std::mem::take(&mut self.statement.parameters);
        let (mut reads, mut writes, mut tables) = (Vec::new(), Vec::new(), Vec::new());
        for (at, (alias, assignments)) in targets.iter().enumerate() {
            let table = self.updated(alias)?;
            if tables.contains(&table.name) {
                return Err(unsupported("two aliases of one table"));
            }
            self.statement.parameters.clone_from(&shared);
            self.scope().replaced.clear();
            let mut sets = self.sets(&table, alias, assignments)?;
            let values = Vec::from_iter(sets.iter().filter_map(|set| set.value.clone()));
            // MySQL gives the old value or the new one, as its plan has it.
            let mut of_others = assigned.iter().filter(|(of, _)| *of != at);
            if of_others.any(|(_, column)| values.iter().any(|value| value.count(column) > 0)) {
                return Err(unsupported(
                    "a value that reads a column which it sets in another table",
                ));
            }
            let rows = self.new_values((&table, alias), &mut sets, from, condition);
            let packed = (0..values.len()).map(|at| compose(", mysql_packed(\"v{}\")", &[&at]));
            let read = compose(
                "SELECT json_group_array(json_array(\"id\"{})) FROM ({})",
                &[&Sql::from_iter(packed), &rows],
            );
            self.spend(read.len())?;
            reads.push(self.step(read, Answers::Keep));
            let unpacked = (0..values.len()).map(|at| {
                compose(
                    ", mysql_unkeyed(unhex(json_extract(value, '$[{}]'))) AS \"v{}\"",
                    &[&(at + 1), &at],
                )
            });
            let kept = compose(
                "SELECT json_extract(value, '$[0]') AS \"id\"{} FROM json_each({})",
                &[&Sql::from_iter(unpacked), &self.bind(Parameter::Kept(at))],
            );
            let plan = self.update_to(&table, &sets, &kept)?;
            if let Plan::Run(steps) = self.with_key_checks(plan) {
                writes.extend(steps);
            }
            tables.push(table.name);
        }
        Ok(Plan::Run([reads, writes].concat()))
    }

    /// Returns each column that is set, with the place of its table among the targets.
    fn assigned_columns(&mut self, targets: &[Target]) -> Result<Vec<(usize, Sql)>, MysqlError> {
        let mut all = Vec::new();
        for (at, (alias, assignments)) in targets.iter().enumerate() {
            let table = self.updated(alias)?;
            let derived = table
                .columns
                .iter()
                .filter(|it| it.generated.is_some() || it.on_update_now);
            let named = assignments
                .iter()
                .map(target)
                .collect::<Result<Vec<_>, _>>()?;
            for name in named.iter().chain(derived.map(|it| &it.name)) {
                let column = self.scope().find_in(alias, name);
                all.extend(column.map(|it| (at, it.sql.bare().clone())));
            }
        }
        Ok(all)
    }
}

fn unsupported(what: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "{what} in an UPDATE of several tables (send one statement for each table)"
    ))
}
