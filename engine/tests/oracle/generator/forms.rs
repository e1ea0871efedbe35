//! Forms that the engine alone rejects, and statements that depend on the order of a WITHOUT ROWID table.
//!
//! They have cases of their own, so that the seeds of the others stay what they are.

use super::{Case, Field, Generator, Kind, Relation};
use crate::script::{Question, Table};

const READS: usize = 12;
const WRITES: usize = 10;
const WORDS: &[&str] = &["ann", "bob", "open", "done"];

impl Case {
    /// An ordinary schema with a list, an FTS5 table and a log.
    pub fn forms(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let (mut tables, mut objects) = generator.schema();
        tables.push(generator.list());
        objects.extend(generator.objects_of_forms());
        let mut ask = |make: fn(&mut Generator) -> String| {
            generator.begin_statement();
            let sql = make(&mut generator);
            generator.question(sql)
        };
        Self {
            tables,
            objects,
            reads: (0..READS).map(|_| ask(Generator::read_of_form)).collect(),
            writes: (0..WRITES).map(|_| ask(Generator::write_of_form)).collect(),
            checks: vec![Question::plain("SELECT rowid, * FROM seen")],
            has_variants: false,
        }
    }
}

impl Generator {
    fn list(&mut self) -> Table {
        let mut rows: Vec<Vec<String>> = (1..8)
            .map(|n| [n % 2, n / 2, n, n].map(|it| it.to_string()).into())
            .collect();
        self.rng.shuffle(&mut rows);
        let key = self.rng.pick(&["g, pos", "pos, g", "g, pos DESC", "n"]);
        Table {
            name: "list".into(),
            columns: ["g", "pos", "n", "was"]
                .map(|name| (name.into(), "INT".into()))
                .into(),
            rules: vec![format!("PRIMARY KEY ({key})")],
            options: "WITHOUT ROWID",
            rows,
        }
    }

    fn objects_of_forms(&mut self) -> Vec<String> {
        let mut objects: Vec<String> = [
            "CREATE TABLE seen (what)",
            "CREATE TABLE signal (n)",
            "CREATE VIRTUAL TABLE texts USING fts5(a, b)",
            "CREATE VIEW passed AS SELECT rowid AS id, a, b, texts FROM texts",
        ]
        .map(String::from)
        .into();
        for _ in 0..4 {
            let [a, b, c] = [(); 3].map(|()| self.rng.pick(WORDS));
            objects.push(format!("INSERT INTO texts VALUES ('{a} {b}', '{c}')"));
        }
        for event in ["UPDATE", "DELETE"] {
            if self.rng.chance(50) {
                objects.push(format!("CREATE TRIGGER list_{event} AFTER {event} ON list BEGIN INSERT INTO seen VALUES (old.was); END"));
            }
        }
        self.begin_statement();
        objects.push(format!("CREATE VIEW formed AS {}", self.form()));
        self.begin_statement();
        let (upsert, filter) = (self.upsert_with_subqueries(1), self.filter_of_list());
        objects.push(format!("CREATE TRIGGER signalled AFTER INSERT ON signal BEGIN {upsert}; INSERT INTO seen SELECT was FROM list WHERE {filter}; END"));
        if self.rng.chance(40) {
            let filter = self.filter_of_list();
            objects.push(format!("CREATE TRIGGER shifts BEFORE INSERT ON signal BEGIN UPDATE list SET pos = pos - new.n, n = n - 1 WHERE {filter}; END"));
        }
        objects
    }

    /// A table under its own name.
    fn named_table(&mut self) -> (Relation, String, Vec<Field>) {
        let tables = Vec::from_iter(self.relations.iter().filter(|it| it.is_table).cloned());
        let table = self.rng.pick(&tables);
        self.named.push(table.name.clone());
        let name = self.quoted(&table.name);
        let fields = self.fields_under(&name, &table);
        (table, name, fields)
    }

    fn fields_under(&self, name: &str, table: &Relation) -> Vec<Field> {
        let fields = table.columns.iter().map(|column| Field {
            text: format!("{name}.{}", self.quoted(&column.name)),
            name: column.name.clone(),
            kind: column.kind,
            affinity: column.affinity,
        });
        fields.collect()
    }

    fn read_of_form(&mut self) -> String {
        match self.rng.chance(10) {
            true => "SELECT * FROM formed".into(),
            false => self.form(),
        }
    }

