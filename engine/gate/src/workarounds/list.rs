//! The list of the workarounds, and a switch with which tests turn one off.
//!
//! To add one, give it a line here, call it through [`GateWorkaround::apply`] in `mod.rs`, and give it a case in
//! `engine/tests/sql/workarounds.sql`. If only the walk of `mod.rs` calls it, `suspects.rs` needs a sign for it.

use std::cell::Cell;

use crate::error::Result;

macro_rules! workarounds {
    ($($(#[$doc:meta])+ $name:ident,)+) => {
        /// A rewrite or refusal of statements that the engine gets wrong.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum GateWorkaround {
            $($(#[$doc])+ $name,)+
        }

        impl GateWorkaround {
            /// All of them, in the order in which they first apply to a part of a statement.
            pub const ALL: &[Self] = &[$(Self::$name),+];
        }
    };
}

workarounds! {
    // The whole statement.
    /// `FROM (t)`, `main.t.a` and `((a, b))` are not recognized everywhere. They get the usual spelling.
    Spellings,
    /// An upsert skips the subqueries of RETURNING for a row that it updates. It is refused.
    ReturnedSubqueries,
    /// The columns of `excluded` have no affinity or collation. Their comparisons convert and collate explicitly.
    ExcludedTypes,
    /// A subquery in DO UPDATE is rejected. In a trigger, an UPDATE before the INSERT does its work.
    TriggerUpserts,
    /// RAISE in the WHEN clause of a trigger is rejected. It moves into the body.
    RaisingConditions,
    /// A trigger updates a WITHOUT ROWID table in the order of insertion. It fails where that decides a conflict.
    TriggerKeyOrder,
    /// `(a)` and `a COLLATE x` in a subquery are not named `a`. They get an alias. In a result, `(a)` loses its parentheses.
    ColumnNames,
    /// A view's `count(*)` is named `count (*)`. It is stored with an alias.
    ViewColumnNames,
    /// A WITHOUT ROWID table is read in the order of insertion. It gets INDEXED BY its key.
    KeyOrder,
    /// An UPDATE reads a summary of its table after it has changed rows. It gets a FROM clause, and reads first.
    OwnWrites,
    /// A subquery in DO UPDATE is rejected. A function runs it.
    UpsertSubqueries,
    /// The `value` of `json_each` is no JSON behind a subquery in FROM. The subquery also selects it quoted.
    JsonValues,

    // A SELECT, before its parts.
    /// Each reader of a WITH table calls its `random()` anew. The calls get a table that is computed once.
    VolatileTables,
    /// A WITH table is not found in a subquery of ON, which gets the WITH clause. An inner one whose name is taken gets another.
    LentTables,
    /// A term in parentheses in the ORDER BY of a compound is rejected. It loses them.
    EnclosedTerms,
    /// A computed LIMIT of a compound is rejected, or holds for one run only. The compound moves into a FROM clause.
    CompoundLimits,
    /// The LIMIT of a UNION ALL does not count VALUES or an aggregate without GROUP BY. They become subqueries.
    UncountedArms,
    /// A row id beside a window function makes a compound compare as BINARY. It gets the collation of a later SELECT.
    CompoundCollations,
    /// The row id of a table function is not found once the function is in a subquery. The subquery selects it.
    TableFunctionRowIds,
    /// Two readers of a WITH table take each other's rows. It becomes MATERIALIZED.
    ReadTwice,
    /// JSON from a subquery becomes a string beside GROUP BY or a window function. It passes through `json()`.
    JsonSubqueries,
    /// A subquery in HAVING reads the columns of another row. Groups are made, then filtered.
    GroupedSubqueries,
    /// A subquery in ON reads the missing row of a RIGHT JOIN. The join is turned round.
    RightJoins,

    // A FROM clause.
    /// The engine reads a view as it is stored. A SELECT that needs a workaround takes the place of the view's name.
    Views,
    /// `pragma_table_info` in a view or a trigger shows the stored schema. Our listing takes its place when it is read.
    StoredListings,
    /// `generate_series` and `strftime` misread some types, and `'utc'` and `timediff` some hours. The arguments make up for that.
    Arguments,
    /// A table function joined with several tables can give no rows. It moves into a subquery.
    TableFunctions,

    // An expression, before its parts.
    /// `x IN table` is rejected. It gets a SELECT.
    InTables,
    /// A row value behind CASE or before BETWEEN is rejected. It is compared with each of the others.
    RowValues,
    /// A subquery that is compared with a row value loses its types. Its row is read in a FROM clause.
    RowSubqueries,
    /// A compound as a value or behind EXISTS is rejected. It moves into a FROM clause.
    CompoundValues,
    /// The LIMIT of a UNION or EXCEPT behind IN is ignored. The compound gets an ORDER BY, or its start becomes a subquery.
    LimitsBehindIn,
    /// A subquery with one aggregate in two spellings is never run. It moves into a FROM clause.
    RepeatedAggregates,
    /// `||` of a text and a blob loses bytes. In `hex()` or a CAST to BLOB, it becomes a call of our function.
    JoinedBlobs,

    // An expression, after its parts.
    /// The row id of NEW and OLD has no type. It gets a CAST.
    TriggerRows,
    /// Types of recursive tables and of subqueries are forgotten. The side that SQLite converts is converted.
    Comparisons,
    /// `(SELECT a) IN (SELECT b)` forgets the type of `a`. Both sides are converted.
    SubqueriesBesideIn,
    /// `x IN (a EXCEPT b)` does not convert the rows. They pass through a UNION ALL.
    ExceptBesideIn,
    /// `(a, b) NOT IN (…)` is wrong with NULL in `a`. That case is tested separately.
    Pairs,
    /// `a = b` is taken for `b = a`, although the columns have different collations. It becomes a BETWEEN.
    MirroredEquality,
    /// A column as the ESCAPE of a literal pattern panics. The pattern gets parentheses.
    LikeEscapes,
    /// The fraction of a percentile is read from the wrong place. Both arguments are packed into one.
    Percentiles,
    /// `a ->> '[1]'` looks for a label. It becomes a call of our function.
    ArrowOperands,
    /// A value from an index no longer counts as JSON. Where that matters, its operand gets a `+`.
    IndexedJson,
    /// An arrow misreads rare strings and numbers. Where no index has it, it becomes a call of our function.
    ArrowDocuments,
    /// A JSON aggregate misprints rare strings of JSONB. Our `json()` prints its result.
    AggregatedBlobs,
    /// Months are added to a time without a date before its zone is applied. The time gets its date.
    BareTimes,
    /// An integer of more than 308 digits is NULL as NUMERIC. It is then cast to REAL.
    HugeIntegers,
    /// A table function's column beside a correlated aggregate keeps every row. The column gets parentheses.
    TableFunctionColumns,
    /// More than three correlated aggregates can fail. An OFFSET keeps them subqueries.
    ManyAggregates,

    // A SELECT, after its parts.
    /// An alias outside the results means a column of an outer query. Its expression takes its place.
    HiddenAliases,
    /// A name that is a column and an alias means the alias. The column gets its table's name.
    Aliases,
    /// A column named through the select list panics beside an index on an expression. A true condition names it.
    UncountedColumns,
    /// A join by an expression that has an index finds nothing. A true subquery prevents the hash join.
    IndexedExpressions,
    /// Tables joined by hash beside subqueries lose rows. A true subquery prevents the hash join.
    NoHashJoin,
    /// Beside a hash join, a row of NULLs has the row id of an earlier match. A true subquery prevents the hash join.
    StaleRowIds,
    /// The ON of a LEFT JOIN takes rows away from the tables before it. The condition gets `IS TRUE`.
    LeftJoins,
    /// A column beside a window function loses its name. It gets an alias.
    WindowNames,
    /// Columns beside `max()` come from any row. The row is found first, then read.
    Latest,
    /// An indexed expression is read from a later row after grouping. It gets a form that no index has.
    MovedIndexes,
    /// An index with one expression inside another is taken to cover a query. The query reads the columns again.
    NestedTerms,
    /// A BETWEEN of constants in ON makes the engine panic. It becomes the argument of a function.
    ConstantRanges,
    /// Groups are sorted by a subquery of another row. Groups are made, then sorted.
    GroupedOrder,
    /// A WITH table is not found in LIMIT, before IN, or in an argument of a table function. The subquery gets the clause.
    LentToLimits,
    /// MATERIALIZED is ignored for a WITH table with a correlated subquery. Each reader gets a table of its own.
    ReadTwiceCorrelated,

    // When the statement runs.
    /// A WITHOUT ROWID table is changed in the order of insertion. One statement runs for each key.
    RowByRow,
}

thread_local! {
    static OFF: Cell<Option<GateWorkaround>> = const { Cell::new(None) };
}

impl GateWorkaround {
    /// For tests: calls `run` with this workaround turned off on the calling thread.
    pub fn without<T>(self, run: impl FnOnce() -> T) -> T {
        struct Restore(Option<GateWorkaround>);
        impl Drop for Restore {
            fn drop(&mut self) {
                OFF.set(self.0);
            }
        }
        let _restore = Restore(OFF.replace(Some(self)));
        run()
    }

    pub(crate) fn is_on(self) -> bool {
        OFF.get() != Some(self)
    }

    /// Calls `fix`, which says whether it changed anything, unless the workaround is turned off.
    pub(crate) fn apply(self, fix: impl FnOnce() -> Result<bool>) -> Result<bool> {
        if self.is_on() { fix() } else { Ok(false) }
    }
}
