//! `pragma_table_info` and its kin in a view or a trigger.
//!
//! The engine's functions show the schema as it is stored: types without their sizes, other defaults, and Tidegate's own
//! objects. A statement reads our listings instead. No stored text may name those, so they take the functions' places
//! where a view is written out, and while a write is [mended](crate::mending).

use turso_parser::ast::*;

use super::list::GateWorkaround;
use crate::builtins;
use crate::error::Result;
use crate::schema_facts::key;
use crate::walk::{self, Node, Reach, Tree, Visitor};

/// Returns true if a view or a trigger calls such a function.
pub(crate) fn are_read(tree: &impl Tree) -> bool {
    walk::any_node(
        tree,
        Reach::Subqueries,
        |node| matches!(node, Node::Source(source) if listing(source).is_some()),
    )
}

/// Rewrites a FROM clause.
pub(super) fn fix(clause: &mut FromClause) {
    for source in walk::sources(clause) {
        if let Some(listing) = listing(source)
            && let SelectTable::Table(name, alias, _) | SelectTable::TableCall(name, _, alias) =
                source
        {
            alias.get_or_insert_with(|| As::As(name.name.clone()));
            *name = QualifiedName::single(Name::exact(listing.to_owned()));
        }
    }
}

/// Rewrites the SELECT of a view.
pub(super) fn fix_select(select: &mut Select) -> Result<()> {
    struct Clauses;
    impl Visitor for Clauses {
        fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
            fix(clause);
            Ok(())
        }
    }
    walk::select(select, &mut Clauses)
}

fn listing(source: &SelectTable) -> Option<&'static str> {
    let (SelectTable::Table(name, ..) | SelectTable::TableCall(name, ..)) = source else {
        return None;
    };
    let name = name.name.as_str();
    let is_on = GateWorkaround::StoredListings.is_on();
    builtins::listing(name).filter(|_| is_on && key(name).starts_with("pragma_"))
}
