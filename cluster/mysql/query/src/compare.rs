//! Comparisons, with MySQL's rules for two sides of different types.
//!
//! A text compared with a number counts as one; a text compared with a day is read as one. Where a side is
//! a parameter it is converted before it is bound, and the column stays bare, so that its index serves.

use sqlparser::ast::Expr;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{Content, MysqlError};
use tidegate_mysql_values::moments::may_lack_fraction;
use tidegate_mysql_values::strings::Strings;

use super::budget::too_complex;
use super::convert::{Purpose, compared_as};
use super::decoding::is_zoned;
use super::mixed_collations::has_collate;
use super::moments::{are_moments, whole_seconds};
use super::precision::fits_double;
use super::ranges::range_of_padded;
use super::sets::{column_at, numbered, with_further_columns};
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Shape, Typed, not_as_wide};
use super::value_type::{Collation, Type};
use super::{Translator, Variant, Within};

/// The longest operand of BETWEEN that holds another one. The engine's work doubles with each such level.
const NESTED_BETWEEN_BYTES_MAX: usize = 32 << 10;

/// The longest list of datetimes that is written again for an index.
const SOUGHT_MOMENTS_MAX: usize = 1_000;

/// The longest list of computed texts that is compared one by one, which tells them apart behind a NUL.
const EXACT_TEXTS_MAX: usize = 32;

/// The widest row for which the engine's IN tells NULL from false.
const ROW_COLUMNS_MAX: usize = 3;

/// The longest subquery that is written again for an index.
const SOUGHT_QUERY_BYTES_MAX: usize = 16 << 10;

