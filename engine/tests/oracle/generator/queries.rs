//! Whole SELECTs. Outputs are mostly called `c1`, `c2` and so on, so that any of them can be a subquery, a view or a
//! table expression of another. Some that are a plain column keep its name, as people write it.

use super::affinity::{self, Arm};
use super::expressions::where_of;
use super::{Column, Field, Generator, Kind};

/// A SELECT and what its outputs are about.
pub(super) struct Select {
    pub text: String,
    pub columns: Vec<Column>,
}

impl Generator {
    /// Any query, mostly in an order and cut to a page.
    pub(super) fn query(&mut self) -> String {
        let select = match self.rng.below(100) {
            0..30 => self.plain(&[], 2),
            30..38 => self.crowded(),
            38..62 => self.grouped(&[], 2),
            62..74 => self.windowed(1),
            74..82 => self.compound(1, |_| ()),
            82..94 => return self.with(),
            94..97 => self.recursive(),
            _ => self.latest(),
        };
        match self.rng.chance(45) {
            true => self.ordered(select).text,
            false => select.text,
        }
    }

    pub(super) fn plain(&mut self, outer: &[Field], depth: usize) -> Select {
        let mut from = self.from(3, outer, depth);
        if self.rng.chance(45) {
            from.conditions
                .push(self.condition(&from.fields, depth.max(1)));
        }
        let outputs = (0..1 + self.rng.below(4)).map(|_| match self.rng.below(10) {
            0..6 => {
                let field = self.rng.pick(&from.fields);
                (field.text, field.kind)
            }
            6..8 if depth > 0 => self.scalar(&from.fields, 1),
            _ => self.any(&from.fields, depth),
        });
        let outputs: Vec<_> = outputs.collect();
        let distinct = if self.rng.chance(12) { "DISTINCT " } else { "" };
        let filter = where_of(&from.conditions);
        let rest = format!("{}{filter}", from.text);
        self.select_of(&format!("SELECT {distinct}"), outputs, &from.fields, &rest)
    }

    /// Tables joined by their keys, and subqueries about them: where plans go astray.
    fn crowded(&mut self) -> Select {
        let mut from = self.from(0, &[], 1);
        for _ in 0..1 + self.rng.below(3) {
            self.join(&mut from, false, 0);
        }
        for _ in 0..2 + self.rng.below(2) {
            let asking = self.asking(&from.fields);
            from.conditions.push(asking);
        }
        let fields = from.fields.iter().filter(|field| field.kind == Kind::Id);
        let outputs = fields.map(|field| (field.text.clone(), field.kind));
        let rest = format!("{}{}", from.text, where_of(&from.conditions));
        select(
            "SELECT ",
            outputs
                .take(4)
                .chain([("1".to_owned(), Kind::Count)])
                .collect(),
            &rest,
        )
    }

    /// A SELECT whose outputs may keep the names of their columns.
    pub(super) fn select_of(
        &mut self,
        verb: &str,
        outputs: Vec<(String, Kind)>,
        fields: &[Field],
        rest: &str,
    ) -> Select {
        let mut select = select(verb, outputs.clone(), rest);
        if self.rng.chance(65) {
            return select;
        }
        let mut texts = Vec::new();
        for (at, (text, _)) in outputs.iter().enumerate() {
            let field = fields.iter().find(|field| field.text == *text);
            let name = field.map(|field| field.name.clone()).unwrap_or_default();
            let mut columns = select.columns.iter();
            let is_free = !columns.any(|column| column.name.eq_ignore_ascii_case(&name));
            if field.is_some() && is_free && self.rng.chance(80) {
                select.columns[at].name = name;
                texts.push(text.clone());
            } else {
                texts.push(format!("{text} AS {}", select.columns[at].name));
            }
        }
        select.text = format!("{verb}{} FROM {rest}", texts.join(", "));
        select
    }

    /// The same in an order, and often only a page of it.
    pub(super) fn ordered(&mut self, select: Select) -> Select {
        // A name that was not given may mean several columns.
        let given = select.columns.iter().enumerate();
        let mut columns: Vec<String> = given
            .map(|(at, column)| match format!("c{}", at + 1) {
                given if given == column.name => given,
                _ => (at + 1).to_string(),
            })
            .collect();
        self.rng.shuffle(&mut columns);
        if self.rng.chance(15) {
            columns.truncate(1);
        }
        let directions = [
            "",
            "",
            "",
            " ASC",
            " DESC",
            " DESC",
            " NULLS LAST",
            " DESC NULLS FIRST",
        ];
        let terms: Vec<String> = columns
            .iter()
            .map(|column| format!("{column}{}", self.rng.pick(&directions)))
            .collect();
        let mut text = format!("{} ORDER BY {}", select.text, terms.join(", "));
        if self.rng.chance(50) {
            text.push_str(&format!(" LIMIT {}", 1 + self.rng.below(8)));
            if self.rng.chance(40) {
                text.push_str(&format!(" OFFSET {}", self.rng.below(4)));
            }
        }
        Select { text, ..select }
    }

    /// A compound for another SELECT to read.
    pub(super) fn compound_table(&mut self, depth: usize) -> Select {
        let mut select = self.compound(depth, affinity::unify);
        // SQLite 3.51 loses a WHERE when it merges a UNION ALL with such a join into its reader. An OFFSET prevents the merge.
        if select.text.contains(" RIGHT JOIN ") || select.text.contains(" FULL JOIN ") {
            select.text += " LIMIT -1 OFFSET 0";
        }
        select
    }

