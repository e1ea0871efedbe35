//! Statements whose effect does not depend on the plan. Values are few, so that they collide.

use super::schema::TARGETS;
use crate::generator::Rng;

const PARAMETERS: [&str; 9] = ["?", "?", "?2", "?6", ":a", "@a", "$b", ":1", "$c::d(e)"];
const OTHERS: [&str; 16] = [
    "UPDATE b SET v = s.n FROM (SELECT id, rank() OVER (ORDER BY id) n FROM a) s WHERE s.id = b.id AND b.id = ?2",
    "BEGIN",
    "BEGIN IMMEDIATE",
    "SAVEPOINT s",
    "ROLLBACK TO s",
    "RELEASE s",
    "ROLLBACK",
    "SELECT changes(), total_changes( ), last_insert_rowid() AS id, :a + ?",
    "INSERT INTO log VALUES ('asked', last_insert_rowid(), changes())",
    "SELECT rowid, k FROM f",
    "SELECT DISTINCT(k), (rowid) FROM f",
    "INSERT INTO f (k) VALUES (?), (?)",
    "REPLACE INTO f (rowid, k) SELECT row_number() OVER (ORDER BY id) + 1, k FROM a",
    "UPDATE f SET k = @k WHERE rowid > 2",
    "DELETE FROM f WHERE rowid IN (SELECT k FROM b ORDER BY -id LIMIT 2)",
    "INSERT INTO f (f) VALUES ('integrity-check')",
];

/// One line of a script.
pub fn turn(rng: &mut Rng) -> String {
    let session = rng.pick(&["", "B: "]);
    match rng.below(20) {
        0..2 => return format!("{session}COMMIT"),
        2 => return format!("{session}{}", query(rng)),
        3..6 => return format!("{session}{}", rng.pick(&OTHERS)),
        _ => {}
    }
    let table = rng.pick(&TARGETS);
    let head = rng.pick(&[
        "",
        "",
        "/* INSERT OR FAIL */ ",
        "WITH n AS (SELECT 'ON CONFLICT DO UPDATE') ",
    ]);
    let returning = match table != "w" && rng.chance(20) {
        true => rng.pick(&[
            " RETURNING *",
            " RETURNING (id), ((K)), +v",
            " RETURNING k+ :r, v AS x",
            " RETURNING id, last_insert_rowid()",
        ]),
        false => "",
    };
    let write = Writer { rng, row: None }.write(table);
    format!("{session}{head}{write}{returning}")
}

/// A query for the names of its columns.
fn query(rng: &mut Rng) -> String {
    let mut column = || {
        let name = rng.pick(&["k", "K", "t.v", "\"id\"", "t.[V]"]);
        let forms = [
            "#",
            "(#)",
            "(( # ))",
            "+#",
            "(#) x",
            "(#)  +1",
            "(# COLLATE NOCASE)",
        ];
        rng.pick(&forms).replace('#', name)
    };
    let columns = format!("{}, {}", column(), column());
    let distinct = rng.pick(&["", "DISTINCT "]);
    let rest = rng.pick(&["", " WHERE id > ?", " UNION SELECT 1, 2"]);
    format!(
        "SELECT {distinct}{columns} FROM {} t{rest}",
        rng.pick(&TARGETS)
    )
}

pub struct Writer<'r> {
    pub rng: &'r mut Rng,
    /// NEW or OLD, in a trigger.
    pub row: Option<&'static str>,
}

impl Writer<'_> {
    pub fn write(&mut self, table: &str) -> String {
        let or = match self.rng.below(16) {
            0..3 => " OR IGNORE",
            3..6 => " OR REPLACE",
            6..8 => " OR FAIL",
            8 => self.rng.pick(&[" OR ABORT", " OR ROLLBACK"]),
            _ => "",
        };
        match self.rng.below(10) {
            0..2 if table != "w" && or != " OR IGNORE" => {
                let target = self.rng.pick(&["", "(id) "]);
                let action = match self.rng.below(5) {
                    0 => "NOTHING".to_owned(),
                    1 => "UPDATE SET v = excluded.v WHERE k > 2".to_owned(),
                    2 => "UPDATE SET v = (SELECT v FROM a WHERE a.id <= excluded.k ORDER BY -a.id LIMIT 1)".to_owned(),
                    _ => format!("UPDATE SET {}", self.assignment()),
                };
                format!(
                    "INSERT{or} INTO {table} {} ON CONFLICT {target}DO {action}",
                    self.rows()
                )
            }
            0..5 => format!("INSERT{or} INTO {table} {}", self.rows()),
            5..8 => format!(
                "UPDATE{or} {table} SET {} WHERE {}",
                self.assignment(),
                self.filter(table)
            ),
            _ => format!("DELETE FROM {table} WHERE {}", self.filter(table)),
        }
    }

    fn rows(&mut self) -> String {
        let source = self.rng.pick(&TARGETS);
        match self.rng.below(8) {
            0 => format!(
                "SELECT id + {}, row_number() OVER (ORDER BY id) + {}, v FROM {source} WHERE id < 5",
                self.value(),
                self.value()
            ),
            1 => format!(
                "SELECT {}, k + 3, v FROM {source} WHERE 1 ORDER BY -id LIMIT 2",
                self.id()
            ),
            _ => {
                let rows = (0..=self.rng.below(3)).map(|_| {
                    format!(
                        "({}, {}, {})",
                        self.id(),
                        self.value(),
                        self.rng.below(5) + 1
                    )
                });
                format!("VALUES {}", rows.collect::<Vec<_>>().join(", "))
            }
        }
    }

    fn assignment(&mut self) -> String {
        let left = self
            .rng
            .pick(&["k =", "k = k +", "v =", "v =", "id = id +"]);
        format!("{left} {}", self.value())
    }

    fn filter(&mut self, table: &str) -> String {
        let (source, value) = (self.rng.pick(&TARGETS), self.value());
        match self.rng.below(7) {
            0 => format!("id = (SELECT id FROM {source} ORDER BY -id LIMIT 1)"),
            // It may be WITHOUT ROWID, and a trigger then visits its rows in another order.
            _ if table == "d" => format!("id = {value}"),
            1 => format!(
                "id IN (SELECT id FROM (SELECT id, row_number() OVER (ORDER BY id) n FROM {source}) WHERE n > {value})"
            ),
            2 => format!("id > {value}"),
            3 => format!("id > 0 AND +v = {value}"),
            _ => format!("id = {value}"),
        }
    }

    fn id(&mut self) -> String {
        match self.rng.chance(40) {
            true => "NULL".to_owned(),
            false => self.value(),
        }
    }

    fn value(&mut self) -> String {
        match (self.rng.below(40), self.row) {
            (0, _) => "NULL".to_owned(),
            (1, _) => self.rng.pick(&["'x'", "'3'", "2.0"]).to_owned(),
            (12, None) => "last_insert_rowid()".to_owned(),
            (2..16, Some(row)) => format!("{row}.{}", self.rng.pick(&["k", "v"])),
            (2..12, None) => self.rng.pick(&PARAMETERS).to_owned(),
            _ => (1 + self.rng.below(9)).to_string(),
        }
    }
}
