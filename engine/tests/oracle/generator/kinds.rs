//! The kinds of tables and triggers that the engine lacks: generated columns, WITHOUT ROWID, conflict clauses, INSTEAD OF
//! triggers and FTS5. They are added to an ordinary schema, so that all other statements meet them too.
//!
//! A write that can collide names one row, because the order in which an UPDATE visits several is not defined.

use super::{Case, Column, Generator, Kind, Relation, affinity};
use crate::script::{Question, Table};

const READS: usize = 8;
const WRITES: usize = 12;
/// Of a generated column, with `@` for the column that it reads.
const EXPRESSIONS: &[&str] = &[
    "@",
    "@",
    "@ + 1",
    "@ || ''",
    "lower(@)",
    "length(@)",
    "coalesce(@, 0)",
    "@ = 'ann'",
    "@ > 'a'",
    "max(@, 'b')",
    "CAST(@ AS TEXT)",
];
const QUERIES: &[&str] = &[
    "ann",
    "bob OR open",
    "zoe",
    "done",
    "a*",
    "1* NOT 10",
    "^o*",
];

/// A table with what was added for it.
struct Target {
    relation: Relation,
    /// The view that INSTEAD OF triggers write through.
    view: Option<String>,
    /// Its FTS5 table.
    index: Option<String>,
}

impl Case {
    /// A schema with these kinds, and mostly writes.
    pub fn kinds(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let (mut tables, objects) = generator.schema();
        let mut case = Self {
            tables: Vec::new(),
            objects,
            reads: Vec::new(),
            writes: Vec::new(),
            checks: vec![Question::plain("SELECT * FROM pragma_integrity_check")],
            has_variants: false,
        };
        let tables_at = tables.iter_mut().enumerate();
        let add = |(at, table)| generator.add_kinds(at, table, &mut case);
        let targets: Vec<Target> = tables_at.map(add).collect();
        case.tables = tables;
        case.reads = (0..READS).map(|_| generator.read()).collect();
        for _ in 0..WRITES {
            let target = &targets[generator.rng.below(targets.len())];
            case.writes.push(match generator.rng.chance(40) {
                true => generator.write(),
                false => {
                    let sql = generator.colliding(target);
                    generator.question(sql)
                }
            });
        }
        case
    }
}

impl Generator {
    fn add_kinds(&mut self, at: usize, table: &mut Table, case: &mut Case) -> Target {
        let declares = |word: &str| {
            let mut parts = table.columns.iter().map(|c| &c.1).chain(&table.rules);
            parts.any(|part| part.contains(word))
        };
        if declares("PRIMARY KEY") && !declares("AUTOINCREMENT") && self.rng.chance(60) {
            table.options = "WITHOUT ROWID";
            self.rng.shuffle(&mut table.rows);
        }
        self.add_conflict_clauses(at, table);
        for number in 0..self.rng.below(3) {
            self.add_generated(at, table, number, case);
        }
        let relation = self.relations[at].clone();
        let can_index = table.columns[0].1.contains("INTEGER PRIMARY KEY")
            && table.options.is_empty()
            && self.rng.chance(70);
        Target {
            view: (self.rng.chance(50)).then(|| add_view(&relation, case)),
            index: can_index.then(|| self.add_index(&relation, case)),
            relation,
        }
    }

    fn add_conflict_clauses(&mut self, at: usize, table: &mut Table) {
        for (_, declaration) in &mut table.columns {
            if declaration.contains("NOT NULL DEFAULT") && self.rng.chance(50) {
                *declaration = declaration.replace("NOT NULL", "NOT NULL ON CONFLICT REPLACE");
            }
        }
        let clause = self
            .rng
            .pick(&["", "ON CONFLICT REPLACE", "ON CONFLICT IGNORE"]);
        (table.columns).push(("code".into(), format!("INT UNIQUE {clause}")));
        for (number, row) in table.rows.iter_mut().enumerate() {
            row.push(number.to_string());
        }
        let relation = &mut self.relations[at];
        relation.columns.push(Column {
            name: "code".into(),
            kind: Kind::Id,
            refers: None,
            affinity: Some("INTEGER"),
        });
        // An upsert is refused there.
        relation.is_keyed &= !clause.contains("REPLACE");
    }

