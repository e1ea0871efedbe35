//! Conditions that a comparison implies for a column as it is stored. They change no result, and let its index serve.

use sqlparser::ast::{Expr, FunctionArguments, Select, SelectItem};
use tidegate_mysql_functions::collation::Collation as Weights;
use tidegate_mysql_functions::members::SEPARATOR;
use tidegate_mysql_functions::prefixes::Order;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, bare};
use tidegate_mysql_schema::time_contents::Asked;
use tidegate_mysql_schema::types::{Content, Escape, Parameter};
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::{Value, names};

use super::calls::arguments;
use super::scope::id_of;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;
use super::{Translator, padding};

/// An ENUM with more members is sorted, and not read member by member.
const MEMBERS_MAX: usize = 32;

impl Translator<'_> {
    /// For `column LIKE pattern` under this collation. `head` is what the pattern begins with.
    pub(super) fn range_of_pattern(
        &mut self,
        (column, pattern, head): (&Typed, &Typed, &Typed),
        escape: Escape,
        collation: Collation,
    ) -> Option<Sql> {
        let is_plain = head.content == Some(Content::Plain) && pattern.is_constant();
        let declared = self.indexed_column(column).filter(|_| is_plain)?;
        let (stored, order) = match (column.class, declared.form, collation) {
            (Class::Text, Form::Collated(own), Collation::Unicode(weights))
                if own == weights && own.has_prefixes() =>
            {
                (column.key(&own.to_string()), Order::Keys(own))
            }
            (Class::Text, Form::Plain, Collation::Binary) if column.is_binary() => {
                (column.sql.clone(), Order::Text)
            }
            (Class::Text, Form::Plain, Collation::Nocase) if !column.is_binary() => {
                (column.sql.clone(), Order::Nocase)
            }
            (Class::Text, Form::Plain, Collation::Unicode(weights)) if weights.has_prefixes() => {
                let members = self.sought_members(column, weights)?;
                let [start, end] = self.bounds_of_pattern(pattern, head, escape, Order::Nocase)?;
                let [low, high] =
                    self.bounds_of_pattern(pattern, head, escape, Order::Keys(weights))?;
                let both = [
                    member_bound(column, ">=", [start, low], &members),
                    member_bound(column, "<", [end, high], &members),
                ];
                return Some(both.joined(" AND "));
            }
            (Class::Bytes, Form::Bytes, Collation::Binary) => {
                (column.sql.bare().clone(), Order::Bytes)
            }
            _ => return None,
        };
        let [start, end] = self.bounds_of_pattern(pattern, head, escape, order)?;
        Some(compose(
            "{stored} >= {} AND {stored} < {}",
            &[&stored, &start, &end],
        ))
    }

    fn bounds_of_pattern(
        &mut self,
        pattern: &Typed,
        head: &Typed,
        escape: Escape,
        order: Order,
    ) -> Option<[Sql; 2]> {
        let bound = self.statement.parameters.get(head.sql.as_parameter()?)?;
        let bounds = match (&head.shape, bound, escape) {
            _ if self.content_of(head, Asked::Anchor) == Some(Content::Unanchored) => return None,
            (&Shape::Given(pattern), ..) => [false, true].map(|is_end| Parameter::Bound {
                pattern,
                escape,
                order,
                is_end,
            }),
            (_, Parameter::Value(Value::Text(text)), Escape::Written(escape))
                if !text.starts_with(['%', '_']) =>
            {
                order.range(text, escape).map(Parameter::Value)
            }
            _ => return None,
        };
        Some(
            bounds.map(|bound| match (self.bind(bound), head.sql == pattern.sql) {
                (bound, true) => bound,
                (bound, false) => compose(
                    "(CASE WHEN {} NOTNULL THEN {} END)",
                    &[&pattern.sql, &bound],
                ),
            }),
        )
    }

    /// For a column with RTRIM that equals one of some strings whose trailing spaces count.
    pub(super) fn sought_trimmed(
        &self,
        column: &Typed,
        operator: &str,
        values: &[Typed],
    ) -> Option<Sql> {
        let counts_spaces = |value: &Typed| {
            let strings = Strings::of([column, value]);
            value.is_string()
                && value.is_repeatable()
                && strings.counts_case
                && !strings.derivation.trims
        };
        self.indexed_column(column)
            .filter(|_| column.trims() && operator == "=" && values.iter().all(counts_spaces))?;
        let values = Vec::from_iter(values.iter().map(|it| it.operand() + column.clause()));
        Some(match values.as_slice() {
            [only] => compose("{} = {}", &[&column.sql, only]),
            all => compose("{} IN ({})", &[&column.sql, &all.joined(", ")]),
        })
    }

    /// For an ENUM below or above a string.
    pub(super) fn range_of_names(
        &mut self,
        left: &Typed,
        operator: &str,
        right: &Typed,
    ) -> Option<Sql> {
        const SIGNS: [&str; 4] = ["<", "<=", ">=", ">"];
        let at = SIGNS.iter().position(|sign| *sign == operator)?;
        let (column, sign, value) = match left.members.is_some() {
            true => (left, operator, right),
            false => (right, SIGNS[3 - at], left),
        };
        let Collation::Unicode(weights) = self.collation_between(&[column, value]) else {
            return None;
        };
        if !value.is_string() || !value.is_constant() || value.sql.has(Trait::Collate) {
            return None;
        }
        let members = self.sought_members(column, weights)?;
        let (sign, key) = match self.written_mark(&[column, value]) {
            Some(mark) if sign.starts_with('<') => ("<=", padding::call("ceiling", value, &mark)),
            Some(mark) => (">=", padding::call("floor", value, &mark)),
            None => (sign, value.key(&weights.to_string())),
        };
        Some(member_bound(column, sign, [value.text(), key], &members))
    }

    /// The last arguments of `mysql_member_bound`, for an ENUM with an index that ignores case.
    fn sought_members(&mut self, column: &Typed, weights: Weights) -> Option<Sql> {
        let is_sought = !self.site.is_in_schema && !column.is_binary();
        let declared = self
            .indexed_column(column)
            .filter(|it| is_sought && it.kind.word == "enum")?;
        let members = declared.kind.members.join(SEPARATOR);
        Some(compose(
            "'{}', {}",
            &[&weights.to_string(), &self.bind_text(&members)],
        ))
    }

    /// True for an ENUM whose index has the members in the order of their collation.
    pub(super) fn stores_members_in_order(&self, column: &Typed) -> bool {
        let declared = self
            .indexed_column(column)
            .filter(|it| it.kind.word == "enum");
        let (Some(declared), Collation::Unicode(weights)) = (declared, column.collation_as_text())
        else {
            return false;
        };
        let mut members = Vec::from_iter(&declared.kind.members);
        members.sort_by_cached_key(|member| member.to_ascii_lowercase());
        members.iter().all(|it| !it.contains(char::is_control))
            && members.iter().map(|member| weights.key(member)).is_sorted()
    }

    /// For an ENUM that equals a number. One that is no member's gives the range of all texts.
    pub(super) fn range_of_member(&self, column: &Typed, number: &Typed) -> Option<Sql> {
        let declared = self
            .indexed_column(column)
            .filter(|it| it.kind.word == "enum")?;
        let members = &declared.kind.members;
        let is_known = number.class.is_number() && number.is_constant() && !number.may_be_digits();
        // Their numbers are found without case.
        if !is_known || column.is_binary() || members.iter().any(|it| it.contains('\0')) {
            return None;
        }
        let all = Vec::from_iter(members.iter().map(|member| names::literal(member)));
        let member = compose("mysql_elt({}, {})", &[&number.number(), &all.join(", ")]);
        Some(compose(
            "{stored} >= coalesce({member}, '') AND {stored} <= coalesce({member}, x'')",
            &[&column.sql, &member],
        ))
    }

    /// For a TIME up to `high`, and from `low` on. The bounds are numbers such as 93000 for half past nine. As texts,
    /// negative times come first and 100 hours come before 11, so a lower bound alone says little.
    pub(super) fn range_of_times(
        &self,
        column: &Typed,
        low: Option<&Sql>,
        high: &Sql,
    ) -> Option<Sql> {
        // Rows may hold a default as an earlier release stored it.
        self.indexed_column(column)
            .filter(|it| column.class == Class::Time && it.has_plain_default())?;
        let text = |number: &Sql| {
            let whole = compose("CAST({} AS INTEGER)", &[number]);
            compose(
                "printf('%02d:%02d:%02d', {n} / 10000, {n} / 100 % 100, {n} % 100)",
                &[&whole],
            )
        };
        let mut range = compose(
            "{} < (CASE WHEN {high} < 0 THEN '0' WHEN {high} < 1000000 THEN {} || '~' ELSE '~' END)",
            &[&column.sql, high, &text(high)],
        );
        if let Some(low) = low {
            range += compose(
                " AND {} >= (CASE WHEN {} > 0 AND {} < 1000000 THEN {} ELSE '' END)",
                &[&column.sql, low, high, &text(low)],
            );
        }
        Some(range)
    }

    /// For an ENUM that leads an index: conditions that each row meets one of, and each for rows of one number. Other
    /// clients may have stored values between the members.
    pub(super) fn ranges_of_members(&self, column: &Typed) -> Option<Vec<Sql>> {
        let declared = self.indexed_column(column)?;
        let table = self
            .context
            .definitions
            .table(&column.origin.as_ref()?.table)?;
        let mut members = declared.kind.members.clone();
        let mut keys = table.keys.iter().filter(|key| key.is_index());
        if declared.kind.word != "enum"
            || members.len() > MEMBERS_MAX
            || members.iter().any(|member| member.contains('\0'))
            || !keys.any(|key| names::same(&key.parts[0].0, &declared.name))
        {
            return None;
        }
        if !column.is_binary() {
            members.iter_mut().for_each(|it| it.make_ascii_lowercase());
        }
        members.sort();
        members.dedup();
        let (stored, mut above) = (&column.sql, Sql::EMPTY);
        let mut ranges = vec![compose("{} IS NULL", &[stored])];
        for member in members.iter().map(|member| names::literal(member)) {
            ranges.push(compose("{} < {}{}", &[stored, &member, &above]));
            ranges.push(compose("{} = {}", &[stored, &member]));
            above = compose(" AND {} > {}", &[stored, &member]);
        }
        ranges.push(compose("1{}", &[&above]));
        Some(ranges)
    }

    /// For `SELECT MIN(column) FROM table`, or MAX, of a column that is compared by its key: a condition for the one
    /// row that decides, which is the first in the index of that key.
    pub(super) fn row_of_extreme(
        &mut self,
        select: &Select,
        from: &Sql,
        conditions: &[Typed],
    ) -> Option<Typed> {
        let [
            SelectItem::UnnamedExpr(Expr::Function(call))
            | SelectItem::ExprWithAlias {
                expr: Expr::Function(call),
                ..
            },
        ] = select.projection.as_slice()
        else {
            return None;
        };
        let (FunctionArguments::List(list), None, None) = (&call.args, &call.over, &select.having)
        else {
            return None;
        };
        let is_max = ["min", "max"]
            .iter()
            .position(|it| names::same(it, &bare(&call.name)))?
            == 1;
        let [name @ (Expr::Identifier(_) | Expr::CompoundIdentifier(_))] =
            arguments(list).ok()?[..]
        else {
            return None;
        };
        let column = self.expression(name).ok()?;
        let mut conditions = conditions.to_vec();
        match self.sorted_mark(&column) {
            Some(mark) if self.follows_index(&column) => {
                conditions.push(padding::expectation(&column, &mark));
                conditions.extend(self.expectations_of_limit(&[(column.clone(), is_max)]));
            }
            None if column.own_key().is_some() => {}
            _ => return None,
        }
        let (origin, key) = (column.origin.as_ref()?, padding::stored(&column));
        self.indexed_column(&column)?;
        let table = self.context.definitions.table(&origin.table)?;
        if !matches!(self.scope().sources.as_slice(), [only] if only.alias == origin.alias)
            || self.query.views > 0
        {
            return None;
        }
        let id = id_of(table, &origin.alias).marked(Trait::Column);
        let all = Sql::from_iter(conditions.iter().map(|it| it.within(Bond::And) + " AND "));
        let sql = compose(
            "{id} = (SELECT {id} FROM {} WHERE {}{key} NOTNULL ORDER BY {key}{} LIMIT 1)",
            &[&id, from, &all, &key, &if is_max { " DESC" } else { "" }],
        );
        Some(Typed::new(sql, Class::Integer).bound(Bond::Operator))
    }

    /// The column of a MySQL client that a value is, if an index has it.
    fn indexed_column(&self, value: &Typed) -> Option<&ColumnDefinition> {
        let origin = value
            .origin
            .as_ref()
            .filter(|_| value.shape == Shape::Column && value.is_in_key)?;
        let column = self
            .context
            .definitions
            .table(&origin.table)?
            .find(&origin.column)?;
        (!column.is_of_other_client && !self.site.is_in_schema).then_some(column)
    }
}

fn member_bound(column: &Typed, sign: &str, [text, key]: [Sql; 2], members: &Sql) -> Sql {
    compose(
        "{} {sign} mysql_member_bound('{sign}', {}, {}, {})",
        &[&column.sql, &sign, &text, &key, members],
    )
}

/// For a loose `_bin` column that equals a text but for trailing spaces. `!` is the character after the space.
pub(super) fn range_of_padded(column: &Typed, operator: &str, text: &Typed) -> Option<Sql> {
    let is_sought =
        operator == "=" && column.is_in_key && column.lacks_rtrim() && text.is_repeatable();
    (is_sought && Strings::of([column, text]).derivation.trims).then(|| {
        compose(
            "{column} >= (rtrim({text}) COLLATE BINARY) AND {column} < ((rtrim({text}) || '!') COLLATE BINARY)",
            &[&column.sql, &text.sql],
        )
    })
}
