//! What the program of a statement can reach, with the programs of its triggers and of the actions of foreign keys.

use std::collections::HashMap;
use std::fmt::{Debug, Write};

use tidegate_sql::volatility::Volatility;
use turso_core as tc;

use super::Connection;
use super::instructions::{FirstWord, each_word, has_instruction};
use super::translate::contain;
use crate::error::Result;
use crate::names;
use crate::statement_gate::inner_queries;

/// Tables and indexes are given by their root pages.
#[derive(Debug, Default)]
pub(crate) struct Program {
    pub(crate) read: Vec<i64>,
    pub(crate) written: Vec<i64>,
    /// Tables for which the statement itself can choose row ids.
    pub(crate) own_ids: Vec<i64>,
    /// Tables for which its triggers can.
    pub(crate) trigger_ids: Vec<i64>,
    /// It makes one value of several rows.
    pub(crate) aggregates: bool,
    pub(crate) opens_virtual_table: bool,
    /// One of its triggers does.
    pub(crate) trigger_opens_virtual_table: bool,
    /// It calls a function whose value cannot be recorded.
    pub(crate) is_volatile: bool,
    /// It can delete from an index.
    pub(crate) deletes_entries: bool,
}

impl Program {
    pub(super) fn of(program: &tc::Program) -> Self {
        let mut scan = Scan::default();
        for (instruction, _) in &program.insns {
            scan.instruction(instruction);
        }
        scan.program
    }
}

/// A unique index.
#[derive(Debug, Clone)]
pub(crate) struct UniqueIndex {
    pub(crate) parts: Vec<IndexPart>,
    /// Of a partial one.
    pub(crate) condition: Option<String>,
}

/// A column or an expression of an index.
#[derive(Debug, Clone)]
pub(crate) struct IndexPart {
    pub(crate) sql: String,
    pub(crate) collation: &'static str,
}

impl Connection {
    /// Runs a query and counts the instructions that it took: its cost, whatever else the machine is doing.
    pub fn instructions_of(&mut self, sql: &str) -> Result<u64> {
        let so_far = |connection: &Self| connection.inner.metrics.read().aggregate.insn_executed;
        let before = so_far(self);
        self.query_all(sql, &[])?;
        Ok(so_far(self) - before)
    }

    /// Prepares a statement anew, keeps it, and tells what it can reach.
    pub(crate) fn program_of(&mut self, sql: &str) -> Result<Program> {
        // One that was kept may be of an earlier schema.
        drop(self.cache.take(sql));
        let statement = self.take_statement(sql)?;
        let program = contain(|| Ok(Program::of(statement.get_program())));
        self.cache.put(sql, statement);
        let mut program = program?;
        for query in inner_queries(sql) {
            let inner = self.program_of(&query)?;
            program.read.extend(inner.read);
            program.aggregates |= inner.aggregates;
            program.opens_virtual_table |= inner.opens_virtual_table;
            program.is_volatile |= inner.is_volatile;
        }
        Ok(program)
    }

    /// True when a statement empties whole trees, and writes nothing else. Prepares and keeps it.
    pub(crate) fn only_clears_trees(&mut self, sql: &str) -> Result<bool> {
        let statement = self.take_statement(sql)?;
        let has = |names| has_instruction(statement.get_program(), names);
        let only_clears = has(&["ClearBtree"][..]) && !has(&["OpenWrite", "Program"]);
        self.cache.put(sql, statement);
        Ok(only_clears)
    }

    /// The unique indexes of a table.
    pub(crate) fn unique_indexes(&self, table: &str) -> Vec<UniqueIndex> {
        let schema = self.inner.current_schema();
        let indexes = schema.get_indices(tc::NamespaceId::ROOT, table);
        let part = |column: &tc::schema::IndexColumn| IndexPart {
            // The name of an expression is its text.
            sql: match column.pos_in_table == tc::schema::EXPR_INDEX_SENTINEL {
                true => column.name.clone(),
                false => names::quote(&column.name),
            },
            collation: match format!("{:?}", column.collation).as_str() {
                "NoCase" => "NOCASE",
                "Rtrim" => "RTRIM",
                _ => "BINARY",
            },
        };
        let unique = indexes.filter(|index| index.unique);
        unique
            .map(|index| UniqueIndex {
                parts: index.columns.iter().map(part).collect(),
                condition: index.where_clause.as_ref().map(ToString::to_string),
            })
            .collect()
    }

