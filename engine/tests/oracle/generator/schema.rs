//! Schemas as migrations leave them: keys of several forms, references, types of many names,
//! collations, and indexes that were added later.

use super::{Column, Generator, Kind, Relation, affinity};
use crate::script::Table;

/// Tables of one application.
const THEMES: [[&str; 5]; 5] = [
    ["users", "posts", "comments", "tags", "likes"],
    ["User", "Post", "Comment", "Tag", "Like"],
    ["customer", "purchase", "line", "product", "stock"],
    ["team", "ticket", "event", "person", "room"],
    ["account", "entry", "Category", "budget", "rate"],
];

const INTEGERS: &[&str] = &[
    "INTEGER",
    "INTEGER",
    "INT",
    "BIGINT",
    "INTEGER NOT NULL DEFAULT 0",
    "smallint",
];
const DECIMALS: &[&str] = &[
    "REAL",
    "DECIMAL(10,2)",
    "DECIMAL(10,2) NOT NULL DEFAULT 0.0",
    "NUMERIC",
    "FLOAT",
    "DOUBLE PRECISION",
];
const FLAGS: &[&str] = &[
    "BOOLEAN",
    "INTEGER",
    "TINYINT(1)",
    "BOOLEAN NOT NULL DEFAULT FALSE",
];
const WORDS: &[&str] = &[
    "TEXT",
    "TEXT",
    "VARCHAR(50)",
    "TEXT COLLATE NOCASE",
    "VARCHAR(20) COLLATE NOCASE",
    "TEXT NOT NULL DEFAULT ''",
    "CHAR(30) COLLATE RTRIM",
];
const DAYS: &[&str] = &["DATETIME", "TEXT", "DATE", "TIMESTAMP"];
const JSONS: &[&str] = &["TEXT", "JSON"];
const ANYTHING: &[&str] = &["", "BLOB", "TEXT", "INTEGER", "NUMERIC", "REAL"];

/// Columns that a table may have besides its keys, with what they may be declared as.
const ATTRIBUTES: &[(&str, Kind, &[&str])] = &[
    ("amount", Kind::Count, INTEGERS),
    ("position", Kind::Count, INTEGERS),
    ("price", Kind::Price, DECIMALS),
    ("total", Kind::Price, DECIMALS),
    ("done", Kind::Flag, FLAGS),
    ("state", Kind::State, WORDS),
    ("kind", Kind::State, WORDS),
    ("name", Kind::Name, WORDS),
    ("title", Kind::Name, WORDS),
    ("created_at", Kind::Day, DAYS),
    ("deletedAt", Kind::Day, DAYS),
    ("data", Kind::Json, JSONS),
    ("misc", Kind::Any, ANYTHING),
];

impl Generator {
    /// Tables with their rows, then indexes, views and triggers.
    pub(super) fn schema(&mut self) -> (Vec<Table>, Vec<String>) {
        let theme = self.rng.pick(&THEMES);
        let count = 2 + self.rng.below(3);
        let tables: Vec<Table> = theme[..count].iter().map(|name| self.table(name)).collect();
        let mut objects = Vec::new();
        for table in &tables {
            self.indexes(table, &mut objects);
        }
        if self.rng.chance(15) {
            objects.extend(self.trigger());
        }
        if self.rng.chance(45) {
            let view = self.view();
            objects.push(view);
        }
        (tables, objects)
    }

    fn table(&mut self, name: &str) -> Table {
        let mut columns = Vec::new();
        let mut declared = Vec::new();
        let mut rules = Vec::new();
        let mut add = |name: String, kind, refers, declaration: String| {
            let affinity = Some(affinity::of_declaration(&declaration));
            declared.push((name.clone(), declaration));
            columns.push(Column {
                name,
                kind,
                refers,
                affinity,
            });
        };
        let has_pair = self.rng.chance(8) && !self.relations.is_empty();
        let mut is_keyed = false;
        if !has_pair {
            let key = self.key();
            is_keyed = key.contains("KEY") || key.contains("UNIQUE");
            add("id".into(), Kind::Id, None, key);
        }
        for (at, parent) in self.relations.clone().iter().enumerate() {
            if self.rng.chance(55) || (has_pair && at == 0) {
                let suffix = match parent.name.starts_with(char::is_uppercase) {
                    true => "Id",
                    false => "_id",
                };
                let column = format!("{}{suffix}", parent.name.to_lowercase());
                let declaration = self.reference(parent);
                add(column, Kind::Id, Some(at), declaration);
            }
        }
        let mut attributes = ATTRIBUTES.to_vec();
        self.rng.shuffle(&mut attributes);
        for (column, kind, types) in &attributes[..2 + self.rng.below(4)] {
            add((*column).into(), *kind, None, self.rng.pick(types).into());
        }
        if has_pair {
            let (first, second) = (&columns[0].name, &columns[1].name);
            rules.push(format!("PRIMARY KEY ({first}, {second})"));
        }
        let rows = self.rows(&columns, &declared);
        self.relations.push(Relation {
            name: name.to_owned(),
            columns,
            is_table: true,
            is_keyed,
        });
        Table {
            name: name.to_owned(),
            columns: declared,
            rules,
            options: "",
            rows,
        }
    }