    fn add_generated(&mut self, at: usize, table: &mut Table, number: usize, case: &mut Case) {
        let input = self.rng.pick(&self.relations[at].columns);
        // SQLite 3.51 can pass on a whole number of a generated REAL column as an integer.
        let read = match input.name.starts_with("made") && input.affinity == Some("REAL") {
            true => format!("({} || '')", input.name),
            false => input.name.clone(),
        };
        let expression = self.rng.pick(EXPRESSIONS).replace('@', &read);
        let declared = self.rng.pick(&["", "", "TEXT", "INT", "REAL", "NUMERIC"]);
        let stored = self.rng.pick(&["STORED", "VIRTUAL"]);
        // After a sort, SQLite 3.51 returns a whole number in a VIRTUAL REAL column as an integer.
        let stored = if declared == "REAL" { "STORED" } else { stored };
        let collation = self.rng.pick(&["", "", "", "COLLATE NOCASE"]);
        let name = format!("made{number}");
        let place = 1 + self.rng.below(table.columns.len());
        let declaration = format!("{declared} AS ({expression}) {stored} {collation}");
        table.columns.insert(place, (name.clone(), declaration));
        (table.rows.iter_mut()).for_each(|row| row.insert(place, "NULL".into()));
        if self.rng.chance(40) {
            let table = &table.name;
            (case.objects).push(format!(
                "CREATE INDEX ix_{table}_{name} ON \"{table}\" ({name})"
            ));
        }
        let compared = self.comparand(input.kind);
        let check = format!(
            "SELECT {name} FROM \"{}\" WHERE {name} >= {compared}",
            table.name
        );
        case.checks.push(Question::plain(check));
        let kind = if input.kind == Kind::Id {
            Kind::Count
        } else {
            input.kind
        };
        let column = Column {
            name,
            kind,
            refers: None,
            affinity: Some(affinity::of_declaration(declared)),
        };
        self.relations[at].columns.insert(place, column);
    }

    /// An FTS5 table that triggers keep.
    fn add_index(&mut self, table: &Relation, case: &mut Case) -> String {
        let (name, index) = (&table.name, format!("{}_fts", table.name));
        let is_text = |c: &&Column| matches!(c.kind, Kind::Name | Kind::State);
        let last = &table.columns[table.columns.len() - 1];
        let column = &table.columns.iter().find(is_text).unwrap_or(last).name;
        let insert =
            format!("INSERT INTO {index} (rowid, {column}) VALUES (new.id, new.{column});");
        let rebuild = format!("INSERT INTO {index} ({index}) VALUES ('rebuild');");
        let tokenizer = self.rng.pick(&["unicode61", "porter", "ascii"]);
        let (content, fill, insert, delete) = match self.rng.below(3) {
            0 => (
                String::new(),
                format!(
                    "INSERT INTO {index} (rowid, {column}) SELECT id, {column} FROM \"{name}\""
                ),
                insert.replace("INSERT", "REPLACE"),
                format!("DELETE FROM {index} WHERE rowid = old.id;"),
            ),
            // A row that REPLACE deletes fires no trigger, so only a rebuild keeps such an index right.
            rebuilds => (
                format!(", content = '{name}', content_rowid = id"),
                rebuild.replace(';', ""),
                rebuild.clone(),
                match rebuilds {
                    1 => rebuild,
                    _ => format!(
                        "INSERT INTO {index} ({index}, rowid, {column}) VALUES ('delete', old.id, old.{column});"
                    ),
                },
            ),
        };
        let update = match content.is_empty() {
            true => format!("{delete} {insert}"),
            false => insert.clone(),
        };
        case.objects.extend([
            format!(
                "CREATE VIRTUAL TABLE {index} USING fts5({column}, tokenize = {tokenizer}{content})"
            ),
            fill,
        ]);
        for (event, body) in [("INSERT", insert), ("UPDATE", update), ("DELETE", delete)] {
            (case.objects).push(format!(
                "CREATE TRIGGER {index}_{event} AFTER {event} ON \"{name}\" BEGIN {body} END"
            ));
        }
        let (query, compared) = (self.rng.pick(QUERIES), self.literal(Kind::Name));
        case.checks.extend(
            [
                format!("SELECT rowid, round(rank, 9), highlight({index}, 0, '[', ']') FROM {index}('{query}')"),
                format!("SELECT rowid, * FROM {index} WHERE {column} >= {compared}"),
            ]
            .map(Question::plain),
        );
        index
    }

