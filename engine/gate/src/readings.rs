//! How [`SchemaFacts`] are built from stored texts: all of them, or those of the tables that have changed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};

use super::facts_of::trigger_facts;
use super::parsing::parse;
use super::place::Place;
use super::schema_facts::{
    Definition, Form, Object, Objection, SchemaFacts, Stored, TableFacts, TriggerFacts, key,
};
use super::schema_source::SchemaSource;
use super::{classify, ddl, generated, vectors};
use crate::error::{Error, Result};
use crate::names;

/// Stands for the table of the objects without a [`Definition`]. No name holds a NUL.
const OTHERS: &str = "\0";

/// Objects of an earlier reading that need not be parsed again, by their texts.
type Known<'f> = HashMap<&'f str, &'f Arc<Stored>>;

impl SchemaFacts {
    /// Reads the schema through a connection. What would not replicate, or cannot be read,
    /// becomes an objection; reading does not fail over it.
    pub fn read(connection: &mut impl SchemaSource) -> Result<Self> {
        Self::default().read_again(connection)
    }

    /// The same, but takes over what has not changed since these facts were read.
    pub fn read_again(&self, connection: &mut impl SchemaSource) -> Result<Self> {
        let Some(rows) = connection.shared_rows()? else {
            let schema = connection.stored_schema()?;
            let mut facts =
                self.followed_by(schema.texts.iter().map(|(name, sql)| (&**name, &**sql)));
            facts.version = schema.version;
            facts.respell(facts.tables.clone().keys(), &schema.declared_tables);
            return Ok(facts);
        };
        let (facts, tables) = self.with_changes(&rows).unwrap_or_else(|| {
            let facts = self.followed_by(texts(Vec::from_iter(rows.backwards()).into_iter().rev()));
            let tables = facts.tables.keys().cloned().collect();
            (facts, tables)
        });
        facts.of_database(connection, rows, &tables)
    }

    /// Adds what the texts of these rows do not tell: their version, and how these tables were declared.
    pub(super) fn of_database(
        mut self,
        connection: &mut impl SchemaSource,
        rows: SchemaRows,
        tables: &BTreeSet<String>,
    ) -> Result<Self> {
        self.respell(tables, &connection.declared_tables(tables)?);
        (self.version, self.rows) = (rows.version, Some(rows));
        Ok(self)
    }

    /// From the texts of the schema table, in its order.
    pub fn from_texts(texts: impl IntoIterator<Item = (String, String)>) -> Self {
        let texts = Vec::from_iter(texts);
        Self::default().followed_by(texts.iter().map(|(name, sql)| (&**name, &**sql)))
    }

    /// The facts of another version, with the folded names of the tables that differ. Views and triggers are added anew.
    /// `None` if the order of all objects may matter.
    fn with_changes(&self, rows: &SchemaRows) -> Option<(Self, BTreeSet<String>)> {
        let earlier = self.rows.as_ref().filter(|_| self.is_separable())?;
        let tables = rows.changed_tables(earlier);
        let (mut facts, mut known) = (self.without_dependents(), Known::new());
        for table in &tables {
            facts.drop_table(table);
            facts.searches.remove(table);
            facts.stored.remove(table);
            for (sql, object) in self.stored_under(table) {
                facts.count(object.definition.as_ref()?, -1);
                known.insert(sql, object);
            }
        }
        let own = tables.iter().flat_map(|table| rows.of_table(table));
        facts.add_texts(texts(own.filter(|row| !row.is_dependent())), &known);
        facts.new_form = facts.features.keys().next().copied();
        for (count, flag) in facts.flagged.into_iter().zip(facts.flags()) {
            *flag = count > 0;
        }
        let [views, earlier_views] =
            [rows, earlier].map(|it| it.dependents().filter(|row| row.kind == "view"));
        if views.eq(earlier_views) && facts.searches.keys().eq(self.searches.keys()) {
            known.extend(
                self.stored_under(OTHERS)
                    .filter(|(_, it)| it.trigger.is_some()),
            );
        }
        facts.add_texts(texts(rows.dependents()), &known);
        facts.follow_mixed_keys(self, &tables);
        facts.settle();
        facts.is_separable().then_some((facts, tables))
    }

    fn without_dependents(&self) -> Self {
        let mut facts = self.clone();
        facts.views.clear();
        facts.triggers.clear();
        facts.search_views.clear();
        facts.writes_out = false;
        facts.stored.remove(&OTHERS.to_owned());
        facts.parents_of_mixed_keys.take();
        facts
    }

