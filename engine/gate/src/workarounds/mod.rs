//! Workarounds for statements to which the engine silently gives wrong results.
//!
//! The engine evaluates SQL as SQLite does, except for a few kinds of statements that differential testing found. A
//! wrong result is worse here than an error: an UPDATE stores it, and every replica receives it. So such a statement
//! is rewritten into an equivalent one that the engine evaluates correctly. If there is none, it is refused with the
//! reason and an alternative.
//!
//! [`GateWorkaround`] lists them. This file calls each at its place in one walk over the statement.
//!
//! A view is stored as the client wrote it, but for aliases and names of WITH tables, so that SQLite can read
//! it; it is rewritten where it is read. What a trigger does is run by the engine alone: its body is
//! stored rewritten, with nothing that SQLite would not know, or refused.
//!
//! Statements that it only answers slowly are rewritten by [`planner`].
//!
//! A workaround can go when its case in `engine/tests/sql/workarounds.rs` says that the engine no longer needs it.

pub(super) mod aggregates;
pub(super) mod aliases;
pub(super) mod arguments;
pub(super) mod arrow_operands;
mod bare_times;
mod blobs;
mod colliding_rows;
mod column_names;
mod columns;
mod comparisons;
mod compound_collations;
mod compound_limits;
mod compound_values;
mod constant_ranges;
mod enclosed_terms;
pub(super) mod exact_indexes;
pub(super) mod exact_like;
mod except_beside_in;
mod excluded_types;
pub(super) mod forms;
mod grouped_order;
mod grouped_subqueries;
mod guards;
mod hidden_aliases;
mod ignored_limits;
pub(super) mod in_tables;
mod indexed_expressions;
pub(super) mod indexed_forms;
pub(super) mod indexed_json;
mod json_subqueries;
mod json_values;
mod key_order;
mod keys;
pub(super) mod latest;
mod left_joins;
mod lent_tables;
pub(super) mod like_escapes;
mod list;
pub(super) mod local_times;
pub(super) mod many_aggregates;
mod mirrored_equality;
pub(super) mod moved_indexes;
mod nested_names;
pub(super) mod nested_terms;
mod no_hash_join;
mod own_writes;
mod pairs;
pub(super) mod parsed;
mod percentiles;
pub(super) mod planner;
mod raising_conditions;
pub(super) mod rare_forms;
mod rare_values;
mod read_twice;
mod renaming;
mod repeated_aggregates;
mod returned_subqueries;
mod right_joins;
pub(super) mod row_by_row;
mod row_subqueries;
pub(super) mod row_values;
pub(super) mod scope;
mod spellings;
mod stale_row_ids;
pub(super) mod stored_listings;
mod subqueries_beside_in;
mod suspects;
mod table_functions;
pub(super) mod trigger_key_order;
mod trigger_rows;
pub(super) mod trigger_upserts;
pub(crate) mod unchecked_rows;
mod uncounted_columns;
pub(super) mod upsert_subqueries;
pub(super) mod validity;
pub(super) mod views;
mod volatile_tables;
mod window_names;

use turso_parser::ast::*;

use super::place::Place;
use super::schema_facts::SchemaFacts;
use super::types::ColumnType;
use super::walk::{self, Visitor};
use super::weights::{Weigher, weight_of};
use crate::error::Result;
use GateWorkaround::*;
use parsed::{expr_of, select_of};
use read_twice::Reader;
use scope::{InScope, Scope};

pub use list::GateWorkaround;
pub(super) use suspects::{Suspects, minds_indexes, of_select};

/// Rewrites nest a statement's SELECTs a few times as deep. Beyond this depth one of them is repeating itself.
const REWRITTEN_DEPTH_MAX: usize = 500;

/// Refuses a RETURNING clause that would be answered wrongly.
pub(super) fn check_returning(statement: &Stmt) -> Result<()> {
    match ReturnedSubqueries.is_on() {
        true => returned_subqueries::check_returning(statement),
        false => Ok(()),
    }
}

