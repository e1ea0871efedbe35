//! Runs the cascade of a DELETE table by table, so that each table is compiled once (ADR 478).
//!
//! While the statement is compiled, the keys with ON DELETE CASCADE are replaced by triggers. One kind notes the children
//! of each deleted row as **doomed**. The other follows each row of the statement's own table, and deletes the doomed
//! rows, parents before children. Keys within a cycle remain the engine's.
//!
//! SQLite goes depth first. The steps are used only where that order cannot show.

use std::sync::Arc;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;
use rustc_hash::FxHashMap;
use tc::schema::{BTreeTable, ForeignKey, ResolvedFkRef, Schema};
use turso_core as tc;
use turso_parser::ast::{RefAct, Stmt, TriggerEvent};

use super::doomed_rows::{DOOM, DOOMED};
use super::edited_schema::Edit;
use super::watch::{parse_trigger, rowid_name};
use crate::ddl::fold;
use crate::error::Result;
use crate::names::{self, quote};
use crate::stored_text::{unquoted, words};

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// The tables that lose rows, and the keys by which they do. The statement's own table is the first.
type Cascade = DiGraph<Arc<BTreeTable>, ResolvedFkRef>;

/// Returns the edits under which a statement runs in steps, or none if it cannot.
pub(super) fn edits(schema: &Schema, statement: &Stmt) -> Result<Vec<Edit>> {
    let cascade = match statement {
        // A subquery of RETURNING would see the rows in between.
        Stmt::Delete {
            tbl_name,
            returning,
            ..
        } if !returning
            .iter()
            .any(|it| has_word(&it.to_string(), "SELECT")) =>
        {
            cascade_of(schema, tbl_name.name.as_str())
        }
        _ => None,
    };
    let Some((cascade, ids)) = cascade else {
        return Ok(Vec::new());
    };
    // The groups are cycles and single tables, with children before their parents.
    let groups = kosaraju_scc(&cascade);
    let mut group_of = vec![0; cascade.node_count()];
    for (at, group) in groups.iter().enumerate() {
        group.iter().for_each(|it| group_of[it.index()] = at);
    }
    let root = quote(&cascade[NodeIndex::new(0)].name);
    let (mut notes, mut steps, mut edits) = (Vec::new(), Vec::new(), Vec::new());
    let is_cut = |from: NodeIndex, to: NodeIndex| group_of[from.index()] != group_of[to.index()];
    for &node in groups.iter().flatten() {
        let (table, number) = (&cascade[node], node.index());
        let to_children = cascade.edges(node).filter(|it| is_cut(node, it.target()));
        let selects =
            to_children.map(|it| note(it.weight(), it.target().index(), &ids[it.target().index()]));
        let selects = String::from_iter(selects);
        if !selects.is_empty() {
            notes.push(format!("{} BEGIN {selects} END", quote(&table.name)));
        }
        let to_parents = cascade.edges_directed(node, petgraph::Incoming);
        let cut = Vec::from_iter(
            to_parents
                .filter(|it| is_cut(it.source(), node))
                .map(|it| &it.weight().fk),
        );
        if !cut.is_empty() {
            steps.push(format!(
                "{root} {}",
                step(&table.name, number, &ids[number])
            ));
            let stays = |key: &&Arc<ForeignKey>| !cut.iter().any(|it| Arc::ptr_eq(it, key));
            edits.push(Edit::Keys {
                table: table.name.clone(),
                old: table.foreign_keys.clone(),
                new: table.foreign_keys.iter().filter(stays).cloned().collect(),
            });
        }
    }
    // The trigger that is added last fires first.
    for (n, text) in steps.iter().chain(&notes).enumerate() {
        let sql = format!("CREATE TRIGGER _tidegate_step_{n} AFTER DELETE ON {text}");
        edits.push(Edit::add_trigger(parse_trigger(&sql)?));
    }
    Ok(edits)
}

/// Returns the command that notes the children of a deleted row. It compares as the engine's action does.
fn note(key: &ResolvedFkRef, number: usize, id: &str) -> String {
    let pairs =
        (key.parent_cols.iter().zip(&key.fk.child_columns)).zip(key.parent_collations.iter());
    let equal = pairs.map(|((parent, child), collation)| {
        let [parent, child, collation] =
            [parent, child, &collation.to_string()].map(|it| quote(it));
        format!("OLD.{parent} COLLATE {collation} = child.{child}")
    });
    let (table, equal) = (
        quote(&key.child_table.name),
        Vec::from_iter(equal).join(" AND "),
    );
    format!("SELECT {DOOM}({number}, child.{id}) FROM {table} AS child WHERE {equal};")
}