impl Translator<'_> {
    /// `left operator right`
    pub(super) fn compare(
        &mut self,
        left: &Typed,
        operator: &str,
        right: &Typed,
    ) -> Result<Typed, MysqlError> {
        let checked = (
            self.unless_blank(left, right)
                .or_else(|| self.json_beside_bigint(left, right)),
            self.unless_blank(right, left)
                .or_else(|| self.json_beside_bigint(right, left)),
        );
        let (left, right) = (
            checked.0.as_ref().unwrap_or(left),
            checked.1.as_ref().unwrap_or(right),
        );
        let is_equality = matches!(operator, "=" | "IS");
        let is_repeatable = left.is_repeatable() && right.is_repeatable();
        if is_equality {
            self.note_equality(left, right);
        }
        if let Some(sql) = self.beside_fraction(left, operator, right)? {
            return Ok(Typed::new(sql, Class::Integer)
                .bound(Bond::Operator)
                .over([left, right]));
        }
        if let Some((a, b)) = self.both_in_utc(left, right) {
            let mut all = Vec::from_iter(self.expected_date(left, right));
            all.push(self.compare(&a, operator, &b)?.sql);
            return Ok(
                Typed::new(compose("({})", &[&all.joined(" AND ")]), Class::Integer)
                    .over([left, right]),
            );
        }
        let members = (is_equality || operator == "<>").then(|| self.equal_members(left, right));
        let orders_document = members.is_none() && left.is_document() != right.is_document();
        let padded = members
            .is_none()
            .then(|| self.padded_keys([left, right], !is_equality && operator != "<>"))
            .flatten();
        let keys = || {
            padded
                .map(Into::into)
                .or_else(|| self.keys_between(left, right).filter(|_| !orders_document))
        };
        if let Some((a, b)) = members.flatten().or_else(keys) {
            self.spend(left.size() + right.size())?;
            let mut sql = compose("{} {} {}", &[&a, &operator, &b]);
            let names = self.range_of_names(left, operator, right);
            for range in self
                .padded_ranges(left, operator, right)
                .into_iter()
                .chain(names)
            {
                sql = compose("({} AND {})", &[&range, &sql]);
            }
            return Ok(Typed::new(sql, Class::Integer)
                .bound(Bond::Operator)
                .over([left, right]));
        }
        let is_column = |side: &Typed| side.has_collation() || side.is_derived();
        let (a, b) = match is_equality || operator == "<>" {
            true => self.harmonized(left, right)?,
            false => self.ordered(left, right)?,
        };
        let mirrored = match operator {
            "<" | "<=" => ">=",
            ">" | ">=" => "<=",
            other => other,
        };
        let below = match operator {
            "<" | "<=" if is_time_bound(right) => self.range_of_times(left, None, &b),
            ">" | ">=" if is_time_bound(left) => self.range_of_times(right, None, &a),
            _ => None,
        };
        let before = [
            self.expected_date(left, right),
            self.sought_time(left, operator, std::slice::from_ref(right)),
            self.sought_time(right, operator, std::slice::from_ref(left)),
            self.range_of_member(left, right)
                .filter(|_| operator == "="),
            self.sought_trimmed(left, operator, std::slice::from_ref(right)),
            self.sought_trimmed(right, operator, std::slice::from_ref(left)),
            range_of_padded(left, operator, right),
            range_of_padded(right, operator, left),
            self.range_of_moments(left, operator, (right, &b)),
            self.range_of_moments(right, mirrored, (left, &a)),
            below,
        ];
        let before: Vec<Sql> = before.into_iter().flatten().collect();
        let sql = if !before.is_empty() {
            compose(
                "({} AND {a} {operator} {b})",
                &[&before.joined(" AND "), &a, &operator, &b],
            )
        } else if let Some(near) = within_scale(left, operator, right) {
            near
        } else if may_differ_behind_nul(left, right) && (is_equality || operator == "<>") {
            let exact = compose(
                "{} {operator} {}",
                &[&left.folded(), &operator, &right.folded()],
            );
            if is_equality && is_repeatable && (is_column(left) || is_column(right)) {
                // The first test is for an index, also one that the engine builds for a join.
                let (a, b) = collated(left, right);
                compose(
                    "({a} {operator} {b} AND {exact})",
                    &[&a, &operator, &b, &exact],
                )
            } else {
                exact
            }
        } else if operator.starts_with(['<', '>']) && operator != "<>" && is_repeatable {
            let sought = self.range_of_bytes(left, operator, right);
            sought.unwrap_or_else(|| compose("{a} {operator} {b}", &[&a, &operator, &b]))
        } else {
            compose("{a} {operator} {b}", &[&a, &operator, &b])
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([left, right]))
    }

    /// Both sides as one kind of value, with the collation that holds between them.
    fn harmonized(&mut self, left: &Typed, right: &Typed) -> Result<(Sql, Sql), MysqlError> {
        self.spend(left.size() + right.size())?;

        if let Some((a, b)) = self.both_in_utc(left, right) {
            return self.harmonized(&a, &b);
        }
        if let Some(keys) = self
            .equal_members(left, right)
            .or_else(|| self.keys_between(left, right))
        {
            return Ok(keys);
        }
        if !left.is_string() || !right.is_string() {
            let common = compared_as(left, right)?;
            let a = self.convert(left, &common, Purpose::Compare(right));
            return Ok((a, self.convert(right, &common, Purpose::Compare(left))));
        }
        if !may_differ_behind_nul(left, right) {
            return Ok(collated(left, right));
        }
        // An index is given up only for a NUL that is known to be there. NOCASE is right if one side has none.
        let has_nul = self.statement.variant == Variant::Exact
            || [left.content, right.content].contains(&Some(Content::WithNul));
        Ok(match (self.is_indexed(left), self.is_indexed(right)) {
            (true, _) if !has_nul => collated(left, &self.without_nul(right)),
            (_, true) if !has_nul => collated(&self.without_nul(left), right),
            _ => (left.folded(), right.folded()),
        })
    }

    /// The same for `<` and its like.
    pub fn ordered(&mut self, left: &Typed, right: &Typed) -> Result<(Sql, Sql), MysqlError> {
        if let Some(keys) = self.padded_keys([left, right], true) {
            return Ok(keys.into());
        }
        let of_json = self.json_keys([left, right], true);
        if let Some(keys) = of_json.or_else(|| super::json::keys_of_constant(left, right)) {
            return Ok(keys);
        }
        let (a, b) = (
            self.json_ordered(left, right),
            self.json_ordered(right, left),
        );
        let (left, right) = (a.as_ref().unwrap_or(left), b.as_ref().unwrap_or(right));
        let harmonized = self.harmonized(left, right)?;
        if let Some(keys) = self
            .keys_between(left, right)
            .filter(|_| left.is_string() && right.is_string())
        {
            return Ok(keys);
        }
        Ok(match are_ordered_as_blobs(left, right) {
            true => (left.blob(), right.blob()),
            false => harmonized,
        })
    }

    /// A binary column with an index below or above a value, as two ranges: one of its texts, one of its blobs.
    fn range_of_bytes(&self, left: &Typed, operator: &str, right: &Typed) -> Option<Sql> {
        if left.class != Class::Bytes
            || !are_ordered_as_blobs(left, right)
            || !self.is_indexed(left)
        {
            return None;
        }
        let (column, bound) = (&left.sql, right.blob());
        let texts = match right.may_be_blob() {
            true => compose("{} {operator} {bound}", &[&left.blob(), &operator, &bound]),
            false => compose(
                "{column} {operator} {}",
                &[&column, &operator, &collated(left, right).1],
            ),
        };
        Some(match operator.starts_with('<') {
            true if !right.may_be_blob() => compose(
                "({texts} OR {column} >= x'' AND {column} {operator} {bound})",
                &[&texts, &column, &operator, &bound],
            ),
            true => compose(
                "({column} {operator} {bound} AND {texts})",
                &[&column, &operator, &bound, &texts],
            ),
            false => compose(
                "({column} < x'' AND {texts} OR {column} {operator} {bound})",
                &[&column, &texts, &operator, &bound],
            ),
        })
    }

    /// One operand and the values that it is compared with, if it is converted in the same way for all.
    fn against_all(
        &mut self,
        operand: &Typed,
        values: &[Typed],
    ) -> Result<Option<(Sql, Vec<Sql>)>, MysqlError> {
        let mut left: Option<Sql> = None;
        let mut texts = Vec::with_capacity(values.len());
        for value in values {
            let (side, text) = self.harmonized(operand, value)?;
            if value.class != Class::Null && *left.get_or_insert_with(|| side.clone()) != side {
                return Ok(None);
            }
            texts.push(text);
        }
        Ok(Some((left.unwrap_or_else(|| operand.operand()), texts)))
    }

    fn equal_to_each(&mut self, operand: &Typed, values: &[Typed]) -> Result<Vec<Sql>, MysqlError> {
        let tests = values
            .iter()
            .map(|value| Ok(self.compare(operand, "=", value)?.sql));
        tests.collect()
    }

    /// `CASE operand WHEN value …`: how it begins, and what follows each WHEN.
    pub(super) fn case_of(
        &mut self,
        operand: &Typed,
        values: &[Typed],
    ) -> Result<(Sql, Vec<Sql>), MysqlError> {
        // A document is read anew for each WHEN, as the type of that value.
        let is_anew = operand.is_document() && operand.is_repeatable() && !self.is_in_definition();
        if is_anew && values.len() > 1 {
            let mut tests = Vec::with_capacity(values.len());
            for value in values {
                tests.extend(self.case_of(operand, std::slice::from_ref(value))?.1);
            }
            return Ok(("CASE".into(), tests));
        }
        let mut all = Vec::from_iter(
            values
                .iter()
                .chain([operand])
                .cloned()
                .map(Typed::without_year),
        );
        self.read_documents_among(&mut all, is_anew);
        let is_text = has_collate(&all);
        let all = Vec::from_iter(all.into_iter().map(|it| self.beside_collate(it, is_text)));
        let (values, operand) = (&all[..values.len()], &all[values.len()]);
        if !operand.is_repeatable()
            && let Some((operand, values)) = self.against_all(operand, values)?
        {
            return Ok((compose("CASE {operand}", &[&operand]), values));
        }
        Ok(("CASE".into(), self.equal_to_each(operand, values)?))
    }

    /// `NULLIF(value, other)`
    pub(super) fn null_if(&mut self, value: &Typed, other: &Typed) -> Result<Sql, MysqlError> {
        if let Some(mark) = value.mark().filter(|_| !value.is_repeatable())
            && let Some((own, key)) = self.keys_between(value, other)
            && own == value.key(&mark)
        {
            return Ok(compose(
                "mysql_key_nullif({}, '{}', {})",
                &[&value.sql, &mark, &key],
            ));
        }
        if !value.is_repeatable() {
            let (a, b) = self.harmonized(value, other)?;
            let bare = value.operand();
            if a == bare || a == bare + Strings::of([value, other]).collation() {
                return Ok(compose("nullif({a}, {b})", &[&a, &b]));
            }
        }
        let same = self.compare(value, "=", other)?;
        Ok(compose(
            "CASE WHEN {} THEN NULL ELSE {} END",
            &[&same.sql, &value.sql],
        ))
    }

    /// BETWEEN compares all three as one type: a string among them is a date if another is, or else a number.
    fn of_one_type(&mut self, [value, low, high]: [Typed; 3]) -> [Typed; 3] {
        let mut all = [value, low.without_year(), high.without_year()];
        self.read_documents_among(&mut all, true);
        let is_text = has_collate(&all);
        let [value, bounds @ ..] = all.map(|it| self.beside_collate(it, is_text));
        let value = with_collation_of(value, &bounds);
        let has = |is_it: fn(&Typed) -> bool| {
            value.is_string()
                && bounds.iter().any(is_it)
                && bounds.iter().any(|bound| bound.is_string())
        };
        // One double makes doubles of all, which tells only for long numbers.
        let is_long = |it: &Typed| {
            matches!(it.class, Class::Integer | Class::Decimal)
                && !fits_double(it.whole_digits(), it.scale())
        };
        let is_rounded = is_long(&value)
            && !self.is_indexed(&value)
            && bounds.iter().any(is_long)
            && bounds.iter().any(|it| it.class == Class::Double);
        let times = bounds.iter().filter(|bound| bound.class.is_time());
        let deciding = times.max_by_key(|bound| bound.is_day()).filter(|time| {
            let differs =
                |it: &Typed| !(it.class == Class::Null || it.class == time.class || it.is_day());
            differs(&value) && !value.is_year() && bounds.iter().any(differs)
        });
        let value = if let Some(time) = deciding {
            self.as_time_like(&value, time)
        } else if is_rounded {
            let [low, high] = bounds;
            return [value, low, high].map(|it| self.cast_value(&it, Type::of(Class::Double)));
        } else if has(|bound| bound.class.is_number()) {
            Typed::new(value.number(), Class::Double).over([&value])
        } else {
            value
        };
        let [low, high] = bounds;
        [value, low, high]
    }

    pub(super) fn between(
        &mut self,
        expr: &Expr,
        negated: bool,
        low: &Expr,
        high: &Expr,
    ) -> Result<Typed, MysqlError> {
        let all = [
            self.expression(expr)?,
            self.expression(low)?,
            self.expression(high)?,
        ];
        let [expr, low, high] = self.of_one_type(all);
        let is_nested = expr.sql.has(Trait::Between);
        if is_nested && expr.sql.len() > NESTED_BETWEEN_BYTES_MAX {
            return Err(too_complex("BETWEEN is nested too deeply"));
        }
        let (left, from) = self.ordered(&expr, &low)?;
        let (again, to) = self.ordered(&expr, &high)?;
        let not = if negated { "NOT " } else { "" };
        let has_ranges = (expr.class == Class::Bytes
            || expr.members.is_some()
            || self.unconverted(&expr).is_some())
            && self.is_indexed(&expr)
            || [&low, &high].iter().any(|bound| {
                expr.is_repeatable() && !self.padded_ranges(&expr, "<", bound).is_empty()
            })
            || may_lack_fraction(&expr)
            || is_zoned(&expr)
            || [&low, &high]
                .iter()
                .any(|bound| super::wide::needs_whole_bound(&expr, bound));
        let sql = if left == again && !is_nested && !has_ranges {
            compose(
                "{left} {not}BETWEEN {from} AND {to}",
                &[&left, &not, &from, &to],
            )
            .marked(Trait::Between)
        } else {
            let (from, to) = (
                self.compare(&expr, ">=", &low)?,
                self.compare(&expr, "<=", &high)?,
            );
            compose("{not}({} AND {})", &[&not, &from.sql, &to.sql])
        };
        let is_sought = !negated && is_time_bound(&low) && is_time_bound(&high);
        let sql = match self
            .range_of_times(&expr, Some(&from), &to)
            .filter(|_| is_sought)
        {
            Some(range) => compose("({} AND {})", &[&range, &sql]),
            None => sql,
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&expr, &low, &high]))
    }

    pub(super) fn in_list(
        &mut self,
        expr: &Expr,
        list: &[Expr],
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let is_required = self.is_required(expr);
        let not = if negated { "NOT " } else { "" };
        let expr = match <[Typed; 1]>::try_from(self.row_of(expr)?) {
            Ok([only]) => only,
            Err(row) => return self.row_in_list(&row, list, not),
        };
        let all = self.expressions(list)?.into_iter();
        let all = all.map(|value| self.read_beside(&expr, value));
        let mut all = all.collect::<Result<Vec<_>, _>>()?;
        if all.len() > 1 {
            all = all.into_iter().map(Typed::without_year).collect();
            all.push(expr.clone());
            self.read_documents_among(&mut all, false);
            all.pop();
        }
        let is_text = has_collate(&all);
        let all = Vec::from_iter(all.into_iter().map(|it| self.beside_collate(it, is_text)));
        let expr = match all.iter().all(Typed::is_constant) {
            true => expr,
            false => expr.without_year(),
        };
        let expr = self.beside_collate(expr, is_text);
        let expr = self.weighed(with_collation_of(expr, &all));
        let is_sought = !negated
            && !is_zoned(&expr)
            && may_lack_fraction(&expr)
            && self.unconverted(&expr).is_none()
            && all.len() <= SOUGHT_MOMENTS_MAX
            && (all.iter()).all(|value| value.is_string() && value.sql.as_parameter().is_some());
        if let [only] = all.as_slice() {
            self.note_equality(&expr, only);
            if expr.class == Class::Double || (expr.is_day() && self.site.is_write) {
                return self.compare(&expr, if negated { "<>" } else { "=" }, only);
            }
        }
        if let Some(made) = self.keys_in_list((&expr, is_required), &all, not) {
            return Ok(made);
        }
        let is_unknown =
            |value: &Typed| value.content.is_none() && may_differ_behind_nul(&expr, value);
        let together = match self.is_indexed(&expr)
            && all.iter().any(is_unknown)
            && all.len() <= EXACT_TEXTS_MAX
        {
            true => None,
            false
                if all
                    .iter()
                    .any(|one| super::wide::needs_whole_bound(&expr, one)) =>
            {
                None
            }
            false => self.against_all(&expr, &all)?,
        };
        let sought = Some(&all).filter(|all| !negated && all.len() <= SOUGHT_MOMENTS_MAX);
        let sought = sought.and_then(|all| {
            self.sought_time(&expr, "=", all)
                .or_else(|| self.sought_trimmed(&expr, "=", all))
        });
        let sql = match together {
            Some((left, members)) if let Some(sought) = sought => compose(
                "({} AND {} IN ({}))",
                &[&sought, &left, &members.joined(", ")],
            ),
            // The first test is for an index.
            Some((left, members)) if is_sought => {
                let short: Vec<Sql> = members.iter().map(whole_seconds).collect();
                let (short, long) = (short.joined(", "), members.joined(", "));
                compose(
                    "({} IN ({short}, {long}) AND {left} IN ({long}))",
                    &[&expr.sql, &short, &long, &left],
                )
            }
            Some((left, members)) => {
                compose("{left} {not}IN ({})", &[&left, &not, &members.joined(", ")])
            }
            None => compose(
                "{not}({})",
                &[&not, &self.equal_to_each(&expr, &all)?.joined(" OR ")],
            ),
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&expr])
            .over(&all))
    }

    pub(super) fn in_subquery(
        &mut self,
        expr: &Expr,
        query: &sqlparser::ast::Query,
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let not = if negated { "NOT " } else { "" };
        let is_required = self.is_required(expr);
        let mut left = match <[Typed; 1]>::try_from(self.row_of(expr)?) {
            Ok([only]) => only,
            Err(row) => return self.row_in_subquery(&row, query, not),
        };
        let (sql, field) = self.subquery_of_one(query)?;
        if left.is_binary()
            && left.is_string()
            && field.ty.class == Class::Text
            && !field.ty.is_binary()
            && left.sql.as_stored().is_none()
        {
            // A COLLATE in the subquery would override that of a column.
            left.shape = Shape::Made;
        }
        let right = field.unqualified();
        let (a, b) = match trimmed_as_left(&left, &right) {
            Some(sides) => sides,
            None => self.harmonized(&left, &right)?,
        };
        let among = |a: &Sql, b: &Sql| match *b == right.sql {
            true => compose("{a} {not}IN ({sql})", &[&a, &not, &sql]),
            false => compose(
                "{a} {not}IN (SELECT {b} FROM ({sql}))",
                &[&a, &not, &b, &sql],
            ),
        };
        let both_forms = self.in_both_forms(&left, &b, &sql);
        let sql = if self.keys_between(&left, &right).is_some() {
            let keys = compose("SELECT {} AS \"k\" FROM ({})", &[&b, &sql]);
            let is_own = is_required && left.own_key().as_ref() == Some(&a);
            let sought = self.rows_with_keys(&left, &keys).filter(|_| is_own);
            sought.unwrap_or_else(|| among(&a, &b))
        } else if let Some(query) = both_forms.filter(|_| are_moments(&left, &right)) {
            compose("{} {not}IN ({query})", &[left.sql.bare(), &not, &query])
        } else if may_differ_behind_nul(&left, &right) {
            let exact = among(&left.folded(), &right.folded());
            // The first test is for an index.
            match !negated && self.is_indexed(&left) && can_repeat(&sql) {
                true => {
                    let (a, b) = collated(&left, &right);
                    compose("({} AND {exact})", &[&among(&a, &b), &exact])
                }
                false => exact,
            }
        } else {
            among(&a, &b)
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&left]))
    }

    /// `(a, b) IN (SELECT …)`
    fn row_in_subquery(
        &mut self,
        parts: &[Typed],
        query: &sqlparser::ast::Query,
        not: &str,
    ) -> Result<Typed, MysqlError> {
        let (sql, fields) = self.subquery(query)?;
        if fields.len() != parts.len() {
            return Err(not_as_wide(parts.len()));
        }
        let columns = fields
            .iter()
            .enumerate()
            .map(|(at, field)| Typed::of(column_at(at), field.ty.clone()));
        let columns = Vec::from_iter(columns);
        // A search can use the indexes of neither side, so it is for what the engine's IN gets wrong.
        let can_search = !parts.iter().any(|part| part.aggregate)
            && can_repeat(&sql)
            && (!not.is_empty() || self.site.clause != Within::Where);
        let pairs = || parts.iter().zip(&columns);
        if can_search && parts.len() > ROW_COLUMNS_MAX {
            return self.row_exists(parts, &sql, &columns, not);
        }
        if pairs().any(|(a, b)| is_zoned(a) || self.keys_between(a, b).is_some()) {
            let sides = pairs().map(|(a, b)| self.harmonized(a, b));
            let (row, values): (Vec<Sql>, Vec<Sql>) = sides.collect::<Result<_, _>>()?;
            let (row, values, rows) = (
                row.joined(", "),
                values.joined(", "),
                numbered(&sql, fields.len()),
            );
            let sql = compose(
                "({}) {}IN (SELECT {} FROM ({}))",
                &[&row, &not, &values, &rows],
            );
            return Ok(Typed::new(sql, Class::Integer).bound(Bond::Operator));
        }
        let mut row = Vec::with_capacity(parts.len());
        // Texts again by their bytes, on both sides.
        let (mut exact, mut further) = (Vec::new(), Vec::new());
        for (at, (part, field)) in parts.iter().zip(&fields).enumerate() {
            let mut left = part.clone();
            if left.class == field.ty.class && left.is_day() {
                // The subquery's rows may hold the same unconverted default, and cannot be converted here.
                left.origin = None;
            }
            let right = Typed::of("v", field.ty.clone()).shaped(Shape::Column);
            if left.is_string() && right.is_string() {
                row.push(collated(&left, &right).0);
                if may_differ_behind_nul(&left, &right) && left.is_repeatable() {
                    exact.push(left.folded());
                    further.push(Typed::new(column_at(at), Class::Text).folded());
                }
                continue;
            }
            let (a, b) = self.harmonized(&left, &right)?;
            if b != right.sql {
                return self.row_exists(parts, &sql, &columns, not);
            }
            row.push(a);
        }
        if can_search && row.len() + exact.len() > ROW_COLUMNS_MAX {
            return self.row_exists(parts, &sql, &columns, not);
        }
        let sql = with_further_columns(sql, fields.len(), &further);
        row.append(&mut exact);
        let sql = compose("({}) {not}IN ({sql})", &[&row.joined(", "), &not, &sql]);
        Ok(Typed::new(sql, Class::Integer).bound(Bond::Operator))
    }
}

