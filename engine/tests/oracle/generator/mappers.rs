//! Statements in the shapes that object mappers give them.
//!
//! Each shape joins a table with the one that it refers to. The words are those of the mapper that is
//! named, because what breaks is often a habit of one of them: a LIMIT inside EXISTS, a table named
//! after itself, a condition that says nothing.

use super::{Field, Generator, Kind, NUMBERS};

/// Two tables, one of which refers to the other. All names are quoted.
struct Related {
    child: String,
    parent: String,
    /// The child's column that holds the parent's `id`.
    reference: String,
    child_fields: Vec<Field>,
    parent_fields: Vec<Field>,
}

impl Generator {
    /// A query as an object mapper writes it, or any other where no table refers to another.
    pub(super) fn mapped(&mut self) -> String {
        let Some(of) = self.related() else {
            return self.query();
        };
        match self.rng.below(12) {
            0..3 => self.rails(&of),
            3..5 => self.django(&of),
            5..7 => self.laravel(&of),
            7 => self.drizzle(&of),
            8 => self.prisma(&of),
            9..11 => self.sqlalchemy(&of),
            _ => self.page(&of),
        }
    }

    fn related(&mut self) -> Option<Related> {
        let ((child, reference), parent) = self.pair()?;
        let (child, parent) = (
            self.relations[child].clone(),
            self.relations[parent].clone(),
        );
        let quote = |name: &str| format!("\"{name}\"");
        let fields = |relation: &super::Relation| {
            let fields = relation.columns.iter().map(|column| Field {
                text: format!("\"{}\".\"{}\"", relation.name, column.name),
                name: column.name.clone(),
                kind: column.kind,
                affinity: column.affinity,
            });
            fields.collect::<Vec<_>>()
        };
        Some(Related {
            child_fields: fields(&child),
            parent_fields: fields(&parent),
            reference: format!("\"{}\".\"{reference}\"", child.name),
            child: quote(&child.name),
            parent: quote(&parent.name),
        })
    }

    fn rails(&mut self, of: &Related) -> String {
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let both = [of.child_fields.clone(), of.parent_fields.clone()].concat();
        let filter = self.condition(&both, 0);
        let column = self.rng.pick(&of.child_fields).text;
        match self.rng.below(5) {
            0 => format!(
                "SELECT {child}.* FROM {child} INNER JOIN {parent} ON {parent}.\"id\" = {reference} \
                 WHERE {filter} ORDER BY {column} DESC, {reference} ASC LIMIT 10 OFFSET 0"
            ),
            1 => format!(
                "SELECT DISTINCT {parent}.\"id\", {0} AS alias_0 FROM {parent} LEFT OUTER JOIN {child} ON \
                 {reference} = {parent}.\"id\" WHERE ({filter}) ORDER BY {0} DESC, {parent}.\"id\" ASC LIMIT 3",
                self.rng.pick(&of.parent_fields).text
            ),
            2 => format!(
                "SELECT {parent}.* FROM {parent} LEFT OUTER JOIN {child} ON {reference} = {parent}.\"id\" \
                 WHERE {reference} IS NULL"
            ),
            3 => format!(
                "SELECT COUNT(*) AS \"count_all\", {column} AS \"by_column\" FROM {child} INNER JOIN {parent} \
                 ON {parent}.\"id\" = {reference} GROUP BY {column} HAVING (count(*) > 1)"
            ),
            _ => format!(
                "SELECT SUM({}) FROM {child} WHERE {reference} IN (SELECT {parent}.\"id\" FROM {parent} \
                 WHERE {})",
                self.field(&of.child_fields, NUMBERS).text,
                self.condition(&of.parent_fields, 0)
            ),
        }
    }

    fn django(&mut self, of: &Related) -> String {
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let inner: Vec<Field> = of
            .child_fields
            .iter()
            .map(|field| renamed(field, "U1"))
            .collect();
        let link = format!(
            "U1.{}",
            reference.rsplit('.').next().expect("it has a table")
        );
        let filter = self.condition(&inner, 0);
        let shown = self.rng.pick(&of.parent_fields).text;
        match self.rng.below(3) {
            0 => format!(
                "SELECT {parent}.\"id\", {shown} FROM {parent} WHERE NOT (EXISTS(SELECT 1 AS \"a\" FROM \
                 {child} U1 WHERE (({filter}) AND {link} = ({parent}.\"id\")) LIMIT 1)) \
                 ORDER BY {parent}.\"id\" ASC"
            ),
            1 => format!(
                "SELECT {parent}.\"id\", COUNT({reference}) AS \"n\", COALESCE(SUM({}), 0) AS \"s\" FROM \
                 {parent} LEFT OUTER JOIN {child} ON ({parent}.\"id\" = {reference}) GROUP BY {parent}.\"id\" \
                 HAVING COUNT({reference}) >= {} ORDER BY \"n\" DESC, {parent}.\"id\" ASC",
                self.field(&of.child_fields, NUMBERS).text,
                self.rng.below(3)
            ),
            _ => {
                let (newest, by) = (self.rng.pick(&inner).text, self.rng.pick(&inner).text);
                format!(
                    "SELECT {parent}.\"id\", (SELECT {newest} FROM {child} U1 WHERE {link} = ({parent}.\"id\") \
                     ORDER BY {by} DESC, {newest} LIMIT 1) AS \"newest\" FROM {parent} WHERE {} LIMIT 21",
                    self.condition(&of.parent_fields, 0)
                )
            }
        }
    }

