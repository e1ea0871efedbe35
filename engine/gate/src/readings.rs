//! How [`SchemaFacts`] are built from stored texts: all of them, or those of the tables that have changed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use super::parsing::parse;
use super::place::Place;
use super::schema_facts::{
    Definition, Object, Objection, Placed, SchemaFacts, Stored, TableFacts, key,
};
use super::schema_source::{SchemaSource, StoredSchema};
use super::{classify, ddl, generated, vectors};
use crate::error::{Error, Result};
use crate::names;

/// Stands for the table of the objects without a [`Definition`]. No name holds a NUL.
const OTHERS: &str = "\0";

impl SchemaFacts {
    /// Reads the schema through a connection. What would not replicate, or cannot be read,
    /// becomes an objection; reading does not fail over it.
    pub fn read(connection: &mut impl SchemaSource) -> Result<Self> {
        Self::default().read_again(connection)
    }

    /// The same, but parses only the tables and indexes whose texts these facts were not read from.
    pub fn read_again(&self, connection: &mut impl SchemaSource) -> Result<Self> {
        let schema = connection.stored_schema()?;
        let mut facts = self.followed_by(schema.texts);
        facts.version = schema.version;
        facts.respell(facts.tables.clone().keys(), &schema.declared_tables);
        Ok(facts)
    }

    /// From the texts of the schema table, in its order.
    pub fn from_texts(texts: impl IntoIterator<Item = (String, String)>) -> Self {
        Self::default().followed_by(texts.into_iter().collect())
    }

    /// The facts of a schema that differs only in the tables of these folded names, whose texts `part` has. `None` where
    /// other objects may depend on them, so that all must be read.
    #[doc(hidden)]
    pub fn with_tables(&self, tables: &BTreeSet<String>, part: StoredSchema) -> Option<Self> {
        if !self.is_separable() {
            return None;
        }
        let (mut facts, mut known) = (self.clone(), HashMap::new());
        for table in tables {
            facts.drop_table(table);
            facts.stored.remove(table);
            for (place, object) in self.stored.get(table).into_iter().flat_map(|it| it.iter()) {
                // What it has set for the whole schema cannot be taken back.
                let is_gone = || part.texts.iter().all(|(_, sql)| *sql != object.sql);
                if object.definition.as_ref()?.form.is_of_tables && is_gone() {
                    return None;
                }
                facts.features.remove(place);
                known.insert(object.sql.as_str(), object);
            }
        }
        facts.add_texts(part.texts, &known);
        facts.new_form = facts.features.values().next().copied();
        facts.version = part.version;
        facts.respell(tables, &part.declared_tables);
        facts.is_separable().then_some(facts)
    }

    /// False for a schema of tables and indexes alone.
    pub fn has_views_or_triggers(&self) -> bool {
        self.stored.contains_key(OTHERS)
    }

    /// The folded names of the tables whose text or indexes differ in an `earlier` reading. `None` if other objects do.
    pub fn tables_changed_since(&self, earlier: &Self) -> Option<BTreeSet<String>> {
        let address = |(_, object): &Placed| Arc::as_ptr(object);
        let changed = self.stored.differences(&earlier.stored, |one, other| {
            one.iter().map(address).eq(other.iter().map(address))
        });
        let respelled = self
            .tables
            .differences(&earlier.tables, |one, other| one.name == other.name);
        let all = BTreeSet::from_iter(changed.into_iter().chain(respelled));
        (!all.contains(OTHERS)).then_some(all)
    }

    /// Each table that may differ in an `earlier` reading, as it was and as it is.
    #[doc(hidden)]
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

    fn is_separable(&self) -> bool {
        !self.has_views_or_triggers() && self.objections.is_empty() && self.searches.is_empty()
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

    /// The facts of a later schema. After a CREATE, which only appends a text, they are these and that object.
    fn followed_by(&self, mut texts: Vec<(String, String)>) -> Self {
        let mut stored = Vec::from_iter(self.stored.values().flat_map(|it| it.iter()));
        stored.sort_unstable_by_key(|(place, _)| place);
        // Views and objections are settled for the schema as a whole.
        let is_continued = self.views.is_empty()
            && self.objections.is_empty()
            && stored.len() <= texts.len()
            && (stored.iter().zip(&texts)).all(|((_, old), (_, sql))| old.sql == *sql);
        let (mut facts, mut known) = (Self::default(), HashMap::new());
        if is_continued {
            facts = self.clone();
            texts.drain(..stored.len());
        } else {
            known.extend(stored.iter().map(|(_, it)| (it.sql.as_str(), it)));
        }
        facts.add_texts(texts, &known);
        facts.note_forms_of_schema();
        facts.settle_views();
        facts
    }

    fn add_texts(&mut self, texts: Vec<(String, String)>, known: &HashMap<&str, &Arc<Stored>>) {
        self.parents_of_mixed_keys.take();
        for (name, sql) in texts {
            let known = known.get(sql.as_str()).copied();
            let mut definition = None;
            match known.and_then(|it| it.definition.as_ref()) {
                Some(definition) => self.define(definition),
                None => match self.add_stored(&name, &sql) {
                    Ok(added) => definition = added,
                    Err(error) => self.object(&name, &error),
                },
            }
            self.keep(
                known
                    .cloned()
                    .unwrap_or_else(|| Arc::new(Stored { sql, definition })),
            );
        }
        for (table, error) in generated::unsupported_keys(self) {
            self.object(&table, &error);
        }
    }

    fn keep(&mut self, object: Arc<Stored>) {
        self.last_place += 1;
        let (place, definition) = (self.last_place, object.definition.as_deref());
        let table = definition.map_or(OTHERS.to_owned(), |it| match &it.object {
            Object::Table { .. } => it.name.clone(),
            Object::Index { facts, .. } => key(&facts.table),
        });
        if let Some(feature) = definition.and_then(|it| it.form.feature) {
            self.features.insert(place, feature);
        }
        self.stored
            .change(table, |all| Arc::make_mut(all).push((place, object)));
    }

    /// Returns the definition of the object, if that can stand in for its text from now on.
    fn add_stored(&mut self, name: &str, sql: &str) -> Result<Option<Arc<Definition>>> {
        let mut statement = parse(sql)?;
        let depends_on_table = vectors::declare(&mut statement, self)?;
        let definition = Definition::of(&statement).map(Arc::new);
        match &definition {
            Some(definition) => self.define(definition),
            None => self.apply(&statement),
        }
        let is_ours = names::is_auxiliary(name) || crate::search::has_internal_names(&statement);
        if !is_ours && ddl::check(&mut statement, self, Place::Stored)?.is_none() {
            // A virtual table, a materialised view: never let through, so not in a file.
            return Err(classify::refuse(&statement));
        }
        Ok(definition.filter(|_| !depends_on_table))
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