/// The collation that decides among an operand and the values that it is compared with holds for all of them.
fn with_collation_of(operand: Typed, values: &[Typed]) -> Typed {
    let strings = Strings::of(std::iter::once(&operand).chain(values));
    let is_outranked =
        strings.derivation.rank < operand.rank() || strings.counts_case && !operand.is_binary();
    match operand.is_string()
        && is_outranked
        && values.len() > 1
        && values
            .iter()
            .all(|value| value.is_string() || value.class == Class::Null)
    {
        true => Typed {
            content: operand.content,
            ..strings.result(operand.operand()).over([&operand])
        },
        false => operand,
    }
}

/// For IN between `_bin` texts of which one has RTRIM. If that is a column on the left, it keeps its index.
fn trimmed_as_left(left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
    let is_binary_text = |side: &Typed| side.class == Class::Text && side.is_binary();
    (is_binary_text(left) && is_binary_text(right) && left.trims() != right.trims()).then(|| {
        let right = right.clone().shaped(Shape::Made);
        (
            collated(left, &right).0,
            right.operand() + Strings::of([left, &right]).collation(),
        )
    })
}

/// True for a constant that is compared with a TIME as one.
fn is_time_bound(value: &Typed) -> bool {
    value.is_constant() && !value.is_day() && !matches!(value.class, Class::Json | Class::Null)
}