/// Comes before all other rewrites, which know only the usual spellings. Says whether it changed anything.
pub(super) fn fix_spellings(statement: &mut Stmt) -> Result<bool> {
    Spellings.apply(|| spellings::fix(statement))
}

/// Names the columns of subqueries and WITH tables. Says whether it changed anything.
pub(super) fn fix_inner_names(statement: &mut Stmt) -> Result<bool> {
    let changed = ColumnNames.apply(|| column_names::fix_all(Reader::Change(statement)))?;
    Ok(changed | ColumnNames.apply(|| column_names::fix_named_by_text(statement))?)
}

/// Comes before the rewrites that keep the names that they find. Says whether it changed anything.
pub(super) fn fix_result_names(statement: &mut Stmt) -> bool {
    ColumnNames.is_on() && column_names::fix_result(statement)
}

/// The workarounds that every statement passes, with or without [`Suspects`]. Says whether they changed anything.
pub(super) fn fix_always(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let mut changed = fix_inner_names(statement)?;
    changed |= KeyOrder.apply(|| key_order::fix(statement, facts))?;
    changed |= OwnWrites.apply(|| own_writes::fix(statement, facts))?;
    changed |= ExcludedTypes.apply(|| excluded_types::fix(statement, facts))?;
    changed |= UpsertSubqueries.apply(|| upsert_subqueries::fix(statement, facts))?;
    Ok(changed)
}

/// The same for a SELECT that runs now as part of something else.
pub(super) fn fix_select_always(select: &mut Select, facts: &SchemaFacts) -> Result<()> {
    ColumnNames
        .apply(|| Ok(column_names::fix(select) | column_names::fix_all(Reader::Select(select))?))?;
    KeyOrder.apply(|| key_order::fix_select(select, facts))?;
    Ok(())
}

/// Rewrites what would be answered wrongly, or refuses it. Says whether it changed anything.
pub(super) fn fix(statement: &mut Stmt, facts: &SchemaFacts, place: Place) -> Result<bool> {
    let mut weigher = Weigher::default();
    walk::statement(statement, &mut weigher)?;
    let mut pass = Pass::new(facts, place);
    pass.has_many_aggregates = many_aggregates::are_too_many(weigher.weight(), facts);
    pass.statement(statement)?;
    Ok(pass.changed)
}

/// The same for a SELECT that runs now as part of something else.
pub(super) fn fix_select(select: &mut Select, facts: &SchemaFacts) -> Result<()> {
    let mut pass = Pass::new(facts, Place::Statement);
    pass.has_many_aggregates = many_aggregates::are_too_many(&weight_of(select), facts);
    pass.query(select)
}

/// The same for what is to be stored in the schema. A view gets only other names, but must be one that
/// can be rewritten when it is read.
pub(super) fn fix_stored(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    KeyOrder.apply(|| key_order::check_stored(statement, facts).map(|()| false))?;
    match statement {
        Stmt::CreateView {
            select, columns, ..
        } => {
            let mut changed = ColumnNames.apply(|| {
                Ok(column_names::fix_all(Reader::Select(select))? | column_names::fix(select))
            })?;
            // The engine plans the stored text to list its columns, and to check an ALTER TABLE.
            changed |= LentTables.apply(|| nested_names::fix(Reader::Select(select)))?;
            fix_select(&mut select.clone(), facts)?;
            Ok(changed
                || ViewColumnNames.is_on()
                    && columns.is_empty()
                    && column_names::are_respelled(select))
        }
        Stmt::CreateTrigger { .. } => {
            // The next rewrite can replace `excluded` by its values.
            let mut changed = ExcludedTypes.apply(|| excluded_types::fix(statement, facts))?;
            if let Stmt::CreateTrigger {
                when_clause,
                commands,
                ..
            } = statement
            {
                changed |= TriggerUpserts.apply(|| trigger_upserts::fix(commands, facts))?;
                changed |=
                    RaisingConditions.apply(|| raising_conditions::fix(when_clause, commands))?;
            }
            trigger_upserts::check_beside(statement, facts)?;
            changed |= fix_always(statement, facts)?;
            changed |= fix(statement, facts, Place::Schema)?;
            // The subqueries that were made need names too, or the trigger would count as outdated.
            Ok(changed | fix_inner_names(statement)?)
        }
        _ => in_tables::check_definition(statement).map(|()| false),
    }
}

