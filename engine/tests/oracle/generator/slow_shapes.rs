//! The shapes that the gate rewrites for speed, with the indexes that make its rules apply.

use super::expressions::where_of;
use super::queries::Select;
use super::{Field, Generator, Kind, Relation};

impl Generator {
    /// More indexes, so that most columns lead one.
    pub(super) fn more_indexes(&mut self) -> Vec<String> {
        let mut indexes = Vec::new();
        for table in self.relations.clone().iter().filter(|r| r.is_table) {
            for column in table.columns.iter().filter(|_| self.rng.chance(50)) {
                let (table, name) = (&table.name, &column.name);
                indexes.push(format!(
                    "CREATE INDEX by_{table}_{name} ON \"{table}\" ({name})"
                ));
            }
            let (name, table) = (self.rng.pick(&table.columns).name, &table.name);
            indexes.push(format!(
                "CREATE INDEX some_{table} ON \"{table}\" ({name}) WHERE {name} IS NOT NULL"
            ));
        }
        indexes
    }

    pub(super) fn slow_shape(&mut self) -> String {
        match self.rng.below(125) {
            0..20 => self.membership(),
            20..46 => self.over_subquery(),
            46..50 => self.listed_row_ids(),
            50..58 => self.union_page(),
            58..62 => self.extremes(),
            62..72 => self.keyset(),
            72..84 => self.first_rows(),
            84..88 => self.prefix(),
            88..95 => self.ranged_join(),
            95..115 => self.lookup(),
            115..120 => self.partition(),
            _ => self.above_average(),
        }
    }

    fn any_table(&mut self) -> (String, Vec<Field>) {
        let tables: Vec<Relation> = self
            .relations
            .iter()
            .filter(|r| r.is_table)
            .cloned()
            .collect();
        let table = self.rng.pick(&tables);
        self.table_source(&table)
    }

    fn maybe_where(&mut self, fields: &[Field]) -> String {
        let conditions = self.rng.chance(40).then(|| self.condition(fields, 0));
        where_of(conditions.as_slice())
    }

