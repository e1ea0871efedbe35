//! How an INSERT finds the id that its client is told: the first that the table made for a row that was
//! added, or else that of the last row.
//!
//! The engine tells the last id and a count, which is enough where all rows are added and all ids are made.
//! Other rows behind VALUES return their ids. Those of a SELECT may be more than a result holds, so the first
//! new id is looked up after them.

use tidegate_mysql_query::scope::row_id;
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::types::{Answers, Content, MysqlError, Parameter, Step};
use tidegate_sql::names;

use super::Writer;

/// Each row that is returned is compared with all ids of the statement. With more parameters than this
/// for ids, and no NULL or DEFAULT among them, the first row speaks for all.
pub const COMPARED_MAX: usize = 256;

/// What the rows of an INSERT hold for the AUTO_INCREMENT column.
pub(super) enum Ids {
    /// That of each row behind VALUES.
    Listed(Vec<Sql>),
    /// A SELECT gives none.
    Made,
    /// A SELECT gives those of another table.
    Copied,
    /// A SELECT may give some: these, in its column `id`.
    Selected(Sql),
}

/// An INSERT for the engine.
pub(super) struct Insertion {
    pub sql: Sql,
    pub ids: Ids,
    /// It may change rows that are there.
    pub updates: bool,
    /// Not each of its rows has to become a new one.
    pub skips: bool,
}