/// True when the SELECT of a view cannot stand as it is: a statement that reads the view has to write it
/// out.
pub(super) fn is_fixed(select: &Select, facts: &SchemaFacts) -> bool {
    changes(select, facts, true)
}

/// True when it is rewritten only for rare operands.
pub(super) fn may_stand(select: &Select, facts: &SchemaFacts) -> bool {
    !changes(select, facts, false)
}

fn changes(select: &Select, facts: &SchemaFacts, mends_values: bool) -> bool {
    let mut pass = Pass::new(facts, Place::Statement);
    pass.mends_values = mends_values;
    (pass.mends_documents, pass.mends_times) = (false, false);
    let outcome = pass.query(&mut select.clone());
    outcome.is_err() || pass.changed
}

/// The columns of a view with their types, where they are known.
pub(super) fn columns_of_view(
    view: &str,
    facts: &SchemaFacts,
) -> Option<Vec<(String, ColumnType)>> {
    let source = Scope::new(facts).target(&Name::exact(view.to_owned()), None);
    Some(
        source
            .columns?
            .iter()
            .map(|column| (column.name.clone(), column.kind))
            .collect(),
    )
}

struct Pass<'f> {
    scope: Scope<'f>,
    place: Place,
    changed: bool,
    has_many_aggregates: bool,
    /// Our functions read JSON for arrows and aggregates. No view has to be written out for that alone.
    mends_documents: bool,
    /// Rare operands of `||` and of functions are provided for. No reader of a view is refused for that alone.
    mends_values: bool,
    /// So are computed modifiers and 24:00. No trigger gets the SELECT of a view for that alone.
    mends_times: bool,
    is_in_conflict_target: bool,
    /// Bytes of what rewrites have copied.
    copied: usize,
    pairs: pairs::Pairs,
    equalities: mirrored_equality::Equalities,
}

impl<'f> Pass<'f> {
    fn new(facts: &'f SchemaFacts, place: Place) -> Self {
        Self {
            scope: Scope::new(facts),
            place,
            changed: false,
            has_many_aggregates: false,
            mends_values: true,
            mends_times: true,
            mends_documents: place == Place::Statement,
            is_in_conflict_target: false,
            copied: 0,
            pairs: pairs::Pairs::default(),
            equalities: mirrored_equality::Equalities::default(),
        }
    }

    /// Whether a view that could stand is written out. A trigger would keep the SELECT of one that is replaced.
    fn wants_view(&self, view: &str) -> bool {
        let facts = self.scope.facts;
        self.place == Place::Statement
            && (self.has_many_aggregates && facts.has_aggregates(view)
                || self.mends_times && facts.signs_of_view(view).is_some_and(|it| it.has_rare_form))
    }

    /// Runs before the rewrites that find the readers of a WITH table by its name, and after those that add tables.
    fn separate_names(&mut self, reader: Reader<'_>) -> Result<()> {
        self.changed |= LentTables.apply(|| nested_names::fix(reader))?;
        Ok(())
    }

    fn query(&mut self, select: &mut Select) -> Result<()> {
        self.changed |=
            JsonValues.apply(|| json_values::fix(Reader::Select(select), self.scope.facts))?;
        self.separate_names(Reader::Select(select))?;
        walk::select(select, self)?;
        self.separate_names(Reader::Select(select))
    }

