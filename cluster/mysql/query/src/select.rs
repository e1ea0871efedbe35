//! SELECT.

use sqlparser::ast::{
    Distinct, LimitClause, OrderBy, Query, Select, SelectItem, SelectItemQualifiedWildcardKind,
    SetExpr,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::{Answers, Column, MysqlError, Plan, Step, flags};
use tidegate_mysql_values::conversions::held;
use tidegate_mysql_values::moments::may_lack_fraction;
use tidegate_sql::names;

use super::budget::STRUCTURE;
use super::deferring::{is_computed, settled_rows};
use super::finding::has_group_by;
use super::found_rows::{counts_all, drop_limit};
use super::groups::Clauses;
use super::order::Sorted;
use super::scope::{Field, Naming, Scope, id_of};
use super::sets::{column_at, named_again};
use super::site::QuerySite;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Origin, Output, Typed, not_as_wide};
use super::value_type::Type;
use super::{Scoped, Translator, Variant, Within};

/// The ORDER BY and the LIMIT of a SELECT; `None` for a part of a UNION, which can have neither.
type Tail<'q> = Option<(Option<&'q OrderBy>, Option<&'q LimitClause>)>;

/// Who gets the rows of a SELECT.
#[derive(Clone, Copy)]
pub(super) struct Reader {
    /// Another query, which may compare the columns.
    is_query: bool,
    /// It takes the digits of DECIMAL values instead of the numbers.
    takes_digits: bool,
    /// MySQL puts the rows into a table first, which rounds each DECIMAL to its scale.
    is_stored: bool,
    /// It is a FROM, which may not need each row and column.
    is_from: bool,
    /// It only searches the rows, as IN and EXISTS do.
    is_search: bool,
    /// It gives the rows AUTO_INCREMENT values, in their order.
    assigns_ids: bool,
}

impl Reader {
    pub(super) const QUERY: Self = Self {
        is_query: true,
        is_stored: true,
        takes_digits: false,
        is_from: false,
        is_search: false,
        assigns_ids: false,
    };
}