    fn key(&mut self) -> String {
        let forms = [
            "INTEGER PRIMARY KEY",
            "INTEGER PRIMARY KEY",
            "INTEGER PRIMARY KEY",
            "INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL",
            "INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT",
            "INT PRIMARY KEY",
            "TEXT PRIMARY KEY",
            "VARCHAR(36) NOT NULL PRIMARY KEY",
            "BIGINT UNIQUE",
            "INTEGER",
            "",
        ];
        self.rng.pick(&forms).to_owned()
    }

    fn reference(&mut self, parent: &Relation) -> String {
        let kind = self
            .rng
            .pick(&["INTEGER", "INTEGER", "INT", "BIGINT", "TEXT", "VARCHAR(36)"]);
        match self.rng.below(10) {
            0 if parent.is_keyed => format!(
                "{kind} REFERENCES \"{}\"(id) ON DELETE CASCADE",
                parent.name
            ),
            1 if parent.is_keyed => format!(
                "{kind} REFERENCES \"{}\"(id) ON DELETE SET NULL",
                parent.name
            ),
            _ => kind.to_owned(),
        }
    }

    fn rows(&mut self, columns: &[Column], declared: &[(String, String)]) -> Vec<Vec<String>> {
        let count = self.rng.pick(&[0, 2, 4, 6, 6, 7, 7, 8, 10, 12]);
        let mut rows = Vec::new();
        for at in 0..count {
            let mut row = Vec::new();
            for (column, (_, declaration)) in columns.iter().zip(declared) {
                row.push(match declaration.contains("NOT NULL") {
                    true => self.literal(column.kind),
                    false => self.value(column.kind),
                });
            }
            if columns[0].name == "id" && self.rng.chance(95) {
                row[0] = (at + 1).to_string();
            }
            rows.push(row);
        }
        rows
    }

    fn indexes(&mut self, table: &Table, objects: &mut Vec<String>) {
        let columns = self.relations.iter().find(|r| r.name == table.name);
        let columns = columns.expect("it was made").columns.clone();
        for column in &columns {
            let percent = if column.refers.is_some() { 40 } else { 18 };
            if !self.rng.chance(percent) {
                continue;
            }
            let (table, name) = (&table.name, &column.name);
            let other = self.rng.pick(&columns).name;
            let what = match self.rng.below(20) {
                0..3 => format!("({name} DESC)"),
                3..6 if other != *name => format!("({name}, {other})"),
                6 if other != *name => format!("({name}, {other} DESC)"),
                7 => format!("({name}) WHERE {name} IS NOT NULL"),
                8 => format!("({name}) WHERE {other} IS NULL"),
                9 => format!("({name} COLLATE NOCASE)"),
                10 => format!("(lower({name}))"),
                11 => format!("(julianday({name}, {other} || ' days'))"),
                12 => format!("({name} + 0, typeof({other})) WHERE {name} <> '1'"),
                _ => format!("({name})"),
            };
            let unique = if self.rng.chance(6) { "UNIQUE " } else { "" };
            objects.push(format!(
                "CREATE {unique}INDEX ix_{table}_{name} ON \"{table}\" {what}"
            ));
        }
    }

    /// A counter that is kept by a trigger.
    fn trigger(&mut self) -> Option<String> {
        let of = |r: &Relation, kind| r.columns.iter().find(|c| c.kind == kind).cloned();
        let (child, parent) = self.pair()?;
        let (child, reference) = (self.relations[child.0].clone(), child.1);
        let parent = self.relations[parent].clone();
        let counter = of(&parent, Kind::Count)?.name;
        let event = self.rng.pick(&["INSERT", "DELETE"]);
        let row = if event == "INSERT" { "NEW" } else { "OLD" };
        Some(format!(
            "CREATE TRIGGER counts AFTER {event} ON \"{}\" BEGIN UPDATE \"{}\" SET {counter} = {counter} + 1 \
             WHERE id = {row}.{reference}; END",
            child.name, parent.name
        ))
    }

    /// A column that refers to another table: its table, its name, and that other one.
    pub(super) fn pair(&mut self) -> Option<((usize, String), usize)> {
        let mut pairs = Vec::new();
        for (at, relation) in self.relations.iter().enumerate() {
            for column in relation.columns.iter().filter(|_| relation.is_table) {
                if let Some(parent) = column.refers
                    && self.relations[parent].columns[0].name == "id"
                {
                    pairs.push(((at, column.name.clone()), parent));
                }
            }
        }
        (!pairs.is_empty()).then(|| self.rng.pick(&pairs))
    }

    fn view(&mut self) -> String {
        self.named.clear();
        let select = match self.rng.below(3) {
            0 => self.grouped(&[], 0),
            _ => self.plain(&[], 0),
        };
        self.offer("overview", &select.columns);
        format!("CREATE VIEW overview AS {}", select.text)
    }
}