    fn statement(&mut self, statement: &mut Stmt) -> Result<()> {
        self.changed |=
            JsonValues.apply(|| json_values::fix(Reader::Change(statement), self.scope.facts))?;
        self.separate_names(Reader::Change(statement))?;
        self.changed |= VolatileTables
            .apply(|| volatile_tables::fix(Reader::Change(statement), &mut self.scope))?;
        self.changed |=
            ReadTwice.apply(|| Ok(read_twice::materialize(Reader::Change(statement))))?;
        self.parts_of(statement)?;
        self.changed |=
            IndexedExpressions.apply(|| indexed_expressions::fix_write(statement, &self.scope))?;
        self.changed |= LentToLimits
            .apply(|| lent_tables::fix_limits(Reader::Change(statement), &mut self.copied))?;
        self.changed |= ReadTwiceCorrelated.apply(|| {
            read_twice::separate_joins(Reader::Change(statement), &mut self.scope, &mut self.copied)
        })?;
        self.separate_names(Reader::Change(statement))
    }

    fn parts_of(&mut self, statement: &mut Stmt) -> Result<()> {
        match statement {
            Stmt::Update(update) => {
                walk::with(&mut update.with, self)?;
                let target = &update.tbl_name;
                let mut sources = vec![self.scope.target(&target.name, target.alias.as_ref())];
                if let Some(from) = &update.from {
                    sources.extend(self.scope.sources_of(from));
                }
                self.scope.push(sources);
                self.pairs.note_condition(update.where_clause.as_deref());
                walk::sets(&mut update.sets, self)?;
                if let Some(from) = &mut update.from {
                    walk::from(from, None, self)?;
                    self.changed |= LeftJoins.apply(|| Ok(left_joins::fix(from, &self.scope)))?;
                }
                walk::optional(&mut update.where_clause, self)?;
                walk::columns(&mut update.returning, self)
            }
            Stmt::Delete {
                with,
                tbl_name,
                where_clause,
                returning,
                ..
            } => {
                walk::with(with, self)?;
                let target = self.scope.target(&tbl_name.name, tbl_name.alias.as_ref());
                self.scope.push(vec![target]);
                self.pairs.note_condition(where_clause.as_deref());
                walk::optional(where_clause, self)?;
                walk::columns(returning, self)
            }
            Stmt::CreateTrigger {
                tbl_name,
                when_clause,
                commands,
                ..
            } => self.trigger(&tbl_name.name, when_clause, commands),
            Stmt::Insert { tbl_name, .. } => {
                self.scope.inserted = Some(tbl_name.name.clone());
                walk::statement(statement, self)
            }
            other => walk::statement(other, self),
        }
    }

