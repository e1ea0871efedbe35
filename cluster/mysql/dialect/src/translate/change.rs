//! UPDATE of one table, alone or among joined ones.

use sqlparser::ast::{
    Assignment, AssignmentTarget, Expr, Ident, OrderByExpr, Statement, TableFactor, TableWithJoins,
    Update,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_query::aggregates::is_descending;
use tidegate_mysql_query::any_expression;
use tidegate_mysql_query::order::Sorted;
use tidegate_mysql_query::scope::{Scope, id_of, row_id};
use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::ties::mentions;
use tidegate_mysql_query::typed::{Bond, Typed};
use tidegate_mysql_query::variables::uses;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{Table, bare};
use tidegate_mysql_schema::keys::{Key, KeyKind, KeyOrigin};
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::role::Role;
use tidegate_mysql_schema::types::{Answers, MysqlError, Plan, Step};
use tidegate_sql::names;

use super::by_row::names_one_row;
use super::insert::target;
use super::upsert::{Assignments, Set};
use super::{Scoped, Within, Writer};

/// The alias of a table that an UPDATE changes, and the assignments to its columns.
pub(super) type Target = (String, Vec<Assignment>);

impl Writer<'_> {
    pub(super) fn plan_update(&mut self, update: &Update) -> Result<Plan, MysqlError> {
        let is_plain = update.from.is_none()
            && update.returning.is_none()
            && update.output.is_none()
            && update.settings.is_none();
        if !is_plain {
            return Err(MysqlError::unsupported("this form of UPDATE"));
        }
        self.written.is_update_ignore = update.or.is_some();
        if self.written.is_update_ignore && !update.order_by.is_empty() {
            return Err(MysqlError::unsupported("UPDATE IGNORE with ORDER BY"));
        }
        match &update.table {
            TableWithJoins {
                relation: TableFactor::Table { name, alias, .. },
                joins,
            } if joins.is_empty() => {
                let table = self.table(name)?.clone();
                let alias = alias
                    .as_ref()
                    .map_or(called(&table.name), |alias| &alias.name.value);
                match uses(update) {
                    true => self.update_with_variables(&table, alias, update),
                    false => self.update_one(&table, alias, update),
                }
            }
            _ if update.limit.is_some() || !update.order_by.is_empty() => Err(MysqlError::of(
                errors::WRONG_USAGE,
                "Incorrect usage of UPDATE and LIMIT",
            )),
            _ => self.update_joined(update),
        }
    }

    /// Returns the stored name of the table if the statement is an UPDATE without joins.
    pub(super) fn updated_table(&self, statement: &Statement) -> Option<String> {
        let Statement::Update(Update { table, .. }) = statement else {
            return None;
        };
        match &table.relation {
            TableFactor::Table { name, .. } if table.joins.is_empty() => {
                self.table(name).ok().map(|it| it.name.clone())
            }
            _ => None,
        }
    }

    fn update_one(
        &mut self,
        table: &Table,
        alias: &str,
        update: &Update,
    ) -> Result<Plan, MysqlError> {
        self.allow_chosen_id(update.assignments.iter().map(|set| &set.value));
        let (mut sets, condition, order) = self.seeing(table, alias, |this| {
            // Before SET, which changes what the columns' names mean.
            let condition = this.filter(Within::Where, update.selection.as_ref())?;
            let condition = match (condition, update.limit.as_ref()) {
                (condition, None) => condition.map(|condition| condition.within(Bond::And)),
                (condition, Some(limit)) => Some(this.limited(
                    table,
                    alias,
                    (condition, update.selection.as_ref()),
                    &update.order_by,
                    limit,
                )?),
            };
            let mut order = this.order_of_rows(&update.order_by)?;
            for column in scan_order(table, update) {
                let column = Expr::Identifier(Ident::with_quote('`', column));
                order.push((
                    this.in_clause(Within::OrderBy, |it| it.expression(&column))?,
                    false,
                ));
            }
            Ok((
                this.sets(table, alias, &update.assignments)?,
                condition,
                order,
            ))
        })?;
        // The engine would run a correlated subquery of this table on rows that are changed already. A view may read it
        // under its own name, so any subquery of it counts.
        let mut values = sets.iter().filter_map(|set| set.value.as_ref());
        if values.any(|value| value.reads_table(&table.name) && value.reads_column_of(alias)) {
            if self.statement.chosen_id.is_some() {
                return Err(MysqlError::unsupported(
                    "LAST_INSERT_ID(x) beside a subquery of the updated table",
                ));
            }
            return self.update_from_rows(
                table,
                alias,
                sets,
                &Sql::table(&table.name, alias),
                condition,
            );
        }
        let key = self
            .key_for_order(table, &sets)
            .filter(|_| !order.is_empty());
        self.guard_sets(table, alias, &mut sets);
        let sets = self.assignments(table, alias, &sets)?;
        if let Some(key) = key {
            return Ok(self.update_in_order((table, alias), key, sets, condition, &order));
        }
        self.note_hints(&update.table.relation, table, alias);
        let target = aliased(&table.name, alias);
        let (id, mut chosen) = (id_of(table, alias), None);
        if self.statement.chosen_id.is_some() {
            // The sum keeps the engine from reading the table in this order instead of using an index.
            let by_id = (Typed::new(id.clone() + " + 0", Class::Integer), false);
            // Without their origins, the terms are sorted exactly.
            let backwards = order.into_iter().chain([by_id]).map(|(term, down)| {
                (
                    Typed {
                        origin: None,
                        ..term
                    },
                    !down,
                )
            });
            let (last, _) = self.order_clause(&Vec::from_iter(backwards));
            let condition = condition.clone().unwrap_or_else(|| Sql::number(1));
            chosen = self.chosen_id_step(&compose(
                " FROM {target} WHERE {condition}{last} LIMIT 1",
                &[&target, &condition, &last],
            ))?;
        }
        Ok(
            match (
                chosen,
                self.plan_sets((&target, &id), sets, &Sql::EMPTY, condition),
            ) {
                (None, plan) => plan,
                (Some(first), Plan::Run(steps)) => Plan::Run([vec![first], steps].concat()),
                (Some(only), _) => Plan::Run(vec![only]),
            },
        )
    }

    /// The primary key of a table whose rows have to be changed in order, as by `SET place = place + 1` on a unique key.
    fn key_for_order<'t>(&self, table: &'t Table, sets: &[Set]) -> Option<&'t Key> {
        let is_unique = |key: &&Key| {
            matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
                && key.origin != KeyOrigin::Constraint { is_irregular: true }
        };
        let parts = || {
            table
                .keys
                .iter()
                .filter(is_unique)
                .flat_map(|key| &key.parts)
        };
        let definitions = &self.context.definitions;
        let shifts_key = sets.iter().any(|set| {
            set.value
                .as_ref()
                .is_some_and(|value| value.has(Trait::Column))
                && parts().any(|(name, _)| {
                    names::same(name, &set.column.name)
                        || [name, &set.column.name]
                            .iter()
                            .all(|it| table.is_in_generation(it))
                })
        });
        // These would see the INSERT, or change a row before its turn.
        let has_effects = definitions.triggers(&table.name).next().is_some()
            || (table.foreign_keys.iter()).any(|key| names::same(&key.parent, &table.name));
        let primary = table.keys.iter().find(|key| key.kind == KeyKind::Primary);
        primary.filter(|_| shifts_key && !has_effects && self.statement.chosen_id.is_none())
    }

    /// The engine's UPDATE has no order, but its upsert has: each row is offered again, and meets itself.
    fn update_in_order(
        &mut self,
        (table, alias): (&Table, &str),
        key: &Key,
        sets: Assignments,
        condition: Option<Sql>,
        order: &[Sorted],
    ) -> Plan {
        let (order, expected) = self.order_clause(order);
        let conditions = expected.into_iter().map(|expected| expected.sql);
        let conditions =
            Vec::from_iter(conditions.chain([condition.unwrap_or_else(|| Sql::number(1))]));
        let target = aliased(&table.name, alias);
        let mut sql = compose(
            "INSERT INTO {target} SELECT * FROM (SELECT * FROM {target} WHERE {}{} LIMIT {}) WHERE 1 \
             ON CONFLICT DO UPDATE SET {}",
            &[
                &target,
                &conditions.joined(" AND "),
                &order,
                &i64::MAX,
                &sets.list,
            ],
        );
        let changed = sets.changed.unwrap_or(sets.unchanged);
        if let Some(changed) = self.written_if(changed, &id_of(table, alias), None) {
            sql += compose(" WHERE {}", &[&changed]);
        }
        let write = self.counted(sql);
        // SQLite lets other clients store NULL in a primary key, and such a row would not meet itself.
        let parts = key
            .parts
            .iter()
            .map(|(name, _)| format!("{} IS NULL", names::quote(name)));
        let refusal = MysqlError::unsupported("UPDATE … ORDER BY with NULL in a primary key");
        let refusal = self.bind_text(&refusal.text());
        let check = compose(
            "SELECT {} FROM {} WHERE {} LIMIT 1",
            &[&refusal, &target, &Vec::from_iter(parts).join(" OR ")],
        );
        let check = Step {
            must_be_empty: true,
            ..self.step(check, Answers::Nothing)
        };
        Plan::Run(vec![check, write])
    }

    /// The values behind the ORDER BY of a write.
    pub(super) fn order_of_rows(
        &mut self,
        order: &[OrderByExpr],
    ) -> Result<Vec<Sorted>, MysqlError> {
        let mut terms = Vec::with_capacity(order.len());
        for term in order {
            let typed = self.in_clause(Within::OrderBy, |this| this.expression(&term.expr))?;
            terms.push((typed, is_descending(term)));
        }
        Ok(terms)
    }

    /// `UPDATE target SET … from WHERE condition`, for the rows that the client counts.
    fn plan_sets(
        &mut self,
        (target, ids): (&str, &Sql),
        sets: Assignments,
        from: &Sql,
        condition: Option<Sql>,
    ) -> Plan {
        let changed = match (sets.changed, self.context.found_rows) {
            // `SET v = v` changes nothing, but locks its rows: the server makes a locking read of this step.
            (None, false) if from.is_empty() => {
                let condition = condition.clone().unwrap_or_else(|| Sql::number(1));
                let sql = compose(
                    "SELECT 1 FROM {target} WHERE {condition}",
                    &[&target, &condition],
                );
                return Plan::Run(vec![self.step(sql, Answers::Keep).with_role(Role::Matches)]);
            }
            // The engine locks the rows that the rest of such a condition finds.
            (None, _) => sets.unchanged,
            (Some(changed), _) => changed,
        };
        let changed = self.written_if(changed, ids, condition.as_ref());
        let conditions: Vec<Sql> = condition.into_iter().chain(changed).collect();
        let or = if self.written.is_update_ignore {
            " OR IGNORE"
        } else {
            ""
        };
        let mut sql = compose(
            "UPDATE{or} {target} SET {}{from}",
            &[&or, &target, &sets.list, &from],
        );
        if !conditions.is_empty() {
            sql += compose(" WHERE {}", &[&conditions.joined(" AND ")]);
        }
        Plan::Run(vec![self.counted(sql)])
    }

    /// ORDER BY and LIMIT choose the rows by their numbers.
    pub(super) fn limited(
        &mut self,
        table: &Table,
        alias: &str,
        (condition, written): (Option<Typed>, Option<&Expr>),
        order: &[OrderByExpr],
        limit: &Expr,
    ) -> Result<Sql, MysqlError> {
        let terms = self.order_of_rows(order)?;
        let terms = self.with_ties(terms, written, true);
        let id = row_id(table);
        let quoted = names::quote(alias);
        let mut sql = compose(
            "SELECT {quoted}.{id} FROM {} AS {quoted}",
            &[&quoted, &id, &names::quote(&table.name)],
        );
        let count = self.row_count(limit)?;
        let condition = match self.first_of_each_form(&sql, condition.as_ref(), &terms, &count) {
            Some(first) => Some(compose(
                "{quoted}.{id} IN ({first})",
                &[&quoted, &id, &first],
            )),
            None => condition.map(|condition| condition.within(Bond::And)),
        };
        let (order, mut expected) = self.order_clause(&terms);
        expected.extend(self.expectations_of_limit(&terms));
        let conditions = Vec::from_iter(
            condition
                .into_iter()
                .chain(expected.into_iter().map(|c| c.sql)),
        );
        if !conditions.is_empty() {
            sql += compose(" WHERE {}", &[&conditions.joined(" AND ")]);
        }
        Ok(compose(
            "{quoted}.{id} IN ({sql}{order} LIMIT {count})",
            &[&quoted, &id, &sql, &order, &count],
        ))
    }

    /// The join gives row numbers and new values, and the update takes them from there.
    fn update_joined(&mut self, update: &Update) -> Result<Plan, MysqlError> {
        self.scopes.push(Scope::default());
        let done = self.update_from_join(update);
        self.scopes.pop();
        done
    }

    fn update_from_join(&mut self, update: &Update) -> Result<Plan, MysqlError> {
        let from = self.tables_under(
            std::slice::from_ref(&update.table),
            update.selection.as_ref(),
        )?;
        let condition = self.filter(Within::Where, update.selection.as_ref())?;
        let condition = condition.map(|condition| condition.sql);
        let targets = self.targets(&update.assignments)?;
        let [(alias, assignments)] = &targets[..] else {
            return self.update_several(&targets, &from, condition.as_ref());
        };
        let table = self.updated(alias)?;
        let sets = self.sets(&table, alias, assignments)?;
        self.update_from_rows(&table, alias, sets, &from, condition)
    }

    /// Returns the table that goes by this alias in the innermost scope.
    pub(super) fn updated(&self, alias: &str) -> Result<Table, MysqlError> {
        self.table_behind(alias)
            .ok_or_else(|| MysqlError::unsupported("UPDATE of a subquery"))
    }

    /// Computes the new values of all rows before it changes one.
    pub(super) fn update_from_rows(
        &mut self,
        table: &Table,
        alias: &str,
        mut sets: Vec<Set>,
        from: &Sql,
        condition: Option<Sql>,
    ) -> Result<Plan, MysqlError> {
        let rows = self.new_values((table, alias), &mut sets, from, condition.as_ref());
        self.update_to(table, &sets, &rows)
    }

    /// Returns the query for the `id` and the new values `v0`, `v1`, … of each row, and has `sets` read them.
    pub(super) fn new_values(
        &self,
        (table, alias): (&Table, &str),
        sets: &mut [Set],
        from: &Sql,
        condition: Option<&Sql>,
    ) -> Sql {
        self.guard_sets(table, alias, sets);
        let id = row_id(table);
        let mut items = vec![compose("{}.{id} AS \"id\"", &[&names::quote(alias), &id])];
        for (at, value) in sets
            .iter_mut()
            .filter_map(|set| set.value.as_mut())
            .enumerate()
        {
            items.push(compose("{value} AS \"v{at}\"", &[&*value, &at]));
            *value = compose("\"mysql_new\".\"v{at}\"", &[&at]);
        }
        let mut sql = compose("SELECT {} FROM {from}", &[&items.joined(", "), &from]);
        if let Some(condition) = condition {
            sql += compose(" WHERE {condition}", &[&condition]);
        }
        // A row that is joined several times is changed once.
        sql + " GROUP BY 1"
    }

    /// Gives the rows of a table the [new values](Self::new_values) of this query.
    pub(super) fn update_to(
        &mut self,
        table: &Table,
        sets: &[Set],
        rows: &Sql,
    ) -> Result<Plan, MysqlError> {
        let (name, id) = (names::quote(&table.name), row_id(table));
        let sets = self.assignments(table, &table.name, sets)?;
        let from = compose(" FROM ({}) AS \"mysql_new\"", &[rows]);
        let condition = compose("{name}.{id} = \"mysql_new\".\"id\"", &[&name, &id]);
        let ids = compose("{name}.{id}, \"mysql_new\".\"id\"", &[&name, &id]);
        Ok(self.plan_sets((&name, &ids), sets, &from, Some(condition)))
    }

    /// Returns the aliases of the tables that SET names, each with its assignments.
    pub(super) fn targets(&self, assignments: &[Assignment]) -> Result<Vec<Target>, MysqlError> {
        let mut found: Vec<Target> = Vec::new();
        for assignment in assignments {
            let AssignmentTarget::ColumnName(name) = &assignment.target else {
                return Err(MysqlError::unsupported("SET of several columns"));
            };
            let parts: Vec<&str> = name
                .0
                .iter()
                .filter_map(|part| part.as_ident())
                .map(|i| i.value.as_str())
                .collect();
            let alias = match parts.as_slice() {
                [.., table, _] => (*table).to_owned(),
                _ => {
                    let column = bare(name);
                    let scope = self.scopes.last();
                    let typed =
                        scope.map_or(Ok(None), |scope| scope.find(&column, Within::FieldList))?;
                    let typed = typed.ok_or_else(|| self.unknown_column(&column))?;
                    typed.origin.map(|origin| origin.alias).unwrap_or_default()
                }
            };
            match found.iter_mut().find(|it| names::same(&it.0, &alias)) {
                Some((_, all)) => all.push(assignment.clone()),
                None => found.push((alias, vec![assignment.clone()])),
            }
        }
        // MySQL assigns from left to right only in the table that its plan reads first.
        let first = self.scopes.last().and_then(|scope| scope.sources.first());
        let is_first = matches!((&found[..], first), ([(alias, _)], Some(first)) if names::same(alias, &first.alias));
        if !is_first && found.iter().any(reads_earlier_target) {
            return Err(MysqlError::unsupported(
                "a value that reads a column which an earlier assignment of a joined table sets (set that column last, or repeat its value)",
            ));
        }
        Ok(found)
    }
}

