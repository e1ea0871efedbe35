//! FROM clauses: tables, views, subqueries and lists in joins of every kind.

use super::{Column, Field, Generator, Kind, NUMBERS, Relation, TEXTS};

/// What a FROM clause offers, and conditions that belong into WHERE.
pub(super) struct From {
    pub text: String,
    pub fields: Vec<Field>,
    pub conditions: Vec<String>,
}

impl Generator {
    /// Up to `most` joined tables besides the first.
    pub(super) fn from(&mut self, most: usize, outer: &[Field], depth: usize) -> From {
        let (text, fields) = self.source(depth);
        let mut from = From {
            text,
            fields,
            conditions: Vec::new(),
        };
        let joins = self.rng.pick(&[0, 0, 1, 1, 1, 2, 2, 3]).min(most);
        for at in 0..joins {
            self.join(&mut from, at == 0 && outer.is_empty(), depth);
        }
        from
    }

    pub(super) fn join(&mut self, from: &mut From, may_turn: bool, depth: usize) {
        let (source, new) = self.source(depth);
        let verb = match self.rng.below(100) {
            0..45 => "JOIN",
            45..50 => "INNER JOIN",
            50..80 => "LEFT JOIN",
            80..86 => "LEFT OUTER JOIN",
            86..89 if may_turn => "RIGHT JOIN",
            89..92 if may_turn => "FULL JOIN",
            92..95 => "CROSS JOIN",
            _ => ",",
        };
        let shared = new.iter().find(|field| {
            let same = from.fields.iter().filter(|old| old.name == field.name);
            same.count() == 1
        });
        let using = shared.map(|field| field.name.clone());
        match (verb, using) {
            (",", _) => {
                from.text.push_str(&format!(", {source}"));
                let link = self.link(&from.fields, &new);
                from.conditions.push(link);
            }
            ("CROSS JOIN", _) => from.text.push_str(&format!(" CROSS JOIN {source}")),
            (_, Some(name)) if self.rng.chance(5) => {
                from.text
                    .push_str(&format!(" {verb} {source} USING ({name})"));
            }
            _ => {
                let link = self.link(&from.fields, &new);
                from.text.push_str(&format!(" {verb} {source} ON {link}"));
            }
        }
        from.fields.extend(new);
    }

    /// How two sides of a join belong together: by a key, by an equal value, by anything.
    fn link(&mut self, old: &[Field], new: &[Field]) -> String {
        let both: Vec<Field> = old.iter().chain(new).cloned().collect();
        if self.rng.chance(10) {
            return self.condition(&both, 1);
        }
        let mut pairs: Vec<(&Field, &Field)> = Vec::new();
        let wants_keys = self.rng.chance(70);
        for one in old {
            for other in new {
                let fits = match wants_keys {
                    true => one.kind == Kind::Id && other.kind == Kind::Id,
                    false => is_alike(one.kind, other.kind),
                };
                if fits {
                    pairs.push((one, other));
                }
            }
        }
        let Some((mut one, mut other)) = (!pairs.is_empty()).then(|| self.rng.pick(&pairs)) else {
            return self.condition(&both, 1);
        };
        if self.rng.chance(50) {
            std::mem::swap(&mut one, &mut other);
        }
        let operator = self
            .rng
            .pick(&["=", "=", "=", "=", "=", "=", "=", "=", "IS", "<", ">="]);
        let mut link = format!("{} {operator} {}", one.text, other.text);
        if self.rng.chance(20) {
            let of = if self.rng.chance(60) { new } else { &both };
            link = format!("{link} AND {}", self.condition(of, 1));
        }
        link
    }

    fn source(&mut self, depth: usize) -> (String, Vec<Field>) {
        match self.rng.below(100) {
            0..10 if depth > 0 => self.subquery_source(),
            10..12 if depth > 0 => self.list_source(),
            _ => {
                let relation = self.relation();
                self.table_source(&relation)
            }
        }
    }

    /// A table under an alias, or under its own name where that is free.
    pub(super) fn table_source(&mut self, relation: &Relation) -> (String, Vec<Field>) {
        let name = self.quoted(&relation.name);
        let (text, prefix) = if self.style.own_names && !self.named.contains(&relation.name) {
            self.named.push(relation.name.clone());
            (name.clone(), name)
        } else {
            let alias = self.alias();
            let word = if self.rng.chance(50) { "AS " } else { "" };
            (format!("{name} {word}{alias}"), alias)
        };
        let fields = relation.columns.iter().map(|column| Field {
            text: format!("{prefix}.{}", self.quoted(&column.name)),
            name: column.name.clone(),
            kind: column.kind,
            affinity: column.affinity,
        });
        (text, fields.collect())
    }

    fn subquery_source(&mut self) -> (String, Vec<Field>) {
        let select = match self.rng.below(10) {
            0..4 => self.grouped(&[], 0),
            4..6 => self.windowed(0),
            6 => self.compound_table(0),
            7 => {
                let page = self.plain(&[], 0);
                self.ordered(page)
            }
            _ => self.plain(&[], 0),
        };
        let alias = self.alias();
        let fields = self.fields_of(&alias, &select.columns);
        (format!("({}) AS {alias}", select.text), fields)
    }

    /// `(VALUES …)`, or the elements of a JSON text.
    fn list_source(&mut self) -> (String, Vec<Field>) {
        let alias = self.alias();
        let field = |name: &str, kind| Field {
            text: format!("{alias}.{name}"),
            name: name.to_owned(),
            kind,
            affinity: None,
        };
        if self.rng.chance(50) {
            let list = self
                .rng
                .pick(&["[1,2,3]", "[3,3,null]", r#"["open","done"]"#, "[]"]);
            let fields = vec![field("value", Kind::Any), field("key", Kind::Count)];
            return (format!("json_each('{list}') AS {alias}"), fields);
        }
        let kind = self.rng.pick(&[Kind::Id, Kind::State, Kind::Name]);
        let fields = vec![field("column1", kind), field("column2", Kind::Count)];
        let rows: Vec<String> = (0..1 + self.rng.below(3))
            .map(|_| format!("({}, {})", self.value(kind), self.value(Kind::Count)))
            .collect();
        (format!("(VALUES {}) AS {alias}", rows.join(", ")), fields)
    }

    /// A table expression that the rest of the statement may read like a table.
    pub(super) fn offer(&mut self, name: &str, columns: &[Column]) {
        self.relations.push(Relation {
            name: name.to_owned(),
            columns: columns.to_vec(),
            is_table: false,
            is_keyed: false,
        });
    }

    /// The columns of a subquery.
    fn fields_of(&self, alias: &str, columns: &[Column]) -> Vec<Field> {
        let fields = columns.iter().map(|column| Field {
            text: format!("{alias}.{}", self.quoted(&column.name)),
            name: column.name.clone(),
            kind: column.kind,
            affinity: column.affinity,
        });
        fields.collect()
    }
}

/// Values of the two may be equal.
pub(super) fn is_alike(one: Kind, other: Kind) -> bool {
    one == other
        || (NUMBERS.contains(&one) && NUMBERS.contains(&other))
        || (TEXTS.contains(&one) && TEXTS.contains(&other))
}