impl Translator<'_> {
    /// Plans a query whose rows the client receives.
    pub fn plan_query(&mut self, query: &Query) -> Result<Plan, MysqlError> {
        self.note_single_calls(query);
        let arranged = self.with_variables(query)?;
        let query = arranged.as_ref().unwrap_or(query);
        let counts = counts_all(query);
        let mut steps = self.lock_steps(query)?;
        if arranged.is_some() && (counts || !steps.is_empty()) {
            return Err(MysqlError::unsupported(
                ":= beside SQL_CALC_FOUND_ROWS or a lock function",
            ));
        }
        if !steps.is_empty() && self.statement.variant == Variant::Usual {
            // A second run would take the locks again.
            self.statement.variant = Variant::Exact;
        }
        self.allow_chosen_id_in_query(query);
        let reader = Reader {
            is_query: false,
            is_stored: false,
            takes_digits: is_plain_select(query) && !self.site.is_in_schema,
            ..Reader::QUERY
        };
        let (sql, outputs) = self.naming(Naming::Result, |this| this.query_for(query, reader))?;
        steps.extend(self.chosen_id_step(&Sql::EMPTY)?);
        let (sql, role) = self.between_variables(sql, outputs.len())?;
        let columns = outputs
            .iter()
            .map(|(name, typed)| column(name, typed))
            .collect();
        steps.push(Step {
            role,
            ..self.step(sql, Answers::Rows(columns))
        });
        if counts {
            let mut all = query.clone();
            drop_limit(&mut all);
            let (sql, _) = self.query(&all, false)?;
            steps.push(self.step(
                compose("SELECT count(*) FROM ({sql})", &[&sql]),
                Answers::FoundRows,
            ));
        }
        Ok(Plan::Run(steps))
    }

    /// A subquery, with its columns as others see them.
    pub(super) fn subquery(&mut self, query: &Query) -> Result<(Sql, Vec<Field>), MysqlError> {
        let reader = Reader {
            is_search: true,
            ..Reader::QUERY
        };
        let (sql, outputs) =
            self.in_clause(Within::FieldList, |this| this.query_for(query, reader))?;
        Ok((sql, outputs.into_iter().map(field).collect()))
    }

    /// One in FROM, whose columns are read as [`field`]s.
    pub(super) fn table_query(
        &mut self,
        query: &Query,
        naming: Naming,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        let reader = Reader {
            is_from: true,
            ..Reader::QUERY
        };
        self.naming(naming, |this| {
            this.in_clause(Within::FieldList, |this| this.query_for(query, reader))
        })
    }

    /// One that gives a single column, as values need it.
    pub(super) fn subquery_of_one(&mut self, query: &Query) -> Result<(Sql, Field), MysqlError> {
        let (sql, fields) = self.subquery(query)?;
        match <[Field; 1]>::try_from(fields) {
            Ok([field]) => Ok((sql, field)),
            Err(_) => Err(not_as_wide(1)),
        }
    }

    /// A subquery whose values may be stored, and whether it gives [`Typed::digits`] of those that have them.
    pub fn query_with_digits(
        &mut self,
        query: &Query,
        assigns_ids: bool,
    ) -> Result<(Sql, Vec<Output>, bool), MysqlError> {
        let is_select = matches!(*query.body, SetExpr::Select(_));
        let selects_digits = is_select && self.keeps_scales();
        let reader = Reader {
            takes_digits: selects_digits,
            is_stored: !is_select,
            assigns_ids,
            ..Reader::QUERY
        };
        let (sql, outputs) =
            self.in_clause(Within::FieldList, |this| this.query_for(query, reader))?;
        Ok((sql, outputs, selects_digits))
    }

    /// `is_read` is true when another query compares its columns.
    pub fn query(
        &mut self,
        query: &Query,
        is_read: bool,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        self.query_for(
            query,
            Reader {
                is_query: is_read,
                ..Reader::QUERY
            },
        )
    }

    fn query_for(
        &mut self,
        query: &Query,
        reader: Reader,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        let is_plain = query.fetch.is_none()
            && query.for_clause.is_none()
            && query.settings.is_none()
            && query.format_clause.is_none()
            && query.pipe_operators.is_empty();
        if !is_plain {
            return Err(MysqlError::unsupported("this form of SELECT"));
        }
        if self.statement.pushed.is_some() && (query.limit_clause.is_some() || query.with.is_some())
        {
            return self.pushing(None, |this| this.query_for(query, reader));
        }
        // The server reads the locking clauses.
        let seen = self.with.len();
        let with = query
            .with
            .as_ref()
            .map(|with| self.with_tables(with))
            .transpose()?;
        let is_searched = reader.is_search && query.limit_clause.is_none();
        let site = QuerySite {
            is_unordered: query.order_by.is_some() || is_searched,
            is_searched,
            ..self.query
        };
        let (mut sql, mut outputs) = self.in_query(site, |this| this.sorted_body(query, reader))?;
        if let Some(limit) = &query.limit_clause {
            // The engine sets the counter of a compound's `LIMIT ?` only once, however often it runs the subquery.
            if reader.is_query && !self.query.is_recursive {
                sql = super::rows::as_operand(query, sql);
            }
            sql += self.limit(limit)?;
        }
        if !reader.is_from {
            sql = settled_rows(sql, &mut outputs);
        }
        self.with.truncate(seen);
        self.spend(sql.len() + with.as_ref().map_or(0, Sql::len))?;
        Ok((with.unwrap_or_default() + sql, outputs))
    }

    fn sorted_body(
        &mut self,
        query: &Query,
        reader: Reader,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        let order = query.order_by.as_ref();
        if let SetExpr::Select(select) = query.body.as_ref() {
            return self.select(select, Some((order, query.limit_clause.as_ref())), reader);
        }
        let (sql, outputs) = self.set(&query.body)?;
        Ok(match order {
            Some(order) => (self.ordered_set(sql, order, &outputs)?, outputs),
            None => (sql, outputs),
        })
    }

    pub(super) fn select(
        &mut self,
        select: &Select,
        tail: Tail<'_>,
        reader: Reader,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        check_plain(select)?;
        self.spend(STRUCTURE)?;
        let translate = |this: &mut Self, sizes| {
            this.scopes.push(Scope {
                windows: select.named_window.clone(),
                looked_up: this.looked_up(select),
                has_group_by: has_group_by(select),
                pushed: this.statement.pushed.clone(),
                naming: this.query.naming,
                sizes,
                ..Scope::default()
            });
            let done = this.naming(Naming::Unseen, |this| {
                this.pushing(None, |this| this.select_in_scope(select, tail, reader))
            });
            this.scopes.pop();
            done
        };
        let sizes = super::scope::Demand::default();
        let done = translate(self, Some(sizes.clone()))?;
        sizes.get().map_or(Ok(done), |()| translate(self, None))
    }

    fn select_in_scope(
        &mut self,
        select: &Select,
        tail: Tail<'_>,
        reader: Reader,
    ) -> Result<(Sql, Vec<Output>), MysqlError> {
        self.scope().outer_reads = self.outer_reads();
        let mut from = self.tables_under(&select.from, select.selection.as_ref())?;
        let mut conditions: Vec<Typed> = self
            .filter(Within::Where, select.selection.as_ref())?
            .into_iter()
            .collect();
        let (order, limit) = tail.unwrap_or_default();
        let Clauses {
            mut outputs,
            mut group,
            having,
            order,
            is_row_by_row,
        } = self.clauses(select, (order, tail.is_some()), &mut from, &mut conditions)?;
        self.fit_to_recursion(&mut outputs)?;
        let by_relevance =
            match order.is_empty() && is_row_by_row && (limit.is_some() || !reader.is_query) {
                true => self.order_by_relevance(select)?,
                false => None,
            };
        // A sort computes the values of all rows, also of those that a LIMIT drops.
        let has_effect =
            |it: &Output| it.1.sql.has(Trait::Random) || it.1.sql.has(Trait::StoredCall);
        let shows_order = (limit.is_some() || (reader.assigns_ids && tail.is_some()))
            && outputs.iter().any(|it| !it.1.is_constant())
            && !outputs.iter().any(has_effect);
        let order = match by_relevance {
            Some(relevance) => vec![(relevance, true)],
            None if is_row_by_row
                && !self.query.is_recursive
                && (shows_order || !order.is_empty()) =>
            {
                self.with_ties(order, select.selection.as_ref(), limit.is_some())
            }
            None => order,
        };
        if let Some(limit) = limit.filter(|_| is_row_by_row)
            && let Some(first) = self.first_rows(&from, conditions.first(), &order, limit)?
        {
            conditions = vec![first];
        }
        let needs_keys = select.distinct == Some(Distinct::Distinct) && self.needs_keys(&outputs);
        // Groups would give a meaning to an aggregate in ORDER BY, also within a window.
        let reads_groups = |(it, _): &Sorted| it.aggregate || it.sql.has(Trait::Window);
        let has_aggregate = having.is_some() || order.iter().any(reads_groups);
        let by_keys = (needs_keys && group.is_empty() && !has_aggregate)
            .then(|| self.distinct_as_groups(&outputs, tail.is_some(), &mut conditions))
            .flatten();
        let is_grouped_by_keys = by_keys.is_some();
        group = by_keys.unwrap_or(group);
        if limit.is_some() {
            conditions.extend(self.expectations_of_limit(&order));
        }
        let (order, expected) = self.order_clause(&order);
        conditions.extend(expected);
        let values = outputs.iter().map(|(_, typed)| &typed.sql);
        conditions.extend(self.for_each_outer_row(values.chain([&order])));
        let is_merged = match tail {
            // In the subqueries of a write, MySQL merges only views.
            Some(_)
                if reader.is_from
                    && self.site.is_write
                    && self.site.depth > 0
                    && self.query.view.is_none() =>
            {
                false
            }
            Some(_) => is_row_by_row && limit.is_none() && !from.is_empty(),
            None => !self.query.is_recursive,
        };
        let reader = Reader {
            is_stored: reader.is_stored && !is_merged,
            ..reader
        };
        if is_merged && reader.is_from && self.site.is_write && !self.query.is_recursive {
            for (_, typed) in &mut outputs {
                typed.gives_digits = typed.quotient_digits().is_some();
            }
        }
        let may_go_unused = reader.is_from || (limit.is_some() && !order.is_empty());
        if self.defers() && may_go_unused && select.distinct != Some(Distinct::Distinct) {
            for (_, typed) in &mut outputs {
                typed.is_deferred = is_row_by_row
                    && is_computed(typed)
                    && !(self.statement.variables.is_some() && typed.sql.has(Trait::Random));
            }
        }
        let (mut sql, is_wrapped) = self.select_list(select, &outputs, reader, needs_keys)?;
        if !from.is_empty() {
            sql += compose(" FROM {from}", &[&from]);
        }
        sql += where_clause(&conditions);
        sql += group;
        if let Some(having) = having {
            sql += compose(" HAVING {}", &[&having.sql]);
        }
        sql += order;
        if is_wrapped {
            sql = named_again(&sql, &outputs, &[]);
        }
        if needs_keys && !is_grouped_by_keys {
            sql = self.distinct_rows(&sql, &outputs);
        }
        Ok((sql, outputs))
    }

    /// For one table that is sorted by a binary column or an ENUM: a narrower condition, which the column's index serves.
    fn first_rows(
        &mut self,
        from: &Sql,
        condition: Option<&Typed>,
        order: &[Sorted],
        limit: &LimitClause,
    ) -> Result<Option<Typed>, MysqlError> {
        let definitions = self.context.definitions;
        let ([source], true) = (
            self.scope().sources.as_slice(),
            order
                .iter()
                .any(|(typed, _)| typed.class == Class::Bytes || typed.members.is_some()),
        ) else {
            return Ok(None);
        };
        let Some(table) = definitions.table(&source.table) else {
            return Ok(None);
        };
        let id = id_of(table, &source.alias).marked(Trait::Column);
        let (rows, count) = (
            compose("SELECT {id} FROM {from}", &[&id, &from]),
            self.rows_reached(limit)?,
        );
        let first = self.first_of_each_form(&rows, condition, order, &count);
        Ok(first.map(|first| {
            Typed::new(compose("{id} IN ({first})", &[&id, &first]), Class::Integer)
                .bound(Bond::Operator)
        }))
    }

    /// `SELECT [DISTINCT] …`, and whether it has further columns, which a SELECT around it has to leave out: they
    /// keep texts apart that differ only behind a NUL. With `has_keys`, equal rows are merged in another way.
    fn select_list(
        &self,
        select: &Select,
        outputs: &[Output],
        reader: Reader,
        has_keys: bool,
    ) -> Result<(Sql, bool), MysqlError> {
        let is_distinct = match &select.distinct {
            None | Some(Distinct::All) => false,
            Some(Distinct::Distinct) => !has_keys,
            Some(Distinct::On(_)) => return Err(MysqlError::unsupported("DISTINCT ON")),
        };
        let values = outputs.iter().map(|(_, typed)| typed);
        let is_key = |typed: &Typed| typed.kind.flags & flags::PRIMARY_KEY != 0;
        // With `SELECT DISTINCT t.*` the key tells the rows apart.
        let is_starred = select.projection.len() == 1 && values.clone().any(is_key);
        let folded = values.filter(|typed| {
            is_distinct && !is_starred && self.is_folded(typed) && typed.is_repeatable()
        });
        let further: Vec<Sql> = folded.map(Typed::folded).collect();
        let is_wrapped = !further.is_empty();
        let items = outputs.iter().enumerate().map(|(at, (name, typed))| {
            let sql = match typed.class {
                Class::Decimal if reader.takes_digits || typed.gives_digits => match typed.digits()
                {
                    Some(digits)
                        if reader.is_query
                            || typed.has_own_scale
                            || self.statement.is_for_variables =>
                    {
                        digits.clone()
                    }
                    // It is rounded as it is sent.
                    _ => typed.sql.clone(),
                },
                Class::Double
                    if reader.takes_digits
                        && reader.is_query
                        && let Some((digits, _)) = typed.sql.as_open_scale() =>
                {
                    digits.clone()
                }
                _ if self.query.is_recursive_set
                    && (typed.needs_folding()
                        || typed.mark().is_some() && typed.may_hold_nul()) =>
                {
                    self.without_nul(&self.among_rows(typed)).collated()
                }
                Class::Text if self.query.is_recursive_set => self.among_rows(typed).collated(),
                // Quotients that look alike are alike.
                Class::Decimal if is_distinct || (reader.is_stored && typed.may_be_digits()) => {
                    typed.clone().exact_if_computed().sql
                }
                Class::Moment if is_distinct && may_lack_fraction(typed) => typed.identity(),
                _ if is_distinct || reader.is_query => typed.collated(),
                Class::Bytes => typed.sql.bare().clone(),
                _ => typed.sql.clone(),
            };
            let sql = if typed.is_deferred {
                held(&sql, true)
            } else {
                sql
            };
            let name = if is_wrapped {
                column_at(at)
            } else {
                names::quote(name).into()
            };
            compose("{sql} AS {name}", &[&sql, &name])
        });
        let items: Vec<Sql> = items.chain(further).collect();
        let distinct = if is_distinct { "DISTINCT " } else { "" };
        Ok((
            compose("SELECT {distinct}{}", &[&distinct, &items.joined(", ")]).marked(Trait::Query),
            is_wrapped,
        ))
    }

    /// The names of the innermost SELECT.
    pub fn scope(&mut self) -> &mut Scope {
        self.scopes.last_mut().expect("called inside of a SELECT")
    }

    pub(super) fn projection(&mut self, select: &Select) -> Result<Vec<Output>, MysqlError> {
        let (mut outputs, mut titles) = (Vec::with_capacity(select.projection.len()), Vec::new());
        for (at, item) in select.projection.iter().enumerate() {
            match item {
                SelectItem::UnnamedExpr(expr) => {
                    let (name, title) = self.name_of_item(select, at, expr);
                    self.spend(STRUCTURE + name.len())?;
                    titles.extend(title.map(|title| (outputs.len(), title)));
                    let value = self.expression(expr)?;
                    outputs.push((self.kept_name(expr).unwrap_or(name), value));
                }
                SelectItem::ExprWithAlias { expr, alias } => {
                    let output = (alias.value.clone(), self.expression(expr)?);
                    if let Some(scope) = self.scopes.last_mut() {
                        scope.aliases.push(output.clone());
                    }
                    outputs.push(output);
                }
                SelectItem::Wildcard(_) => self.star(None, &mut outputs)?,
                SelectItem::QualifiedWildcard(
                    SelectItemQualifiedWildcardKind::ObjectName(name),
                    _,
                ) => {
                    self.star(Some(&bare(name)), &mut outputs)?;
                }
                _ => return Err(MysqlError::unsupported("this in a select list")),
            }
        }
        self.settle_names(&mut outputs, titles);
        Ok(outputs)
    }

    fn star(&mut self, of: Option<&str>, outputs: &mut Vec<Output>) -> Result<(), MysqlError> {
        let before = outputs.len();
        let sources = self.scopes.last().map_or(&[][..], |scope| &scope.sources);
        self.spend(sources.len())?;
        let sources = sources
            .iter()
            .filter(|source| of.is_none_or(|of| names::same(of, &source.alias)));
        for source in sources {
            self.spend_on_columns(source)?;
            let fields = source
                .fields
                .iter()
                .filter(|it| of.is_some() && !it.is_invisible);
            outputs.extend(fields.map(|field| (field.name.clone(), source.typed(field))));
        }
        if let Some(scope) = self.scopes.last().filter(|_| of.is_none()) {
            for (source, field) in &scope.star {
                let (source, field) = (
                    &scope.sources[*source],
                    &scope.sources[*source].fields[*field],
                );
                if !field.is_invisible {
                    outputs.push((field.name.clone(), source.typed(field)));
                }
            }
        }
        for (_, typed) in &mut outputs[before..] {
            *typed = self.read_in(self.scopes.len() - 1, typed.clone())?;
        }
        match (outputs.len() > before, of) {
            (true, _) => Ok(()),
            (false, Some(table)) => Err(MysqlError::of(
                errors::BAD_TABLE,
                format!("Unknown table '{table}'"),
            )),
            (false, None) => Err(MysqlError::of(errors::NO_TABLES_USED, "No tables used")),
        }
    }
}