    pub(super) fn compound(&mut self, depth: usize, adjust: fn(&mut [Arm])) -> Select {
        let width = 1 + self.rng.below(3);
        let (mut arms, mut operators) = (vec![self.arm(width, depth)], Vec::new());
        for _ in 0..1 + self.rng.below(2) {
            let all = ["UNION", "UNION ALL", "UNION ALL", "INTERSECT", "EXCEPT"];
            operators.push(self.rng.pick(&all));
            arms.push(self.arm(width, depth));
        }
        adjust(&mut arms);
        let mut selects = arms.into_iter().map(|arm| {
            let outputs = arm.outputs.into_iter().map(|f| (f.text, f.kind));
            select("SELECT ", outputs.collect(), &arm.rest)
        });
        let mut whole = selects.next().expect("there are several");
        for (operator, next) in operators.iter().zip(selects) {
            whole.text = format!("{} {operator} {}", whole.text, next.text);
        }
        whole
    }

    fn arm(&mut self, width: usize, depth: usize) -> Arm {
        let mut from = self.from(1, &[], 0);
        if self.rng.chance(50) {
            from.conditions.push(self.condition(&from.fields, depth));
        }
        Arm {
            outputs: (0..width).map(|_| self.rng.pick(&from.fields)).collect(),
            rest: format!("{}{}", from.text, where_of(&from.conditions)),
            fields: from.fields,
        }
    }

    /// One or two table expressions, and a query that reads them like tables.
    fn with(&mut self) -> String {
        let relations = self.relations.len();
        let mut definitions = Vec::new();
        for name in ["recent", "chosen"].iter().take(1 + self.rng.below(2)) {
            let select = match self.rng.below(4) {
                0 => self.grouped(&[], 1),
                1 => self.compound_table(1),
                2 => self.windowed(0),
                _ => self.plain(&[], 1),
            };
            let how = self
                .rng
                .pick(&["", "", "", "MATERIALIZED ", "NOT MATERIALIZED "]);
            definitions.push(format!("{} AS {how}({})", self.quoted(name), select.text));
            // Twice, so that it is read more often than the others.
            self.offer(name, &select.columns);
            self.offer(name, &select.columns);
        }
        let main = match self.rng.below(3) {
            0 => self.grouped(&[], 1),
            _ => self.plain(&[], 1),
        };
        let main = if self.rng.chance(45) {
            self.ordered(main)
        } else {
            main
        };
        self.relations.truncate(relations);
        format!("WITH {} {}", definitions.join(", "), main.text)
    }

    /// A tree read from its root, or a row of numbers.
    fn recursive(&mut self) -> Select {
        let trees = self
            .relations
            .iter()
            .filter(|r| r.is_table && r.columns.iter().filter(|c| c.kind == Kind::Id).count() > 1);
        let trees: Vec<_> = trees.cloned().collect();
        let columns = numbered([Kind::Id, Kind::Count]);
        if trees.is_empty() || self.rng.chance(25) {
            let last = 2 + self.rng.below(6);
            let look = self.scalar(
                &[Field {
                    text: "n.c1".into(),
                    name: "c1".into(),
                    kind: Kind::Id,
                    affinity: None,
                }],
                0,
            );
            let text = format!(
                "WITH RECURSIVE n (c1) AS (SELECT 1 UNION ALL SELECT c1 + 1 FROM n WHERE c1 < {last}) \
                 SELECT c1, {} AS c2 FROM n",
                look.0
            );
            return Select { text, columns };
        }
        let table = self.rng.pick(&trees);
        let keys = table.columns.iter().filter(|c| c.kind == Kind::Id);
        let keys: Vec<String> = keys.map(|c| self.quoted(&c.name)).collect();
        let (id, parent) = (&keys[0], &keys[1]);
        let (name, root) = (self.quoted(&table.name), self.literal(Kind::Id));
        let union = self.rng.pick(&["UNION", "UNION ALL"]);
        let text = format!(
            "WITH RECURSIVE tree (c1, c2) AS (SELECT {id}, 0 FROM {name} WHERE {id} = {root} {union} \
             SELECT n.{id}, tree.c2 + 1 FROM {name} AS n JOIN tree ON n.{parent} = tree.c1 WHERE tree.c2 < 4) \
             SELECT c1, c2 FROM tree"
        );
        Select { text, columns }
    }
}

/// Puts a SELECT together, with names for its outputs.
pub(super) fn select(verb: &str, outputs: Vec<(String, Kind)>, rest: &str) -> Select {
    let named = outputs.iter().enumerate();
    let named: Vec<String> = named
        .map(|(at, (text, _))| format!("{text} AS c{}", at + 1))
        .collect();
    Select {
        text: format!("{verb}{} FROM {rest}", named.join(", ")),
        columns: numbered(outputs.into_iter().map(|(_, kind)| kind)),
    }
}

/// Columns that are called `c1`, `c2` and so on.
fn numbered(kinds: impl IntoIterator<Item = Kind>) -> Vec<Column> {
    let kinds = kinds.into_iter().enumerate();
    let columns = kinds.map(|(at, kind)| Column {
        name: format!("c{}", at + 1),
        kind,
        refers: None,
        affinity: None,
    });
    columns.collect()
}