    /// Returns the columns of the first unique index that has only NOT NULL ones, and holds all rows.
    pub(crate) fn first_complete_key(&self, table: &str) -> Vec<String> {
        let schema = self.inner.current_schema();
        let Some(declared) = schema.get_btree_table(tc::NamespaceId::ROOT, table) else {
            return Vec::new();
        };
        let is_complete = |index: &&std::sync::Arc<tc::schema::Index>| {
            let mut columns =
                (index.columns.iter()).map(|it| declared.columns().get(it.pos_in_table));
            index.unique
                && index.where_clause.is_none()
                && columns.all(|it| it.is_some_and(|it| it.notnull()))
        };
        let indexes = schema.get_indices(tc::NamespaceId::ROOT, table);
        let first = indexes.filter(is_complete).min_by_key(|it| it.root_page);
        Vec::from_iter(
            first
                .iter()
                .flat_map(|it| &it.columns)
                .map(|it| it.name.clone()),
        )
    }
}

#[derive(Default)]
struct Scan {
    program: Program,
    /// How many programs enclose the instruction.
    depth: usize,
    /// The root page of each cursor that writes, by depth and number.
    cursors: HashMap<(usize, i64), i64>,
    text: String,
}

impl Scan {
    fn instruction(&mut self, instruction: &impl Debug) {
        self.text.clear();
        write!(FirstWord(&mut self.text), "{instruction:?}").ok();
        match self.text.as_str() {
            "AggStep" | "AggFinal" | "Count" => self.program.aggregates = true,
            "IdxDelete" => self.program.deletes_entries = true,
            "VOpen" => self.program.opens_virtual_table = true,
            "OpenRead" | "OpenWrite" | "ClearBtree" | "NewRowid" | "Function" | "Program" => {
                self.depth = 0;
                each_word(instruction, |words| _ = self.words(words));
            }
            _ => {}
        }
    }

    /// A user's text in a trigger may look like an instruction. That can add tables, and never hides one.
    fn words(&mut self, words: &[&str]) -> Option<()> {
        let program = &mut self.program;
        match words {
            ["Program", "param_registers", ..] => self.depth += 1,
            ["ignore_jump_target", ..] => self.depth = self.depth.saturating_sub(1),
            ["OpenRead", "cursor_id", _, "root_page", root, ..] => {
                program.read.push(root.parse().ok()?)
            }
            [
                "OpenWrite",
                "cursor_id",
                cursor,
                "root_page",
                "Literal",
                root,
                ..,
            ] => {
                let root = root.parse().ok()?;
                program.written.push(root);
                self.cursors
                    .insert((self.depth, cursor.parse().ok()?), root);
            }
            ["ClearBtree", "db", _, "root", root, ..] => program.written.push(root.parse().ok()?),
            ["NewRowid", "cursor", cursor, ..] => {
                let root = *self.cursors.get(&(self.depth, cursor.parse().ok()?))?;
                match self.depth {
                    0 => program.own_ids.push(root),
                    _ => program.trigger_ids.push(root),
                }
            }
            ["IdxDelete", ..] => program.deletes_entries = true,
            ["VOpen", "cursor_id", ..] => {
                (
                    program.opens_virtual_table,
                    program.trigger_opens_virtual_table,
                ) = (true, true);
            }
            // In a trigger it counts the rows of the connection, which a replay does not restore.
            ["TotalChanges", ..] => program.is_volatile = true,
            ["External", name, ..] => {
                program.is_volatile |= Volatility::of(name) == Some(Volatility::Unrecorded)
            }
            _ => {}
        }
        Some(())
    }
}