    /// A write of one row that is likely to meet a key or NOT NULL.
    fn colliding(&mut self, target: &Target) -> String {
        let table = &target.relation;
        let columns: Vec<Column> = table.stored().cloned().collect();
        let name = match &target.view {
            Some(view) if self.rng.chance(40) => view,
            _ => &table.name,
        };
        let or = self
            .rng
            .pick(&["", "", "OR REPLACE", "OR REPLACE", "OR IGNORE"]);
        let (column, code) = (self.rng.pick(&columns), self.literal(Kind::Id));
        match (self.rng.below(10), &target.index) {
            (0, Some(index)) => {
                let command = self.rng.pick(&["optimize", "rebuild", "integrity-check"]);
                format!("INSERT INTO {index} ({index}) VALUES ('{command}')")
            }
            (0..4, _) => {
                let names: Vec<&str> = columns.iter().map(|c| c.name.as_str()).collect();
                let values: Vec<String> = columns.iter().map(|c| self.value(c.kind)).collect();
                let (names, values) = (names.join(", "), values.join(", "));
                format!("INSERT {or} INTO \"{name}\" ({names}) VALUES ({values})")
            }
            (4, _) => format!("DELETE FROM \"{name}\" WHERE code = {code}"),
            (number, _) => {
                let (column, value) = match number {
                    5 => (column.name, "NULL".to_owned()),
                    6 => ("code".to_owned(), self.literal(Kind::Id)),
                    _ => (column.name, self.value(column.kind)),
                };
                format!("UPDATE {or} \"{name}\" SET {column} = {value} WHERE code = {code}")
            }
        }
    }
}

/// A view of a table that INSTEAD OF triggers make writable.
fn add_view(table: &Relation, case: &mut Case) -> String {
    let (name, view) = (&table.name, format!("{}_view", table.name));
    let list = |form: &str| {
        let each = table.stored().map(|c| form.replace('@', &c.name));
        each.collect::<Vec<_>>().join(", ")
    };
    let (columns, values, sets) = (list("@"), list("new.@"), list("@ = new.@"));
    (case.objects).push(format!(
        "CREATE VIEW {view} AS SELECT {columns} FROM \"{name}\""
    ));
    for (event, body) in [
        (
            "INSERT",
            format!("INSERT INTO \"{name}\" ({columns}) VALUES ({values})"),
        ),
        (
            "UPDATE",
            format!("UPDATE \"{name}\" SET {sets} WHERE code = old.code"),
        ),
        (
            "DELETE",
            format!("DELETE FROM \"{name}\" WHERE code = old.code"),
        ),
    ] {
        (case.objects).push(format!(
            "CREATE TRIGGER {view}_{event} INSTEAD OF {event} ON {view} BEGIN {body}; END"
        ));
    }
    view
}

impl Relation {
    /// The columns that a statement can write.
    pub(super) fn stored(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|c| !c.name.starts_with("made"))
    }
}