/// Returns the condition and the body of the trigger that deletes the doomed rows of a table.
fn step(table: &str, number: usize, id: &str) -> String {
    format!(
        "WHEN {DOOMED}({number}, 0) NOTNULL BEGIN DELETE FROM {} WHERE {id} IN (WITH RECURSIVE _tidegate_places(n) AS \
         (SELECT 0 UNION ALL SELECT n + 1 FROM _tidegate_places WHERE {DOOMED}({number}, n + 1) NOTNULL) \
         SELECT {DOOMED}({number}, n) FROM _tidegate_places); SELECT {DOOM}({number}, NULL); END",
        quote(table)
    )
}

/// Returns the cascade of a table and the name of each table's row id, unless the order of the deletions can show.
fn cascade_of(schema: &Schema, name: &str) -> Option<(Cascade, Vec<String>)> {
    let mut cascade = Cascade::new();
    let root = cascade.add_node(schema.get_btree_table(ROOT, name)?);
    let mut nodes = FxHashMap::from_iter([(fold(name), root)]);
    let (mut ids, mut others) = (Vec::new(), Vec::new());
    while let Some(table) = cascade.node_weight(NodeIndex::new(ids.len())).cloned() {
        let node = NodeIndex::new(ids.len());
        ids.push(quote(&rowid_name(schema, &table.name)?));
        if (schema.get_triggers_for_table(ROOT, &table.name))
            .any(|it| it.event == TriggerEvent::Delete)
        {
            return None;
        }
        for key in schema.resolved_fks_referencing(ROOT, &table.name).ok()? {
            if key.fk.on_delete != RefAct::Cascade {
                others.push(key);
                continue;
            }
            let child = nodes.entry(fold(&key.child_table.name));
            let child = *child.or_insert_with(|| cascade.add_node(key.child_table.clone()));
            cascade.add_edge(node, child, key);
        }
    }
    let loses_rows = |key: &ResolvedFkRef| nodes.contains_key(&fold(&key.child_table.name));
    let is_orderless = |key: &ResolvedFkRef| match key.fk.on_delete {
        RefAct::NoAction => true,
        RefAct::Restrict => !loses_rows(key),
        RefAct::SetNull => {
            sets_nothing_off(schema, key) && !(loses_rows(key) && may_refuse_null(schema, key))
        }
        RefAct::SetDefault | RefAct::Cascade => false,
    };
    others.iter().all(is_orderless).then_some((cascade, ids))
}

/// Returns true if no trigger and no other key notices that the columns of this key become NULL.
fn sets_nothing_off(schema: &Schema, key: &ResolvedFkRef) -> bool {
    let child = &key.child_table;
    let is_set = |column: &String| {
        key.fk
            .child_columns
            .iter()
            .any(|it| names::same(it, column))
    };
    let mut beside = child
        .foreign_keys
        .iter()
        .filter(|it| !Arc::ptr_eq(it, &key.fk));
    let mut triggers = schema.get_triggers_for_table(ROOT, &child.name);
    !child.has_virtual_columns
        && !beside.any(|it| it.child_columns.iter().any(is_set))
        && triggers.all(|it| matches!(it.event, TriggerEvent::Insert | TriggerEvent::Delete))
        && (schema.resolved_fks_referencing(ROOT, &child.name))
            .is_ok_and(|keys| !keys.iter().any(|it| it.parent_cols.iter().any(is_set)))
}

/// Returns true if a constraint may refuse NULL in the columns of this key, unless their row is deleted first.
fn may_refuse_null(schema: &Schema, key: &ResolvedFkRef) -> bool {
    let child = &key.child_table;
    let indexes = schema.get_indices(ROOT, &child.name);
    let of_indexes = indexes.filter(|it| it.unique).flat_map(|index| {
        let keys = index.columns.iter().filter_map(|it| it.expr.as_deref());
        keys.chain(index.where_clause.as_deref())
    });
    let checks = child.check_constraints.iter().map(|it| &it.expr);
    let texts = Vec::from_iter(checks.chain(of_indexes).map(ToString::to_string));
    key.fk.child_columns.iter().any(|name| {
        (child.get_column(name)).is_none_or(|(_, it)| it.notnull() || it.primary_key())
            || texts.iter().any(|it| has_word(it, name))
    })
}

fn has_word(text: &str, word: &str) -> bool {
    words(text).any(|(_, place)| names::same(&unquoted(&text[place]), word))
}