    fn trigger(
        &mut self,
        table: &Name,
        when: &mut Option<Box<Expr>>,
        commands: &mut [TriggerCmd],
    ) -> Result<()> {
        self.scope.push_trigger_rows(table);
        walk::optional(when, self)?;
        for command in commands {
            self.scope.push_command(command);
            walk::command(command, self)?;
            if let TriggerCmd::Update {
                from: Some(from), ..
            } = command
            {
                self.changed |= LeftJoins.apply(|| Ok(left_joins::fix(from, &self.scope)))?;
            }
            self.scope.pop();
        }
        Ok(())
    }
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if self.place == Place::Statement {
            views::drop_schema(expr, &self.scope);
        }
        self.changed |= in_tables::fix(expr)?;
        // A view or trigger of an earlier release may have been stored in this spelling.
        if let Expr::InSelect { lhs, .. } = expr {
            self.changed |= Spellings.apply(|| Ok(spellings::fix_row(lhs)))?;
        }
        self.changed |=
            RowValues.apply(|| row_values::fix(expr, &mut self.scope, &mut self.copied))?;
        self.changed |=
            RowSubqueries.apply(|| row_subqueries::fix(expr, &mut self.scope, &mut self.copied))?;
        self.changed |= CompoundValues.apply(|| compound_values::fix(expr, &mut self.scope))?;
        self.changed |= CompoundLimits.apply(|| compound_limits::fix_in(expr, &mut self.copied))?;
        self.changed |= LimitsBehindIn.apply(|| ignored_limits::fix_in(expr))?;
        self.changed |= RepeatedAggregates.apply(|| repeated_aggregates::fix(expr))?;
        if self.place == Place::Statement && self.mends_values {
            self.changed |= JoinedBlobs.apply(|| Ok(blobs::fix_join(expr, &self.scope)))?;
        }
        self.pairs.note_done(expr);
        Ok(())
    }

    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        let (scope, place) = (&mut self.scope, self.place);
        self.changed |= TriggerRows.apply(|| Ok(trigger_rows::fix(expr, scope)))?;
        self.changed |= Comparisons.apply(|| comparisons::fix(expr, scope, place))?;
        self.changed |=
            SubqueriesBesideIn.apply(|| subqueries_beside_in::fix(expr, scope, place))?;
        self.changed |=
            ExceptBesideIn.apply(|| except_beside_in::fix(expr, scope, &mut self.copied))?;
        self.changed |= Pairs.apply(|| self.pairs.fix(expr, scope))?;
        if !self.is_in_conflict_target {
            self.changed |= MirroredEquality.apply(|| Ok(self.equalities.fix(expr, scope)))?;
        }
        self.changed |= LikeEscapes.apply(|| Ok(like_escapes::fix(expr)))?;
        self.changed |= Percentiles.apply(|| Ok(percentiles::fix(expr, place)))?;
        self.changed |= ArrowOperands.apply(|| {
            match self.is_in_conflict_target && place == Place::Statement {
                true => arrow_operands::fix_target(expr, scope),
                false => arrow_operands::fix(expr, place),
            }
        })?;
        // Before indexes are looked for, which have this spelling.
        self.changed |= self.mends_values && Arguments.apply(|| Ok(arguments::fix_format(expr)))?;
        // A trigger must compile as it is stored, also if such an index is the target of its upsert.
        self.changed |= (self.mends_documents || place == Place::Schema)
            && indexed_forms::follow_exact(expr, scope);
        if self.mends_documents {
            self.changed |= IndexedJson.apply(|| Ok(indexed_json::fix(expr, scope)))?;
            self.changed |=
                ArrowDocuments.apply(|| Ok(arrow_operands::fix_document(expr, scope)))?;
            self.changed |= AggregatedBlobs.apply(|| Ok(blobs::fix_aggregate(expr)))?;
            self.changed |= BareTimes.apply(|| Ok(bare_times::fix(expr, scope)))?;
            self.changed |= Arguments.apply(|| Ok(local_times::fix_hard(expr, scope)))?;
            self.changed |= HugeIntegers.apply(|| Ok(rare_values::fix_cast(expr, scope)))?;
        }
        if self.mends_times {
            self.changed |=
                Arguments.apply(|| Ok(rare_values::fix_time_difference(expr, scope)))?;
            self.changed |= Arguments.apply(|| local_times::fix_computed(expr, scope))?;
        }
        self.changed |= self.mends_values && Arguments.apply(|| local_times::fix(expr))?;
        self.changed |=
            TableFunctionColumns.apply(|| Ok(table_functions::fix_compared(expr, scope)))?;
        if self.has_many_aggregates {
            self.changed |= ManyAggregates.apply(|| many_aggregates::fix(expr, scope))?;
        }
        Ok(())
    }

    fn conflict_target(&mut self, target: &mut UpsertIndex) -> Result<()> {
        self.is_in_conflict_target = true;
        let walked = walk::parts_of_target(target, self);
        self.is_in_conflict_target = false;
        walked
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        self.changed |=
            Views.apply(|| views::write_out(clause, &self.scope, |view| self.wants_view(view)))?;
        self.changed |= self.mends_values && Arguments.apply(|| arguments::fix_series(clause))?;
        self.changed |= TableFunctions.apply(|| table_functions::fix(clause))?;
        self.changed |= TriggerRows.apply(|| Ok(trigger_rows::fix_sources(clause, &self.scope)))?;
        if self.place == Place::Statement {
            self.changed |= ConstantRanges.apply(|| constant_ranges::fix(clause))?;
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        if self.scope.depth() > REWRITTEN_DEPTH_MAX {
            return Err(crate::refusals::NESTING.refuse(""));
        }
        self.changed |=
            TriggerRows.apply(|| Ok(trigger_rows::fix_with(&mut select.with, &self.scope)))?;
        self.changed |= LentTables.apply(|| lent_tables::fix(select, &mut self.copied))?;
        self.changed |= VolatileTables
            .apply(|| volatile_tables::fix(Reader::Select(select), &mut self.scope))?;
        self.changed |= EnclosedTerms.apply(|| Ok(enclosed_terms::fix(select)))?;
        self.changed |= CompoundLimits.apply(|| compound_limits::fix(select, &mut self.scope))?;
        self.changed |=
            UncountedArms.apply(|| ignored_limits::fix_arms(select, &mut self.scope))?;
        self.changed |=
            CompoundCollations.apply(|| Ok(compound_collations::fix(select, &mut self.scope)))?;
        self.changed |= TableFunctionRowIds.apply(|| table_functions::fix_hidden(select))?;
        self.changed |= ReadTwice.apply(|| Ok(read_twice::materialize(Reader::Select(select))))?;
        scope::select(select, self)?;
        if select.with.is_some() {
            self.separate_names(Reader::Select(select))?;
        }
        self.changed |= LentToLimits
            .apply(|| lent_tables::fix_limits(Reader::Select(select), &mut self.copied))?;
        self.changed |= ReadTwiceCorrelated.apply(|| {
            read_twice::separate_joins(Reader::Select(select), &mut self.scope, &mut self.copied)
        })?;
        Ok(())
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Pass<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }

    fn begin(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        aliases::name_sources(core, self.scope.depth());
        self.changed |= JsonSubqueries.apply(|| json_subqueries::fix(core))?;
        self.changed |=
            GroupedSubqueries.apply(|| grouped_subqueries::fix(core, order_by, &mut self.scope))?;
        self.changed |= RightJoins.apply(|| right_joins::fix(core, &mut self.scope))?;
        self.pairs.note_core(core);
        Ok(())
    }

    fn finish(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        let (scope, place) = (&mut self.scope, self.place);
        self.changed |= HiddenAliases.apply(|| Ok(hidden_aliases::fix(core, scope)))?;
        // The expression that has taken the place of an alias may name a column that another alias hides.
        self.changed |= Aliases.apply(|| aliases::fix(core, order_by, scope))?;
        self.changed |= UncountedColumns.apply(|| uncounted_columns::fix(core, order_by, scope))?;
        self.changed |=
            IndexedExpressions.apply(|| indexed_expressions::fix(core, order_by, scope))?;
        self.changed |= NoHashJoin.apply(|| no_hash_join::fix(core, scope))?;
        self.changed |= StaleRowIds.apply(|| stale_row_ids::fix(core, order_by, scope))?;
        if let OneSelect::Select {
            from: Some(from), ..
        } = core
        {
            self.changed |= LeftJoins.apply(|| Ok(left_joins::fix(from, scope)))?;
        }
        if Comparisons.is_on() {
            comparisons::check_merged(scope)?;
        }
        self.changed |= WindowNames.apply(|| Ok(window_names::fix(core, scope)))?;
        self.changed |= Latest.apply(|| latest::fix(core, order_by, scope, place))?;
        // A trigger is mended when it is compiled, for the indexes that exist then.
        if place == Place::Statement {
            self.changed |= NestedTerms.apply(|| nested_terms::fix(core, order_by, scope))?;
            self.changed |= MovedIndexes.apply(|| moved_indexes::fix(core, order_by, scope))?;
        }
        self.changed |= GroupedOrder.apply(|| grouped_order::fix(core, order_by, scope))?;
        Ok(())
    }
}
