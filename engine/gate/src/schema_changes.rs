//! How a schema statement changes [`SchemaFacts`].

use std::collections::BTreeSet;
use std::sync::Arc;

use turso_parser::ast::*;

use super::facts_of::{add_column, trigger_facts};
use super::schema_facts::{Definition, Form, IndexFacts, SchemaFacts, TableFacts, key};
use super::view_facts::{VIEW_DEPTH_MAX, ViewDefinition, ViewFacts, ViewSigns, ViewSize};
use super::weights::weight_of;
use super::workarounds;
use crate::names;

impl SchemaFacts {
    /// The schema as it would be after this statement. Names that do not exist are passed
    /// over: whether the statement succeeds is the engine's to say.
    pub(super) fn apply(&mut self, statement: &Stmt) {
        self.parents_of_mixed_keys.take();
        if let Some(definition) = Definition::of(statement) {
            return self.define(&definition);
        }
        self.note_form(Form::of(statement));
        self.note_search(statement);
        match statement {
            Stmt::CreateView {
                view_name,
                select,
                columns,
                ..
            } => {
                let name = key(view_name.name.as_str());
                let view = || ViewFacts::new(select, columns);
                self.views.entry(name).or_insert_with(view);
            }
            Stmt::CreateTrigger { trigger_name, .. } => {
                let name = key(trigger_name.name.as_str());
                if let Some(trigger) = trigger_facts(statement) {
                    self.triggers.entry(name).or_insert(trigger);
                }
            }
            Stmt::DropTable { tbl_name, .. } => self.drop_table(tbl_name.name.as_str()),
            Stmt::DropView { view_name, .. } => {
                self.views.remove(&key(view_name.name.as_str()));
            }
            Stmt::DropTrigger { trigger_name, .. } => {
                self.triggers.remove(&key(trigger_name.name.as_str()));
            }
            Stmt::DropIndex { idx_name, .. } => {
                self.indexes.remove(&key(idx_name.name.as_str()));
            }
            Stmt::AlterTable(alter) => self.alter(alter.name.name.as_str(), &alter.body),
            _ => {}
        }
    }

    pub(super) fn drop_table(&mut self, name: &str) {
        for entry in self
            .tables
            .remove(&key(name))
            .iter()
            .flat_map(|table| table.traits())
        {
            self.traits.remove(&entry);
        }
        self.indexed.remove(&key(name));
        self.triggers
            .retain(|_, trigger| !names::same(&trigger.table, name));
        self.take_indexes(name);
    }

    fn take_indexes(&mut self, table: &str) -> Vec<(String, Arc<IndexFacts>)> {
        let own = Vec::from_iter(
            self.named_indexes_of(table)
                .map(|(name, it)| (name.clone(), it.clone())),
        );
        for (name, _) in &own {
            self.indexes.remove(name);
        }
        self.index_names.remove(&key(table));
        own
    }

    fn change_indexes(&mut self, table: &str, change: impl Fn(&mut IndexFacts)) {
        for (name, mut index) in self.take_indexes(table) {
            change(Arc::make_mut(&mut index));
            self.add_index(name, index);
        }
    }

    /// Changes a table and those that refer to it.
    fn change_with_children(&mut self, table: &str, change: impl Fn(&mut TableFacts)) {
        let others = self
            .children_of(table)
            .filter(|it| !names::same(&it.name, table));
        for mut known in Vec::from_iter(others.chain(self.table(table)).cloned()) {
            change(&mut known);
            self.put_table(Arc::new(known));
        }
    }

    fn alter(&mut self, name: &str, body: &AlterTableBody) {
        self.indexed.remove(&key(name));
        if let AlterTableBody::RenameTo(new) = body {
            return self.rename_table(name, new.as_str());
        }
        let Some(table) = self.tables.get_mut(&key(name)).map(Arc::make_mut) else {
            return;
        };
        match body {
            AlterTableBody::AddColumn(column) => {
                add_column(table, column);
                self.traits.extend(table.traits().map(|it| (it, ())));
            }
            AlterTableBody::DropColumn(column) => {
                let mut columns = table.columns.iter();
                if let Some(at) = columns.position(|known| names::same(known, column.as_str())) {
                    table.columns.remove(at);
                    table.types.remove(at);
                    (table.generated).retain(|known| !names::same(&known.name, column.as_str()));
                    let is_it = |name: &String| names::same(name, column.as_str());
                    let keys = &mut table.foreign_keys;
                    keys.retain(|key| !key.columns.iter().any(is_it));
                }
            }
            AlterTableBody::RenameColumn { old, new } => {
                let row_id = table.row_id.iter_mut();
                for column in row_id.filter(|known| names::same(known, old.as_str())) {
                    *column = new.as_str().to_owned();
                }
                let known = table.columns.iter_mut();
                for column in known.filter(|known| names::same(known, old.as_str())) {
                    *column = new.as_str().to_owned();
                }
                self.rename_column(name, old.as_str(), new.as_str());
            }
            AlterTableBody::RenameTo(_) | AlterTableBody::AlterColumn { .. } => {}
        }
    }