fn can_repeat(query: &Sql) -> bool {
    query.len() <= SOUGHT_QUERY_BYTES_MAX && !query.has(Trait::Random)
}

/// Two numbers with declared scales, of which one is a FLOAT or a DOUBLE, are equal within half of the last digit.
fn within_scale(left: &Typed, operator: &str, right: &Typed) -> Option<Sql> {
    let scale = |side: &Typed| match side.class {
        Class::Integer => Some(0),
        Class::Decimal | Class::Double => Some(side.kind.decimals).filter(|scale| *scale < 31),
        _ => None,
    };
    let half = compose("5e-{}", &[&(scale(left)?.max(scale(right)?) + 1)]);
    let are_alike = left.has_collation()
        && right.has_collation()
        && (left.kind.wire, left.kind.decimals) == (right.kind.wire, right.kind.decimals);
    let has_double = left.class == Class::Double || right.class == Class::Double;
    if !has_double || are_alike || !left.is_repeatable() || !right.is_repeatable() {
        return None;
    }
    let (a, b) = (left.operand(), right.operand());
    // The ranges are for an index. The differences decide: added to a large number, the half is lost.
    let (low, high) = (
        compose("{b} - {half}", &[&b, &half]),
        compose("{b} + {half}", &[&b, &half]),
    );
    let equal = compose(
        "{a} >= {low} AND {a} <= {high} AND abs({a} - {b}) < {half}",
        &[&a, &low, &high, &b, &half],
    );
    Some(match operator {
        "=" => compose("({equal})", &[&equal]),
        "<>" => compose("(NOT ({equal}))", &[&equal]),
        "<" => compose("({a} <= {b} AND {a} - {b} <= -{half})", &[&a, &b, &half]),
        "<=" => compose(
            "({a} <= {high} AND {a} - {b} < {half})",
            &[&a, &high, &b, &half],
        ),
        ">" => compose("({a} >= {b} AND {a} - {b} >= {half})", &[&a, &b, &half]),
        ">=" => compose(
            "({a} >= {low} AND {a} - {b} > -{half})",
            &[&a, &low, &b, &half],
        ),
        _ => compose("coalesce({equal}, {a} IS {b})", &[&equal, &a, &b]),
    })
}

