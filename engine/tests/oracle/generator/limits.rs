//! Compounds that have a LIMIT and mostly no ORDER BY.
//!
//! SQLite returns the rows of UNION, EXCEPT and INTERSECT sorted, and those of UNION ALL one SELECT after the other. The
//! latter read their tables in order here, so that the queries have a single answer.

use super::{Case, Generator, Kind};

const READS: usize = 12;

impl Case {
    /// An ordinary schema, of which only limited compounds are asked.
    pub fn limits(seed: u64) -> Self {
        let mut generator = Generator::new(seed);
        let (tables, objects) = generator.schema();
        let read = |_| {
            generator.begin_statement();
            let sql = generator.limited_compound();
            generator.question(sql)
        };
        Self {
            tables,
            objects,
            reads: (0..READS).map(read).collect(),
            ..Self::default()
        }
    }
}

impl Generator {
    fn limited_compound(&mut self) -> String {
        let is_wide = self.rng.chance(35);
        let compound = match is_wide {
            true => self
                .compound(1, super::affinity::unify)
                .text
                .replace(" UNION ALL ", " UNION "),
            false => self.compound_of_keys(),
        };
        let order = self.rng.pick(&["", "", "", "", "", " ORDER BY 1 DESC"]);
        // With a subquery in its LIMIT, a compound numbers columns of the same name, as the manual says.
        let computed = if is_wide { "1 + 1" } else { "(SELECT 2)" };
        let limit = self
            .rng
            .pick(&["0", "1", "1", "2", "3", "5", "-1", computed]);
        let offset = self.rng.pick(&["", "", " OFFSET 1", " OFFSET 3"]);
        format!("{compound}{order} LIMIT {limit}{offset}")
    }

    fn compound_of_keys(&mut self) -> String {
        let mut text = self.select_of_keys();
        for _ in 0..=self.rng.below(3) {
            let operators = [
                "UNION",
                "UNION",
                "UNION ALL",
                "UNION ALL",
                "EXCEPT",
                "INTERSECT",
            ];
            let operator = self.rng.pick(&operators);
            // A LIMIT cannot follow VALUES, so the compound grows at its start.
            let first = match self.rng.below(10) {
                0 => "VALUES (4)".to_owned(),
                1 => "VALUES (3), (1), (5)".to_owned(),
                _ => self.select_of_keys(),
            };
            text = format!("{first} {operator} {text}");
        }
        text
    }

    /// The engine counts the rows of each of these forms at another place.
    fn select_of_keys(&mut self) -> String {
        let relation = self.relation();
        let (table, fields) = self.table_source(&relation);
        let keys = format!(
            "(SELECT CAST({} AS INTEGER) AS k FROM {table} ORDER BY 1 LIMIT 20)",
            fields[0].text
        );
        match self.rng.below(8) {
            0 => format!("SELECT {}", 1 + self.rng.below(6)),
            1 => format!("SELECT count(*) FROM {table}"),
            2 => format!("SELECT max(k) FROM {keys} WHERE {}", self.rng.below(2)),
            3 => format!("SELECT row_number() OVER () FROM {table}"),
            4 => format!("SELECT DISTINCT k FROM {keys}"),
            5 => format!("SELECT k FROM {keys} GROUP BY 1"),
            _ => format!("SELECT k FROM {keys} WHERE k > {}", self.literal(Kind::Id)),
        }
    }
}