fn reads_earlier_target((alias, assignments): &Target) -> bool {
    let mut earlier: Vec<String> = Vec::new();
    assignments.iter().any(|set| {
        let is_earlier = |name: &Ident| earlier.iter().any(|it| names::same(it, &name.value));
        let reads = any_expression(&set.value, &|part, queries| match part {
            Expr::Identifier(name) => queries == 0 && is_earlier(name),
            Expr::CompoundIdentifier(parts) => {
                matches!(&parts[..], [.., table, name] if names::same(&table.value, alias) && is_earlier(name))
            }
            _ => false,
        });
        earlier.extend(target(set));
        reads
    })
}

/// Returns the columns by which InnoDB takes the rows of an UPDATE that sets a unique column and names no order: those
/// of a key that the condition can search, and then those of the primary key. Row ids have that order by themselves.
fn scan_order(table: &Table, update: &Update) -> Vec<String> {
    let is_set = |key: &Key| {
        let mut targets = update.assignments.iter().filter_map(|set| target(set).ok());
        targets.any(|name| key.parts.iter().any(|part| names::same(&part.0, &name)))
    };
    let is_searched = |key: &&Key| {
        key.is_index()
            && key
                .parts
                .iter()
                .all(|part| table.expression_of(&part.0).is_none())
            && mentions(update.selection.as_ref(), &key.parts[0].0)
    };
    let mut unique =
        (table.keys.iter()).filter(|key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique));
    let Some(primary) = table
        .keys
        .first()
        .filter(|key| key.kind == KeyKind::Primary)
    else {
        return Vec::new();
    };
    if !update.order_by.is_empty()
        || update.or.is_some()
        || table.auto_increment().is_some()
        || !unique.any(is_set)
        || names_one_row(table, update.selection.as_ref())
    {
        return Vec::new();
    }
    let searched = table
        .keys
        .iter()
        .filter(is_searched)
        .min_by_key(|key| !is_set(key));
    searched
        .into_iter()
        .chain([primary])
        .flat_map(Key::columns)
        .collect()
}

/// `"t"`, or `"t" AS "a"`
pub(super) fn aliased(table: &str, alias: &str) -> String {
    if table == alias {
        return names::quote(table);
    }
    format!("{} AS {}", names::quote(table), names::quote(alias))
}