    fn direction(&mut self) -> &'static str {
        self.rng
            .pick(&["", " DESC", " DESC", " NULLS LAST", " DESC NULLS FIRST"])
    }

    fn limit(&mut self) -> String {
        let offset = self
            .rng
            .pick(&["", "", " OFFSET 0", " OFFSET 2", " OFFSET -1"]);
        format!(
            "LIMIT {}{offset}",
            self.rng.pick(&["1", "2", "3", "5", "0", "-1", "'2'"])
        )
    }

    fn membership(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (inner, theirs) = self.any_table();
        let (a, b) = (self.rng.pick(&fields), self.rng.pick(&fields));
        let (x, y) = (
            self.field(&theirs, &[a.kind, Kind::Any]).text,
            self.field(&theirs, &[b.kind]).text,
        );
        let (not, filter) = (self.rng.pick(&["", "NOT "]), self.maybe_where(&theirs));
        let collate = self.rng.pick(&["", "", "", "", " COLLATE NOCASE"]);
        let test = match self.rng.below(8) {
            0 | 1 => {
                let mut list: Vec<String> = (0..3).map(|_| self.comparand(a.kind)).collect();
                list.push(self.value(a.kind));
                list.extend((100..132).map(|filler| filler.to_string()));
                format!("{} {not}IN ({})", a.text, list.join(", "))
            }
            2 => format!(
                "({}, {}) {not}IN (SELECT {x}, {y} FROM {inner}{filter})",
                a.text, b.text
            ),
            3 => {
                let mut row = || format!("({}, {})", self.comparand(a.kind), self.value(b.kind));
                format!(
                    "({}, {}) {not}IN (VALUES {}, {})",
                    a.text,
                    b.text,
                    row(),
                    row()
                )
            }
            4 => {
                let operator = self
                    .rng
                    .pick(&["UNION", "UNION ALL", "EXCEPT", "INTERSECT"]);
                format!(
                    "{} {not}IN (SELECT {x} FROM {inner}{filter} {operator} SELECT {x} FROM {inner} WHERE {y} IS NULL)",
                    a.text
                )
            }
            5 => format!(
                "{} {not}IN (SELECT {x} FROM {inner} ORDER BY {x} DESC LIMIT 3)",
                a.text
            ),
            _ => format!(
                "{}{collate} {not}IN (SELECT {x} FROM {inner}{filter})",
                a.text
            ),
        };
        match self.rng.below(4) {
            0 => format!("SELECT {}, {test} FROM {table}", a.text),
            1 => format!(
                "SELECT * FROM {table} WHERE NOT ({test}) OR {}",
                self.condition(&fields, 0)
            ),
            _ => format!("SELECT * FROM {table} WHERE {test}"),
        }
    }

    fn lookup(&mut self) -> String {
        let (table, fields) = self.any_table();
        format!("SELECT * FROM {table} WHERE {}", self.lookup_test(&fields))
    }

    pub(super) fn slow_write(&mut self) -> String {
        // The target keeps its name, because its alias would need AS.
        self.style.own_names = true;
        let (table, fields) = self.any_table();
        let (test, column) = (self.lookup_test(&fields), self.quoted(&fields[0].name));
        match self.rng.chance(50) {
            true => {
                format!("UPDATE {table} SET {column} = {column} WHERE {test} RETURNING {column}")
            }
            false => format!("DELETE FROM {table} WHERE {test}"),
        }
    }

    /// The first two columns are the primary key of some tables.
    fn lookup_test(&mut self, fields: &[Field]) -> String {
        let (inner, theirs) = self.any_table();
        let (a, b) = match (fields, self.rng.chance(70)) {
            ([a, b, ..], true) => (a.clone(), b.clone()),
            _ => (self.rng.pick(fields), self.rng.pick(fields)),
        };
        let [p, q, r, s] = [a.kind, b.kind, a.kind, b.kind].map(|kind| self.comparand(kind));
        let [x, y] = [a.kind, b.kind].map(|kind| self.field(&theirs, &[kind]).text);
        let (a, b, not) = (a.text, b.text, self.rng.pick(&["", "NOT "]));
        match self.rng.below(7) {
            0 => format!("({a}) = ({p}) OR ({b}) IN ({q}, {s})"),
            1 => format!("{a} = {p} AND {b} IN ({q}, {s}, 1, '2', NULL)"),
            2 => format!("{a} = {p} AND {b} = {q} OR {a} = {r} AND {b} = {s}"),
            3 => format!("({a}, {b}) IN (({p}, {q}), ({r}, {s}))"),
            4 => format!("({a}, {b}) IN (SELECT {x}, {y} FROM {inner})"),
            5 => format!("{a} = {p} AND ({b}) IN (SELECT {y} FROM {inner})"),
            _ => format!("{a} = {p} AND {a} {not}IN (SELECT {x} FROM {inner})"),
        }
    }

    fn partition(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (a, b) = (self.rng.pick(&fields), self.rng.pick(&fields).text);
        let (value, a) = (self.comparand(a.kind), a.text);
        let by = self.rng.pick(&[a.clone(), format!("{b}, {a}"), b]);
        format!(
            "SELECT * FROM (SELECT {a} AS k, count(*) OVER (PARTITION BY {by}) AS n FROM {table}) WHERE k >= {value}"
        )
    }

    fn listed_row_ids(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (a, b) = (self.rng.pick(&fields), self.rng.pick(&fields));
        let (x, y) = (self.comparand(a.kind), self.comparand(b.kind));
        let (key, last) = (&fields[0].text, self.comparand(fields[0].kind));
        format!(
            "SELECT * FROM {table} WHERE {} = {x} AND {key} IN (1, 2, '3', 4.0, 5, 6, {last}) AND ({y} = {})",
            a.text, b.text
        )
    }

    /// A subquery or WITH table, joined and filtered. Half of the statements leave the tables' names out.
    fn over_subquery(&mut self) -> String {
        let Select { text, columns } = match self.rng.below(10) {
            0..2 => self.grouped(&[], 0),
            2 => self.compound_table(0),
            _ => self.plain(&[], 0),
        };
        let relations = self.relations.len();
        (0..3).for_each(|_| self.offer("part", &columns));
        let main = match self.rng.below(4) {
            0 => self.grouped(&[], 0),
            _ => self.plain(&[], 1),
        };
        let main = if self.rng.chance(40) {
            self.ordered(main)
        } else {
            main
        };
        self.relations.truncate(relations);
        if self.rng.chance(50) {
            return format!("WITH {} AS ({text}) {}", self.quoted("part"), main.text);
        }
        let field = |column: &super::Column| Field {
            text: self.quoted(&column.name),
            name: column.name.clone(),
            kind: column.kind,
            affinity: column.affinity,
        };
        let fields: Vec<Field> = columns.iter().map(field).collect();
        let (shown, depth) = (self.rng.pick(&fields).text, self.rng.below(2));
        let shown = self.rng.pick(&[
            "*".to_owned(),
            shown.clone(),
            format!("count({shown})"),
            format!("DISTINCT {shown}"),
        ]);
        format!(
            "SELECT {shown} FROM ({text}) WHERE {}",
            self.condition(&fields, depth)
        )
    }

    fn union_page(&mut self) -> String {
        let kind = self
            .rng
            .pick(&[Kind::Id, Kind::Day, Kind::Name, Kind::Count]);
        let mut arm = || {
            let (table, fields) = self.any_table();
            let (key, other) = (
                self.field(&fields, &[kind]).text,
                self.field(&fields, &[Kind::Id]).text,
            );
            format!(
                "SELECT {key} AS k, {other} AS o FROM {table}{}",
                self.maybe_where(&fields)
            )
        };
        let arms = format!("{} UNION ALL {}", arm(), arm());
        format!(
            "{arms} ORDER BY k{}, 2{} {}",
            self.direction(),
            self.direction(),
            self.limit()
        )
    }

    fn extremes(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (a, b) = (self.rng.pick(&fields).text, self.rng.pick(&fields).text);
        match self.rng.below(3) {
            0 => format!("SELECT coalesce(max({a}), 0) + 1 FROM {table}"),
            1 => format!("SELECT min({a}), max({b}) FROM {table}"),
            _ => format!("SELECT max({a}) = 'ann', max({a}) > '3' FROM {table}"),
        }
    }

    fn keyset(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (a, b) = (self.rng.pick(&fields), self.rng.pick(&fields));
        let (first, second, last) = (
            self.comparand(a.kind),
            self.comparand(a.kind),
            self.comparand(b.kind),
        );
        let second = self
            .rng
            .pick(&[first.clone(), first.clone(), second, "NULL".to_owned()]);
        let (a, b, operator) = (a.text, b.text, self.rng.pick(&["<", ">", "<=", ">="]));
        let test = match self.rng.below(3) {
            0 => format!("({a}, {b}) {operator} ({first}, {last})"),
            1 => format!("{a} = {first} AND {b} {operator} {last} OR {second} {operator} {a}"),
            _ => format!("{a} {operator} {first} OR ({a} = {second} AND {b} {operator} {last})"),
        };
        format!("SELECT {a}, {b} FROM {table} WHERE {test}")
    }

    fn first_rows(&mut self) -> String {
        let (table, fields) = self.any_table();
        let (first, filter) = (self.rng.pick(&fields).text, self.maybe_where(&fields));
        let order = format!("ORDER BY {first}{}", self.direction());
        if self.rng.chance(25) {
            let other = self.rng.pick(&fields).text;
            return format!(
                "SELECT {first}, max({other}) FROM {table}{filter} GROUP BY {first} {order} {}",
                self.limit()
            );
        }
        let rest: Vec<&str> = fields
            .iter()
            .rev()
            .map(|field| field.text.as_str())
            .collect();
        format!(
            "SELECT * FROM {table}{filter} {order}, {} {}",
            rest.join(", "),
            self.limit()
        )
    }

    fn prefix(&mut self) -> String {
        let (table, fields) = self.any_table();
        let name = self.field(&fields, &[Kind::Name, Kind::State]).text;
        if self.rng.chance(50) {
            // The rule treats a computed pattern as it does a parameter.
            let tests = [
                "GLOB ('A' || '*')",
                "GLOB ('Zo' || '?')",
                "GLOB ('*' || 'n')",
                "GLOB (5 + 5)",
                "GLOB NULL",
                "LIKE ('a' || '%')",
                "LIKE ('%' || 'n')",
            ];
            return format!(
                "SELECT * FROM {table} WHERE {name} {}",
                self.rng.pick(&tests)
            );
        }
        let patterns = [
            "'a%'",
            "'AN_'",
            "'Zo%'",
            "'zoë%'",
            "'ZOË'",
            "'%n'",
            "''",
            "'1%'",
            "10",
            "'O''%'",
            r"'a\_%' ESCAPE '\'",
            "'ab%' ESCAPE 'b'",
        ];
        format!(
            "SELECT {name} FROM {table} WHERE {name} LIKE {} ORDER BY {name}, {name} COLLATE BINARY",
            self.rng.pick(&patterns)
        )
    }

    fn ranged_join(&mut self) -> String {
        let ((one, left), (other, right)) = (self.any_table(), self.any_table());
        let (key, link) = (
            self.field(&left, &[Kind::Id]).text,
            self.field(&right, &[Kind::Id]).text,
        );
        let (by, operator) = (self.rng.pick(&right), self.rng.pick(&["<", ">="]));
        format!(
            "SELECT * FROM {one} JOIN {other} ON {link} = {key} WHERE {} {operator} {}",
            by.text,
            self.comparand(by.kind)
        )
    }

    fn above_average(&mut self) -> String {
        let ((outer, left), (inner, right)) = (self.any_table(), self.any_table());
        let key = self.rng.pick(&left);
        let link = self.field(&right, &[key.kind]).text;
        let (value, counted) = (self.rng.pick(&left).text, self.rng.pick(&right).text);
        format!(
            "SELECT * FROM {outer} WHERE {value} >= (SELECT count({counted}) FROM {inner} WHERE {link} = {})",
            key.text
        )
    }
}