    fn stored_under(&self, table: &str) -> impl Iterator<Item = (&str, &Arc<Stored>)> + use<'_> {
        let objects = self.stored.get(table).into_iter().flat_map(|it| it.iter());
        objects.map(|it| (it.sql.as_str(), it))
    }

    /// The folded names of the tables whose text or indexes may differ in an `earlier` reading, if that is known.
    pub fn tables_changed_since(&self, earlier: &Self) -> Option<BTreeSet<String>> {
        Some(self.rows.as_ref()?.changed_tables(earlier.rows.as_ref()?))
    }

    /// For tests: all that must not depend on the way by which these facts were reached.
    pub fn printed(&self) -> String {
        self.parents_of_mixed_keys();
        let (rows, new_form) = (None, self.new_form.and(Some("any")));
        format!(
            "{:?}",
            Self {
                rows,
                new_form,
                ..self.clone()
            }
        )
    }

    /// Each table that may differ in an `earlier` reading, as it was and as it is.
    pub fn tables_replaced_since<'f>(
        &'f self,
        earlier: &'f Self,
    ) -> impl Iterator<Item = [Option<&'f TableFacts>; 2]> {
        let is_same = |one: &Arc<TableFacts>, other: &Arc<TableFacts>| {
            Arc::ptr_eq(one, other) || one.columns == other.columns
        };
        let names = self.tables.differences(&earlier.tables, is_same);
        names
            .into_iter()
            .map(|name| [earlier.table(&name), self.table(&name)])
    }

    /// True when each table and index has its [`Definition`].
    fn is_separable(&self) -> bool {
        self.objections.is_empty()
            && self.stored_under(OTHERS).count() == self.views.len() + self.triggers.len()
    }

    fn respell<'n>(
        &mut self,
        tables: impl IntoIterator<Item = &'n String>,
        declared: &HashMap<String, String>,
    ) {
        for stored in tables {
            let name = declared.get(stored).unwrap_or(stored);
            if self.tables.get(stored).is_some_and(|it| it.name != *name)
                && let Some(table) = self.tables.get_mut(stored)
            {
                Arc::make_mut(table).name.clone_from(name);
            }
        }
    }

    /// The facts of a whole schema.
    pub(super) fn followed_by<'t>(&self, texts: impl Iterator<Item = (&'t str, &'t str)>) -> Self {
        let tables = self.stored.keys().filter(|table| *table != OTHERS);
        let mut facts = Self {
            samples: self.samples.clone(),
            ..Self::default()
        };
        facts.add_texts(
            texts,
            &tables.flat_map(|table| self.stored_under(table)).collect(),
        );
        facts.settle();
        facts
    }

    /// Finds what no single object shows.
    fn settle(&mut self) {
        for (table, error) in generated::unsupported_keys(self) {
            self.object(&table, &error);
        }
        self.note_forms_of_schema();
        self.settle_views();
    }

    fn add_texts<'t>(
        &mut self,
        texts: impl Iterator<Item = (&'t str, &'t str)>,
        known: &Known<'_>,
    ) {
        for (name, sql) in texts {
            let Some(&object) = known.get(sql) else {
                let mut object = Stored {
                    sql: sql.to_owned(),
                    definition: None,
                    trigger: None,
                };
                if let Err(error) = self.add_stored(name, &mut object) {
                    self.object(name, &error);
                }
                self.keep(Arc::new(object));
                continue;
            };
            if let Some(definition) = &object.definition {
                self.define(definition);
            } else if let Some(trigger) = &object.trigger {
                self.add_trigger(trigger);
            }
            self.keep(object.clone());
        }
    }

    fn add_trigger(&mut self, (trigger, form): &(TriggerFacts, Form)) {
        self.note_form(*form);
        self.triggers
            .entry(key(&trigger.name))
            .or_insert_with(|| trigger.clone());
    }

    fn keep(&mut self, object: Arc<Stored>) {
        let definition = object.definition.as_deref();
        let table = definition.map_or(OTHERS.to_owned(), |it| match &it.object {
            Object::Table { .. } => it.name.clone(),
            Object::Index { facts, .. } => key(&facts.table),
        });
        if let Some(definition) = definition {
            self.count(definition, 1);
        }
        self.stored
            .change(table, |all| Arc::make_mut(all).push(object));
    }

    /// By these counts, what an object has set for the whole schema can be taken back.
    fn count(&mut self, definition: &Definition, more: isize) {
        for (count, is_set) in self.flagged.iter_mut().zip(definition.flags()) {
            *count += more * isize::from(is_set);
        }
        if let Some(feature) = definition.form.feature {
            *self.features.entry(feature).or_default() += more;
            self.features.retain(|_, count| *count > 0);
        }
    }

    /// Also gives the object what can stand in for its text from now on.
    fn add_stored(&mut self, name: &str, object: &mut Stored) -> Result<()> {
        let mut statement = parse(&object.sql)?;
        let depends_on_table = vectors::declare(&mut statement, self)?;
        let definition = Definition::of(&statement).map(Arc::new);
        let trigger = trigger_facts(&statement).map(|it| Box::new((it, Form::of(&statement))));
        match (&definition, &trigger) {
            (Some(definition), _) => self.define(definition),
            (_, Some(trigger)) => self.add_trigger(trigger),
            _ => self.apply(&statement),
        }
        let is_ours = names::is_auxiliary(name) || crate::search::has_internal_names(&statement);
        if !is_ours && ddl::check(&mut statement, self, Place::Stored)?.is_none() {
            // A virtual table, a materialised view: never let through, so not in a file.
            return Err(classify::refuse(&statement));
        }
        (object.definition, object.trigger) = (definition.filter(|_| !depends_on_table), trigger);
        Ok(())
    }

    fn object(&mut self, name: &str, error: &Error) {
        let reason = match error {
            Error::Refused { reason, .. } => reason,
            _ => "unreadable",
        };
        let message = error.to_string();
        // The object stands before it already.
        let message = message
            .strip_prefix(&format!("{name}: "))
            .unwrap_or(&message);
        self.objections.push(Objection {
            object: name.to_owned(),
            reason,
            message: message.to_owned(),
        });
    }
}

/// The names and statements of the users' objects among these.
pub(super) fn texts<'r>(
    rows: impl Iterator<Item = &'r SchemaRow>,
) -> impl Iterator<Item = (&'r str, &'r str)> {
    rows.filter(|row| names::is_user(&row.table))
        .filter_map(|row| Some((row.name.as_str(), row.sql.as_deref()?)))
}
