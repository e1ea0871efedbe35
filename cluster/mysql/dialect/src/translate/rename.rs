//! RENAME TABLE. Each name means the table that has it after the renames before it, so that two can be swapped.

use sqlparser::ast::ObjectName;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::mark::is_temporary;
use tidegate_mysql_schema::types::{MysqlError, Place, Plan, Step, unknown_table};
use tidegate_sql::builtins::MYSQL_REBUILD_TABLE;
use tidegate_sql::names;

use super::create::{check_name, definition_step, definitions_step, forget, row_steps};
use super::programs::{carry_triggers, forget_triggers};
use super::{Writer, ddl};

/// A table, and the name that it has by now.
type Moved = (Table, String);

impl Writer<'_> {
    pub(super) fn plan_renames(
        &self,
        renames: &[(ObjectName, ObjectName)],
    ) -> Result<Plan, MysqlError> {
        let (mut moved, mut steps) = (Vec::<Moved>::new(), Vec::new());
        for (from, to) in renames {
            let name = self.table_name(from)?;
            let at = match moved.iter().position(|(_, now)| names::same(now, &name)) {
                Some(at) => at,
                None if has_left(&moved, &name) => {
                    return Err(unknown_table(self.context.database, &name));
                }
                None => {
                    let definitions = self.context.definitions;
                    let table = match definitions.view(&name) {
                        Some(view) if definitions.temporary(&name).is_none() => view.table.clone(),
                        _ => self.table(from)?.clone(),
                    };
                    let now = table.name.clone();
                    moved.push((table, now));
                    moved.len() - 1
                }
            };
            steps.extend(self.rename_steps(&mut moved, at, self.table_name(to)?)?);
        }
        Ok(Plan::Run(self.around_renames(&moved, steps)))
    }

    /// The steps that give one table another name.
    pub(super) fn rename(&self, table: &Table, to: String) -> Result<Vec<Step>, MysqlError> {
        if to == table.name {
            return Ok(Vec::new());
        }
        let mut moved = [(table.clone(), table.name.clone())];
        let steps = self.rename_steps(&mut moved, 0, to)?;
        Ok(self.around_renames(&moved, steps))
    }

    /// First moves the definitions of the tables that other clients have renamed: their former names may be given again.
    pub(super) fn with_renamed_rows(&self, mut plan: Plan) -> Plan {
        if let Plan::Run(steps) = &mut plan
            && let Some(at) = steps.iter().position(|step| step.place == Place::Inside)
        {
            let renamed = self.context.definitions.renamed();
            let moves =
                renamed.flat_map(|(table, former)| [forget(former), definition_step(table)]);
            steps.splice(at..at, moves);
        }
        plan
    }

    fn rename_steps(
        &self,
        moved: &mut [Moved],
        at: usize,
        to: String,
    ) -> Result<Vec<Step>, MysqlError> {
        let from = &moved[at].1;
        if is_temporary(from) {
            return Err(MysqlError::unsupported("RENAME of a temporary table"));
        }
        check_name(&to)?;
        let is_taken = moved.iter().any(|(_, now)| names::same(now, &to))
            || (self.context.definitions.is_taken(&to) && !has_left(moved, &to));
        let is_respelled = *from != to && names::same(from, &to);
        if is_taken && !is_respelled {
            let message = format!("Table '{to}' already exists");
            return Err(MysqlError::of(errors::TABLE_EXISTS, message));
        }
        let step = |old: &str, new: &str| {
            ddl(format!(
                "ALTER TABLE {} RENAME TO {}",
                names::quote(old),
                names::quote(new)
            ))
        };
        let steps = match is_respelled {
            _ if moved[at].0.is_view => Vec::new(),
            // For the engine that name is taken.
            true => vec![
                step(from, MYSQL_REBUILD_TABLE),
                step(MYSQL_REBUILD_TABLE, &to),
            ],
            false => vec![step(from, &to)],
        };
        moved[at].1 = to;
        Ok(steps)
    }

    /// The engine cannot rename an index, so each keeps its name.
    fn around_renames(&self, moved: &[Moved], renames: Vec<Step>) -> Vec<Step> {
        let definitions = self.context.definitions;
        let (mut before, mut after) = (vec![definitions_step()], Vec::new());
        for (table, name) in moved {
            before.push(forget(&table.name));
            if let Some(view) = definitions.view(&table.name) {
                let mut view = view.clone();
                view.table.name.clone_from(name);
                after.extend(row_steps(name, Some(view.stored_text())));
                continue;
            }
            before.extend(forget_triggers(name, definitions));
            after.extend(carry_triggers(&table.name, name, definitions));
            let mut own = table.clone();
            own.name.clone_from(name);
            after.push(definition_step(&own));
        }
        [before, renames, after].concat()
    }
}

/// True when the table that had this name at the beginning is among those that were renamed.
fn has_left(moved: &[Moved], name: &str) -> bool {
    moved
        .iter()
        .any(|(table, _)| names::same(&table.name, name))
}