impl Writer<'_> {
    pub(super) fn insert_steps(&mut self, table: &Table, insertion: Insertion) -> Vec<Step> {
        let Insertion {
            sql,
            ids,
            updates,
            skips,
        } = insertion;
        let noted = match updates {
            true => compose("mysql_noted({})", &[&row_id(table)]),
            false => Sql::number(0),
        };
        let Some(id) = table.auto_increment().map(|id| names::quote(&id.name)) else {
            return vec![match ids {
                Ids::Listed(_) if updates => self.returning(&sql, &noted, Answers::Count),
                _ => self.counted(sql),
            }];
        };
        let is_miscounted = is_miscounted(&sql);
        let step = match ids {
            Ids::Listed(ids) if ids.iter().all(is_known_early) => {
                let given = Vec::from_iter(ids.iter().filter(|id| !id.is_null()).cloned());
                let is_mixed = ids.len() > 1
                    && !given.is_empty()
                    && (given.len() < ids.len()
                        || (given.len() <= COMPARED_MAX
                            && given.iter().any(|id| self.may_be_made(id))));
                let answers = self.by_first_id(ids.first().unwrap_or(&Sql::null()));
                if is_mixed {
                    let columns = compose(
                        "{noted}, {id}, {id} IN ({})",
                        &[&noted, &id, &given.joined(", ")],
                    );
                    self.returning(&sql, &columns, inserted(true))
                } else if updates
                    || (skips
                        && ids.len() > 1
                        && given.iter().all(|id| id.as_parameter().is_some()))
                {
                    self.returning(&sql, &compose("{noted}, {id}", &[&noted, &id]), answers)
                } else {
                    self.step(sql, answers)
                }
            }
            Ids::Listed(ids) => {
                let rows =
                    Vec::from_iter(ids.iter().map(|id| compose("({id})", &[&id]))).joined(", ");
                let given = compose(
                    "WITH \"mysql_ids\"(\"id\") AS (VALUES {rows}) SELECT \"id\" FROM \"mysql_ids\"",
                    &[&rows],
                );
                return self.looked_up(table, &id, Some(&given), |this| {
                    this.returning(
                        &sql,
                        &compose("{noted}, {id}", &[&noted, &id]),
                        inserted(false),
                    )
                });
            }
            Ids::Made if !skips && !is_miscounted => self.step(sql, inserted(true)),
            Ids::Made => return self.looked_up(table, &id, None, |this| this.counted(sql)),
            Ids::Copied => self.selected_step(sql, &id, updates),
            Ids::Selected(given) => {
                return self.looked_up(table, &id, Some(&given), |this| {
                    this.selected_step(sql, &id, updates)
                });
            }
        };
        vec![step]
    }

    /// An upsert that assigns `LAST_INSERT_ID(x)` to this column, which it returns.
    pub(super) fn upsert_with_chosen_id(
        &mut self,
        table: &Table,
        insertion: &Insertion,
        column: &str,
    ) -> Result<Step, MysqlError> {
        let first = match &insertion.ids {
            Ids::Listed(ids) if ids.len() == 1 && is_known_early(&ids[0]) => &ids[0],
            Ids::Listed(ids) if ids.iter().all(Sql::is_null) => &Sql::null(),
            _ => {
                return Err(MysqlError::unsupported(
                    "LAST_INSERT_ID(x) in an upsert from a SELECT, of a computed id or of several given ids",
                ));
            }
        };
        let (id, answers) = match table.auto_increment() {
            Some(id) => (names::quote(&id.name), self.by_first_id(first)),
            None => ("NULL".into(), Answers::Count),
        };
        let columns = compose(
            "mysql_noted({}), {id}, NULL, {column}",
            &[&row_id(table), &id, &column],
        );
        Ok(self.returning(&insertion.sql, &columns, answers))
    }

    /// A write whose client is told how many rows it changed.
    pub(super) fn counted(&mut self, sql: Sql) -> Step {
        match is_miscounted(&sql) {
            true => self.returning(&sql, &Sql::number(0), Answers::Count),
            false => self.step(sql, Answers::Count),
        }
    }

    fn returning(&mut self, sql: &Sql, columns: &Sql, answers: Answers) -> Step {
        self.step(
            compose("{sql} RETURNING {columns}", &[&sql, &columns]),
            Answers::Upserted(answers.into()),
        )
    }

    /// INSERT … SELECT with ids of its own. After an upsert the engine's last id may be an earlier statement's.
    fn selected_step(&mut self, sql: Sql, id: &str, updates: bool) -> Step {
        match (is_miscounted(&sql), updates) {
            (true, false) => self.returning(&sql, &compose("0, {id}", &[&id]), inserted(false)),
            (_, true) => self.counted(sql),
            (false, false) => self.step(sql, inserted(false)),
        }
    }

    /// True for a parameter that may ask the table for an id.
    fn may_be_made(&self, id: &Sql) -> bool {
        match id.as_parameter().map(|at| &self.statement.parameters[at]) {
            Some(Parameter::Fitted(given, _)) => {
                self.statement.contents.get(*given) != Some(&Content::Positive)
            }
            other => other.is_some(),
        }
    }

    /// The answer where all ids are like this one.
    pub(super) fn by_first_id(&self, id: &Sql) -> Answers {
        match id
            .as_parameter()
            .and_then(|at| self.statement.parameters.get(at))
        {
            Some(Parameter::Fitted(given, _)) => Answers::Inserted {
                generates: true,
                unless_given: Some(*given),
            },
            _ => inserted(id.is_null()),
        }
    }

    /// The first id that is made is the least of those that are above all earlier ones and were not `given`.
    fn looked_up(
        &mut self,
        table: &Table,
        id: &str,
        given: Option<&Sql>,
        insert: impl FnOnce(&mut Self) -> Step,
    ) -> Vec<Step> {
        let (name, parameters) = (names::quote(&table.name), self.statement.parameters.clone());
        let kept = self.assigning.as_ref().map_or(0, |(_, kept)| *kept);
        let insert = insert(self);
        let largest = compose(
            "SELECT coalesce((SELECT max({id}) FROM {name}), 0)",
            &[&id, &name],
        );
        let mut steps = vec![self.step(largest, Answers::Keep)];
        let mut others = Sql::EMPTY;
        if let Some(given) = given {
            self.statement.parameters = parameters;
            let largest = self.bind(Parameter::Kept(kept));
            let sql = compose(
                "SELECT json_group_array(\"id\") FROM ({given}) WHERE \"id\" > {largest}",
                &[&given, &largest],
            );
            steps.push(self.step(sql, Answers::Keep));
            let given = self.bind(Parameter::Kept(kept + 1));
            others = compose(
                " AND {id} NOT IN (SELECT value FROM json_each({given}))",
                &[&id, &given],
            );
        }
        let largest = self.bind(Parameter::Kept(kept));
        let first = compose(
            "SELECT NULL, {id} FROM {name} WHERE {id} > {largest}{others} ORDER BY {id} LIMIT 1",
            &[&id, &name, &largest, &others],
        );
        steps.extend([
            insert,
            self.step(first, Answers::Upserted(inserted(true).into())),
        ]);
        steps
    }
}

fn inserted(generates: bool) -> Answers {
    Answers::Inserted {
        generates,
        unless_given: None,
    }
}

/// True for NULL, a number or a parameter: it has the same value after the statement as before.
fn is_known_early(id: &Sql) -> bool {
    id.is_null()
        || id.as_parameter().is_some()
        || id
            .as_number()
            .is_some_and(|digits| digits.parse::<i64>().is_ok())
}

/// The engine counts the rows that it sets aside for a window function as changed (fact 73).
fn is_miscounted(sql: &Sql) -> bool {
    sql.has(Trait::Window)
}