    /// Keys follow a renamed column.
    fn rename_column(&mut self, table: &str, old: &str, new: &str) {
        let rename = |columns: &mut Vec<String>| {
            for column in columns.iter_mut().filter(|c| names::same(c, old)) {
                *column = new.to_owned();
            }
        };
        let rename_input = |inputs: &mut Vec<String>| {
            if inputs.contains(&key(old)) {
                inputs.push(key(new));
            }
        };
        self.change_indexes(table, |index| {
            rename_input(&mut index.unique_inputs);
            if let Some((column, _)) = index.default.as_mut().filter(|it| names::same(&it.0, old)) {
                *column = new.to_owned();
            }
        });
        self.change_with_children(table, |known| {
            let own = names::same(&known.name, table);
            if own {
                rename(&mut known.primary_key);
                rename_input(&mut known.unique_inputs);
                if let Some(declared) = known.declared_types.remove(&key(old)) {
                    known.declared_types.insert(key(new), declared);
                }
                for generated in known.generated.iter_mut().chain(&mut known.computed) {
                    rename_input(&mut generated.inputs);
                    if generated.name == key(old) {
                        generated.name = key(new);
                    }
                }
            }
            for key in &mut known.foreign_keys {
                if own {
                    rename(&mut key.columns);
                }
                if names::same(&key.parent, table) {
                    rename(&mut key.parent_columns);
                }
            }
        });
    }

    /// References follow a renamed table: the engine rewrites views, bodies and keys.
    fn rename_table(&mut self, old: &str, new: &str) {
        let rename = |name: &mut String| {
            if names::same(name, old) {
                *name = new.to_owned();
            }
        };
        if let Some(mut table) = self.tables.remove(&key(old)) {
            Arc::make_mut(&mut table).name = new.to_owned();
            self.put_table(table);
        }
        self.change_with_children(old, |child| {
            child
                .foreign_keys
                .iter_mut()
                .for_each(|key| rename(&mut key.parent));
        });
        for trigger in self.triggers.values_mut() {
            rename(&mut trigger.table);
            if trigger.reads.remove(&key(old)) {
                trigger.reads.insert(key(new));
            }
            let commands = trigger.commands.iter_mut();
            commands.for_each(|command| rename(&mut command.table));
        }
        self.change_indexes(old, |index| index.table = new.to_owned());
        for view in self.views.values_mut() {
            if let Some(reads) = view.weight.reads.remove(&key(old)) {
                view.weight.reads.insert(key(new), reads);
            }
        }
    }

    /// Finds the views that must be written out. One that reads such a view must be, too, so it
    /// goes on until no more are found.
    pub(super) fn settle_views(&mut self) {
        self.hand_on_sizes();
        self.note_quoted_strings();
        self.hand_on_signs();
        self.settle_search_views();
        self.writes_out |= self.views.values().any(|view| view.signs.any());
        let open: Vec<String> = self.views.keys().cloned().collect();
        let mut again = true;
        while again {
            again = false;
            for name in &open {
                let view = &self.views[name];
                if view.is_written_out || self.check_weight(&view.weight).is_err() {
                    continue;
                }
                let select = &view.definition.select;
                if workarounds::of_select(select, self).any() && workarounds::is_fixed(select, self)
                {
                    self.writes_out = true;
                    again = true;
                    if let Some(view) = self.views.get_mut(name) {
                        view.is_written_out = true;
                    }
                }
            }
        }
        for name in open {
            let view = &self.views[&name];
            let may_stand = view.is_written_out
                && !self.is_searched(&name)
                && self.check_weight(&view.weight).is_ok()
                && workarounds::may_stand(&view.definition.select, self);
            (self.views.entry(name)).and_modify(|view| view.may_stand = may_stand);
        }
    }

    /// Measures each view that reads views anew, after those. What is left in the end nests too deep to be read.
    fn hand_on_sizes(&mut self) {
        let reads_views = |name: &&String| self.read_by_view(name).any(|read| self.is_view(read));
        let mut open: BTreeSet<String> = self.views.keys().filter(reads_views).cloned().collect();
        for _ in 0..VIEW_DEPTH_MAX {
            let is_next = |name: &&String| !self.read_by_view(name).any(|read| open.contains(read));
            let next: Vec<String> = open.iter().filter(is_next).cloned().collect();
            for name in next {
                let size = ViewSize::of(&self.views[&name].definition.select, Some(self));
                open.remove(&name);
                self.views.entry(name).and_modify(|view| view.size = size);
            }
        }
    }

    fn note_quoted_strings(&mut self) {
        for name in Vec::from_iter(self.views.keys().cloned()) {
            let view = &self.views[&name];
            if self.check_weight(&view.weight).is_ok() {
                let strings = workarounds::views::quoted_strings(&view.definition.select, self);
                (self.views.entry(name)).and_modify(|view| view.signs.aliases.extend(strings));
            }
        }
    }

    /// What is in a view is in those that read it, too.
    fn hand_on_signs(&mut self) {
        for _ in 0..VIEW_DEPTH_MAX {
            let mut changed = false;
            let names: Vec<String> = self.views.keys().cloned().collect();
            for name in &names {
                let view = &self.views[name];
                let mut signs = view.signs.clone();
                let read = view.weight.reads.keys();
                for read in read.filter_map(|read| self.signs_of_view(read)) {
                    changed |= signs.add(read);
                }
                if let Some(view) = self.views.get_mut(name) {
                    view.signs = signs;
                }
            }
            if !changed {
                return;
            }
        }
    }
}

impl ViewFacts {
    /// By its CREATE VIEW.
    pub fn new(select: &Select, columns: &[IndexedColumn]) -> Self {
        Self {
            weight: weight_of(select),
            size: ViewSize::of(select, None),
            definition: Arc::new(ViewDefinition {
                select: select.clone(),
                columns: columns.to_vec(),
            }),
            signs: ViewSigns::of(select),
            is_written_out: false,
            may_stand: false,
        }
    }
}