    fn laravel(&mut self, of: &Related) -> String {
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let filter = self.condition(&of.child_fields, 0);
        let mine = self.condition(&of.parent_fields, 0);
        match self.rng.below(2) {
            0 => format!(
                "select {parent}.*, (select count(*) from {child} where {parent}.\"id\" = {reference} and \
                 ({filter})) as \"children_count\" from {parent} where exists (select * from {child} where \
                 {parent}.\"id\" = {reference} and ({filter})) and ({mine}) order by \"children_count\" desc, \
                 \"id\" asc limit 15 offset 0"
            ),
            _ => {
                let column = reference.rsplit('.').next().expect("it has a table");
                let last = self.field(&of.child_fields, &[Kind::Id, Kind::Day]).text;
                format!(
                    "select {child}.* from {child} inner join (select MAX({last}) as \"last\", {reference} from \
                     {child} where ({filter}) group by {reference}) as \"latest\" on \"latest\".\"last\" = {last} \
                     and \"latest\".{column} = {reference}"
                )
            }
        }
    }

    fn drizzle(&mut self, of: &Related) -> String {
        let inner: Vec<Field> = of
            .child_fields
            .iter()
            .map(|field| renamed(field, "\"inner\""))
            .collect();
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let column = reference.rsplit('.').next().expect("it has a table");
        let (one, other) = (self.rng.pick(&inner).text, self.rng.pick(&inner).text);
        format!(
            "select {parent}.\"id\", {}, (select coalesce(json_group_array(json_array({one}, {other})), \
             json_array()) as \"data\" from (select * from {child} \"inner\" where \"inner\".{column} = \
             {parent}.\"id\" order by {one}, {other} limit 5) \"inner\") as \"children\" from {parent} where {}",
            self.rng.pick(&of.parent_fields).text,
            self.condition(&of.parent_fields, 0)
        )
    }

    fn prisma(&mut self, of: &Related) -> String {
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let column = reference.rsplit('.').next().expect("it has a table");
        let inner: Vec<Field> = of
            .child_fields
            .iter()
            .map(|field| renamed(field, "j0"))
            .collect();
        let filter = self.condition(&inner, 0);
        match self.rng.below(3) {
            0 => format!(
                "SELECT COUNT(*) FROM (SELECT main.{parent}.\"id\" FROM main.{parent} WHERE 1=1 LIMIT -1 \
                 OFFSET 0) AS sub"
            ),
            1 => format!(
                "SELECT {parent}.\"id\" FROM {parent} WHERE ({parent}.\"id\") {}IN (SELECT t0.\"id\" FROM {parent} \
                 AS t0 INNER JOIN {child} AS j0 ON (j0.{column}) = (t0.\"id\") WHERE (({filter}) AND t0.\"id\" IS \
                 NOT NULL)) ORDER BY {parent}.\"id\" ASC LIMIT -1 OFFSET 0",
                self.rng.pick(&["", "NOT "])
            ),
            _ => format!(
                "SELECT {parent}.\"id\", COALESCE(aggr.n, 0) FROM {parent} LEFT JOIN (SELECT j0.{column}, \
                 COUNT(*) AS n FROM {child} AS j0 WHERE {filter} GROUP BY j0.{column}) AS aggr ON \
                 ({parent}.\"id\" = aggr.{column}) WHERE 1=1 ORDER BY COALESCE(aggr.n, 0) DESC, \
                 {parent}.\"id\" DESC"
            ),
        }
    }

    fn sqlalchemy(&mut self, of: &Related) -> String {
        let Related {
            child,
            parent,
            reference,
            ..
        } = of;
        let (group, by) = (
            self.rng.pick(&of.child_fields).text,
            self.rng.pick(&of.child_fields).text,
        );
        let shown = self.rng.pick(&of.child_fields).text;
        match self.rng.below(2) {
            0 => format!(
                "SELECT anon_1.shown, anon_1.rn FROM (SELECT {shown} AS shown, row_number() OVER (PARTITION BY \
                 {group} ORDER BY {by} DESC, {shown}) AS rn FROM {child} LEFT OUTER JOIN {parent} ON \
                 {parent}.\"id\" = {reference}) AS anon_1 WHERE anon_1.rn = 1"
            ),
            _ => format!(
                "SELECT {shown}, anon_1.parent_id FROM (SELECT {parent}.\"id\" AS parent_id FROM {parent} WHERE \
                 {} ORDER BY {parent}.\"id\" LIMIT 5 OFFSET 0) AS anon_1 JOIN {child} ON anon_1.parent_id = \
                 {reference} ORDER BY anon_1.parent_id, {shown}",
                self.condition(&of.parent_fields, 0)
            ),
        }
    }

    /// The next page, which begins behind the last row that was shown.
    fn page(&mut self, of: &Related) -> String {
        let by = self.rng.pick(&of.child_fields);
        let id = &of.child_fields[0];
        format!(
            "SELECT {1}, {2} FROM {0} WHERE ({1}, {2}) < ({3}, {4}) ORDER BY {1} DESC, {2} DESC LIMIT 4",
            of.child,
            by.text,
            id.text,
            self.literal(by.kind),
            self.literal(id.kind)
        )
    }
}

/// The same column of the same table under another name.
fn renamed(field: &Field, table: &str) -> Field {
    Field {
        text: format!("{table}.\"{}\"", field.name),
        ..field.clone()
    }
}