/// ` WHERE …`, or nothing.
pub fn where_clause(conditions: &[Typed]) -> Sql {
    let all = Vec::from_iter(conditions.iter().map(|c| c.within(Bond::And)));
    match conditions {
        [] => Sql::EMPTY,
        [only] => compose(" WHERE {}", &[&only.sql]),
        _ => compose(" WHERE {}", &[&all.joined(" AND ")]),
    }
}

fn is_plain_select(query: &Query) -> bool {
    matches!(&*query.body, SetExpr::Select(select) if select.distinct != Some(Distinct::Distinct))
}

fn check_plain(select: &Select) -> Result<(), MysqlError> {
    let is_plain = select.top.is_none()
        && select.exclude.is_none()
        && select.into.is_none()
        && select.lateral_views.is_empty()
        && select.prewhere.is_none()
        && select.connect_by.is_empty()
        && select.cluster_by.is_empty()
        && select.distribute_by.is_empty()
        && select.sort_by.is_empty()
        && select.qualify.is_none()
        && select.value_table_mode.is_none();
    if is_plain {
        Ok(())
    } else {
        Err(MysqlError::unsupported("this form of SELECT"))
    }
}

pub(super) fn field((name, typed): Output) -> Field {
    let ty = Type {
        is_hex: false,
        holds_time: false,
        ..typed.ty
    };
    Field {
        is_deferred: typed.is_deferred,
        gives_digits: typed.gives_digits,
        ..Field::new(&name, ty)
    }
}

/// As the client sees it.
fn column(name: &str, typed: &Typed) -> Column {
    let Origin {
        alias: table,
        table: original_table,
        column: original_name,
    } = typed.origin.clone().unwrap_or_default();
    Column {
        name: name.to_owned(),
        kind: typed.kind,
        table,
        original_table,
        original_name,
    }
}