/// True for two texts that NOCASE may take for equal though they are not.
fn may_differ_behind_nul(left: &Typed, right: &Typed) -> bool {
    let strings = Strings::of([left, right]);
    left.may_hold_nul()
        && right.may_hold_nul()
        && !strings.counts_case
        && strings.of_result() == Collation::Nocase
}

/// True for two strings that are compared by their bytes, when one may be stored as a blob.
fn are_ordered_as_blobs(left: &Typed, right: &Typed) -> bool {
    let strings = Strings::of([left, right]);
    left.is_string() && right.is_string() && strings.counts_case && strings.may_be_blob
}

/// Two strings with their collation. The engine takes that of the left column, unless COLLATE stands anywhere in a
/// side. A column with COLLATE behind it is not sought in its index.
pub(super) fn collated(left: &Typed, right: &Typed) -> (Sql, Sql) {
    let strings = Strings::of([left, right]);
    let has_it = |side: &Typed| {
        side.has_collation()
            && side.is_binary() == strings.counts_case
            && side.trims() == strings.derivation.trims
            && !matches!(side.collation, Collation::Unicode(it) if it.contradicts_nocase())
    };
    let (mut a, mut b) = (left.operand(), right.operand());
    // A derived column has the collation of what it was made of.
    let is_known = has_it(left)
        || (left.is_derived()
            && has_it(right)
            && left.collation == right.collation
            && left.trims() == right.trims());
    if !is_known {
        a += strings.collation();
    } else if b.has(Trait::Collate) {
        b += strings.collation();
    }
    (a, b)
}
