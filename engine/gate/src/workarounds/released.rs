//! The list of workarounds that release 0.3.0 exports. Programs may match it exhaustively, so it never changes.

use super::list::GateWorkaround;

macro_rules! released {
    ($($name:ident)+) => {
        /// A workaround of release 0.3.0. [`GateWorkaround`] lists all of them.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Workaround {
            $(#[doc = concat!("See [`GateWorkaround::", stringify!($name), "`].")] $name,)+
        }

        impl Workaround {
            /// All workarounds of that release.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// See [`GateWorkaround::without`].
            pub fn without<T>(self, run: impl FnOnce() -> T) -> T {
                match self {
                    $(Self::$name => GateWorkaround::$name,)+
                }
                .without(run)
            }
        }
    };
}

released! {
    ReturnedSubqueries TriggerUpserts TriggerKeyOrder ColumnNames ViewColumnNames KeyOrder OwnWrites
    UpsertSubqueries VolatileTables LentTables CompoundLimits CompoundCollations TableFunctionRowIds ReadTwice
    JsonSubqueries GroupedSubqueries RightJoins Views Arguments TableFunctions InTables RowValues CompoundValues
    JoinedBlobs TriggerRows Comparisons SubqueriesBesideIn ExceptBesideIn Pairs LikeEscapes Percentiles
    ArrowOperands IndexedJson ArrowDocuments AggregatedBlobs BareTimes HugeIntegers TableFunctionColumns
    ManyAggregates Aliases HiddenAliases UncountedColumns IndexedExpressions NoHashJoin LeftJoins WindowNames Latest
    GroupedOrder LentToLimits ReadTwiceCorrelated RowByRow
}