    fn form(&mut self) -> String {
        let (_, name, fields) = self.named_table();
        let [x, y] = [(); 2].map(|()| self.rng.pick(&fields));
        let (one, other) = (self.comparand(x.kind), self.comparand(y.kind));
        let (x, y, id, filter) = (x.text, y.text, &fields[0].text, self.condition(&fields, 1));
        let (value, _) = self.scalar(&fields, 1);
        let operator = self
            .rng
            .pick(&["UNION", "UNION ALL", "EXCEPT", "INTERSECT"]);
        let with = format!("WITH c AS (SELECT {x} AS v FROM {name} WHERE {filter})");
        match self.rng.below(9) {
            0 => format!(
                "SELECT +(SELECT {id} {operator} SELECT n FROM list ORDER BY 1 DESC) FROM {name}"
            ),
            1 => format!(
                "SELECT {id} FROM {name} WHERE EXISTS (SELECT {x} WHERE {filter} {operator} SELECT {value})"
            ),
            2 => {
                format!("{with} SELECT {id}, {y} IN c FROM {name} WHERE {one} NOT IN c OR {x} IN c")
            }
            3 => format!(
                "{with} SELECT n FROM list {operator} SELECT 2 ORDER BY 1 LIMIT (SELECT count(v) FROM c)"
            ),
            4 => format!(
                "SELECT {id}, CASE ({x}, {y}) WHEN ({one}, {y}) THEN 1 WHEN ({value}, {other}) THEN 2 END FROM {name}"
            ),
            5 => format!(
                "SELECT {id}, ({x}, {y}) BETWEEN ({one}, {other}) AND ({y}, {x}) FROM {name}"
            ),
            6 => format!(
                "WITH c AS MATERIALIZED (SELECT random() AS r, {value} AS v FROM {name} WHERE {filter}) SELECT a.v FROM c a JOIN c b ON a.r = b.r"
            ),
            7 => format!(
                "SELECT v FROM (SELECT {id} AS v FROM {name}) UNION ALL SELECT {x} FROM {name} ORDER BY 1"
            ),
            _ => {
                let source = self
                    .rng
                    .pick(&["passed", "c", "(SELECT * FROM c WHERE id > 1)"]);
                let (column, word) = (self.rng.pick(&["a", "b", "texts"]), self.rng.pick(WORDS));
                format!(
                    "WITH c AS (SELECT * FROM passed) SELECT s.id, s.a FROM {source} s WHERE s.{column} MATCH '{word}'"
                )
            }
        }
    }

    fn write_of_form(&mut self) -> String {
        let filter = self.filter_of_list();
        match self.rng.below(12) {
            0..4 => {
                let rows = 1 + self.rng.below(3);
                self.upsert_with_subqueries(rows)
            }
            4 | 5 => "INSERT INTO signal VALUES (1), (2)".into(),
            6 => format!("DELETE FROM list WHERE was > 4 AND {filter}"),
            7 => format!("INSERT INTO seen SELECT was FROM list WHERE {filter}"),
            _ => {
                let or = self.rng.pick(&["", "", "OR REPLACE ", "OR IGNORE "]);
                let set = self.rng.pick(&[
                    "@ = @ - 1",
                    "@ = @ + 1",
                    "@ = 9",
                    "@ = (SELECT max(@) FROM list) - @",
                ]);
                let set = set.replace('@', self.rng.pick(&["g", "pos", "pos", "n"]));
                format!("UPDATE {or}list SET {set} WHERE {filter}")
            }
        }
    }

    fn filter_of_list(&mut self) -> String {
        let column = self.rng.pick(&["g", "pos", "n", "was"]);
        let test = self
            .rng
            .pick(&["= 1", "> 0", "< 5", "<> 2", "IN (3, 1, 2)", "% 2"]);
        format!("{column} {test}")
    }

    fn upsert_with_subqueries(&mut self, rows: usize) -> String {
        let (table, name, mut fields) = self.named_table();
        if !table.is_keyed {
            return format!("INSERT INTO seen VALUES ({})", self.literal(Kind::Id));
        }
        let row = |_| {
            let values = table.columns.iter().map(|it| self.literal(it.kind));
            format!("({})", Vec::from_iter(values).join(", "))
        };
        let rows = Vec::from_iter((0..rows).map(row)).join(", ");
        // SQLite has not yet converted the other columns when the row id conflicts.
        let proposed = self.fields_under("excluded", &table).into_iter().take(1);
        // Only SQLite 3.55 gives `excluded` the table's types, so `sql/valid/excluded.rs` compares those.
        fields.extend(proposed.map(|field| Field {
            text: format!("coalesce({}, NULL)", field.text),
            affinity: None,
            ..field
        }));
        let (_, column) = self.plain_column(&table);
        let ((value, _), filter) = (self.scalar(&fields, 1), self.condition(&fields, 1));
        let (id, column) = (
            self.quoted(&table.columns[0].name),
            self.quoted(&column.name),
        );
        format!(
            "INSERT INTO {name} VALUES {rows} ON CONFLICT ({id}) DO UPDATE SET {column} = {value} WHERE {filter}"
        )
    }
}
