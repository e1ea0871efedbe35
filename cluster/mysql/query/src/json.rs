//! How values become JSON, and how JSON is compared and read as a number.

use sqlparser::ast::{
    BinaryOperator as Op, DataType, Expr, FunctionArgumentClause, FunctionArgumentList,
    FunctionArguments, MemberOf, SelectItem, SetExpr, UnaryOperator, Value,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_limits::fit_for;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::{ColumnDefinition, Form, bare};
use tidegate_mysql_schema::types::{MysqlError, wire};
use tidegate_mysql_values::json::EXTRACTED;

use super::Translator;
use super::calls::{arguments, wrong_count};
use super::derivation::Rank;
use super::sql::{Joined, Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::{Collation, Family, Type};

/// Functions whose result is `true` or `false` in JSON.
const PREDICATES: &str = "isnull is_uuid is_ipv4 is_ipv6 is_ipv4_compat is_ipv4_mapped json_valid json_contains \
    json_contains_path json_overlaps regexp_like";

/// Both sides in a definition that orders a string and a document without a column, which has no collation to lend.
pub(super) fn keys_of_constant(left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
    let is_pair =
        |a: &Typed, b: &Typed| a.is_document() && a.is_constant() && b.class == Class::Text;
    (is_pair(left, right) || is_pair(right, left)).then(|| (left.json_key(), right.json_key()))
}

impl Translator<'_> {
    /// Returns both sides of a comparison in which the other side becomes JSON too. A number does so only if `is_ordered`:
    /// for an equality its column stays bare. A table's definition keeps the meaning by which its rows were stored.
    pub(super) fn json_keys(&self, both: [&Typed; 2], is_ordered: bool) -> Option<(Sql, Sql)> {
        let becomes_json = |it: &Typed| {
            it.class == Class::Text
                || matches!(it.shape, Shape::Given(_))
                || (it.class.is_number() && (is_ordered || it.is_truth))
        };
        let is_pair = |a: &Typed, b: &Typed| {
            a.is_document()
                && (b.class == Class::Json || (becomes_json(b) && !self.is_in_definition()))
        };
        let [left, right] = both;
        (is_pair(left, right) || is_pair(right, left)).then(|| (left.json_key(), right.json_key()))
    }

    /// What a document is for `<` and its like in a definition, if the other side is a number.
    pub(super) fn json_ordered(&self, value: &Typed, other: &Typed) -> Option<Typed> {
        let (template, class) = match other.may_be_digits() {
            true => ("mysql_json_number({}, {})", Class::Text),
            false => ("(mysql_json_number({}, {}) + 0)", Class::Double),
        };
        // MariaDB reads a column as text, and so warns of an array too.
        let how: u8 = if value.origin.is_some() { 0 } else { 2 };
        (value.is_document() && other.class.is_number()).then(|| {
            self.noted_conversion(
                Typed::new(compose(template, &[&value.sql, &how]), class).over([value]),
            )
        })
    }

    /// MySQL converts a constant to the type of a BIGINT column before it compares them, also a document.
    pub(super) fn json_beside_bigint(&self, value: &Typed, column: &Typed) -> Option<Typed> {
        let is_bigint = column.shape == Shape::Column && column.kind.wire == wire::LONGLONG;
        (value.is_document() && value.is_constant() && is_bigint)
            .then(|| self.noted_conversion(value.json_as(Class::Decimal)))
    }

    /// BETWEEN, CASE and the list of an IN do not compare JSON as such. Beside a number it is one, and otherwise its text.
    pub(super) fn read_documents_among(&self, all: &mut [Typed], is_range: bool) {
        let compared = if is_range { 0 } else { all.len() - 1 };
        let has_number = all[compared..].iter().any(|it| it.class.is_number());
        let is_text = all[compared..].iter().any(|it| it.is_string())
            && !all.iter().any(|it| it.class.is_time());
        for value in all.iter_mut().filter(|it| it.is_document()) {
            if has_number {
                *value = self.noted_conversion(value.json_as(Class::Double));
            } else if is_text {
                *value = value.with_json_as_text().into_owned().over([&*value]);
            }
        }
    }

    /// Adds to an expression's type what only JSON asks for.
    pub(super) fn note_for_json(&self, expr: &Expr, ty: &mut Type) {
        ty.is_truth = is_predicate(expr);
        ty.has_json_functions = !self.site.is_in_schema;
        let extracts = matches!(expr, Expr::Function(call) if bare(&call.name).eq_ignore_ascii_case("json_extract"));
        let own = ty.cast_from.filter(|it| *it != EXTRACTED);
        ty.cast_from = own.or(extracts.then_some(EXTRACTED));
    }

    /// Returns a value that goes into a document. A table's definition keeps the form in which its rows were stored.
    pub(super) fn for_document(&self, value: &Typed) -> Typed {
        match self.is_in_definition() {
            true => value.clone(),
            false => value.as_in_document(),
        }
    }

    /// The JSON functions that look at the types of their arguments; `None` for another.
    pub(super) fn json_call(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Option<Typed>, MysqlError> {
        let pairs = |args: &[Typed]| {
            let (pairs, []) = args.as_chunks() else {
                return Err(wrong_count(name));
            };
            let pair = |[key, value]: &[Typed; 2]| {
                compose(
                    "{}, {}",
                    &[
                        &key.clone().with_bits_as_bytes().text(),
                        &self.for_document(value).marked(),
                    ],
                )
            };
            Ok(Vec::from_iter(pairs.iter().map(pair)).joined(", "))
        };
        let changed = |template| match args {
            [document, changes @ ..] if !changes.is_empty() => {
                Ok(compose(template, &[&document.text(), &pairs(changes)?]))
            }
            _ => Err(wrong_count(name)),
        };
        let each = |of: fn(&Typed) -> Sql| Vec::from_iter(args.iter().map(of)).joined(", ");
        let sql = match (name, args) {
            ("json_array", _) => {
                let values = Vec::from_iter(args.iter().map(|it| self.for_document(it).marked()));
                compose("mysql_json_array({})", &[&values.joined(", ")])
            }
            ("json_object", _) => {
                self.checked_object(compose("mysql_json_object({})", &[&pairs(args)?]), args)?
            }
            ("json_valid", [only]) if only.class.is_number() && !self.is_in_definition() => {
                let sql = compose("CASE WHEN {} IS NOT NULL THEN 0 END", &[&only.operand()]);
                return Ok(Some(Typed::new(sql, Class::Integer)));
            }
            ("json_valid", [only]) if only.family() == Family::Bit => {
                return self
                    .call_of_values(name, &[only.clone().with_bits_as_bytes()])
                    .map(Some);
            }
            ("json_insert", _) => changed("mysql_json_set({}, 1, {})")?,
            ("json_replace", _) => changed("mysql_json_set({}, 2, {})")?,
            ("json_set", _) => changed("mysql_json_set({}, 3, {})")?,
            ("json_array_append", _) => changed("mysql_json_append({}, {})")?,
            ("json_array_insert", _) => changed("mysql_json_array_insert({}, {})")?,
            ("json_search", [_, _, pattern, ..]) => {
                let collation = match pattern.mark().filter(|_| pattern.rank() == Rank::Collate) {
                    Some(mark) => self.bind_text(&mark),
                    None => Sql::null(),
                };
                compose(
                    "mysql_json_search({}, {})",
                    &[&collation, &each(Typed::text)],
                )
            }
            ("json_search", _) => return Err(wrong_count(name)),
            ("json_quote", [value]) if value.class.is_number() => {
                return Err(MysqlError::of(
                    errors::INCORRECT_TYPE,
                    "Incorrect type for argument 1 in function json_quote.",
                ));
            }
            ("json_quote", [value]) if super::documents::is_binary(value) => {
                let sql = compose(
                    "mysql_json_quote({})",
                    &[&self.unless_garbled(value.text())],
                );
                return Ok(Some(Typed::new(sql, Class::Text)));
            }
            _ => return Ok(None),
        };
        let mut made = Typed::new(sql, Class::Json);
        made.is_stored_as_text = name == "json_object";
        made.cast_from = name.starts_with("json_array_").then_some(Class::Json);
        if matches!(name, "json_set" | "json_replace") {
            // The value may have replaced the whole document.
            made.cast_from = args
                .last()
                .map(|it| it.class)
                .filter(|it| it.is_time() || *it == Class::Decimal)
                .or(Some(Class::Json));
        }
        Ok(Some(made))
    }

    pub(super) fn member_of(&mut self, test: &MemberOf) -> Result<Typed, MysqlError> {
        let (value, array) = (self.expression(&test.value)?, self.expression(&test.array)?);
        let is_foreign = array.class.is_number()
            || array.class.is_time()
            || array.members.is_some()
            || array.class == Class::Bytes && array.origin.is_some();
        if is_foreign && value.class != Class::Null {
            return Err(MysqlError::of(
                errors::INVALID_TYPE_FOR_JSON,
                "MEMBER OF needs JSON or a string that holds it.",
            ));
        }
        let sql = compose(
            "mysql_json_member({}, {})",
            &[&self.for_document(&value).marked(), &array.text()],
        );
        Ok(Typed::new(sql, Class::Integer).over([&value, &array]))
    }

    /// JSON_VALUE as the grammar has respelled it. The CAST around it gives it its type.
    pub(super) fn json_value(&mut self, list: &FunctionArgumentList) -> Result<Typed, MysqlError> {
        let mut args = self.expressions(arguments(list)?)?;
        if args.len() != 6 {
            return Err(wrong_count("json_value"));
        }
        if args[1].class != Class::Null {
            args[0] = self.container("json_value", &args[0])?;
        }
        let column = match &list.clauses[..] {
            [FunctionArgumentClause::JsonReturningClause(it)] => Some(column_of(&it.data_type)?),
            _ => None,
        };
        let kind = returned_kind(column.as_ref().map(|column| column.kind.class()));
        let rule = column.map(|column| fit_for(&column, &self.context.modes, true).print());
        let rule = rule.map_or(Sql::null(), |rule| self.bind_text(&rule));
        let mut all = Vec::from_iter(args.iter().map(Typed::text));
        all.splice(2..2, [Sql::fixed(kind), rule]);
        let sql = compose("mysql_text(mysql_json_value({}))", &[&all.joined(", ")]);
        Ok(Typed::new(sql, Class::Text)
            .with_collation(Collation::Binary)
            .over(&args))
    }
}

/// Returns the argument of `mysql_json_value` that says how a value of this class is read.
pub(super) fn returned_kind(class: Option<Class>) -> &'static str {
    match class {
        Some(Class::Integer) => "'integer'",
        Some(Class::Json) => "'json'",
        Some(class) if class.is_number() => "'number'",
        Some(class) if class.is_time() => "'time'",
        _ => "'text'",
    }
}

/// A column that takes the values of this type of a CAST.
pub(super) fn column_of(returned: &DataType) -> Result<ColumnDefinition, MysqlError> {
    let kind = ColumnType::read(match returned {
        DataType::Signed | DataType::SignedInteger => &DataType::BigInt(None),
        DataType::Unsigned | DataType::UnsignedInteger => &DataType::BigIntUnsigned(None),
        DataType::Char(None) | DataType::Binary(None) => &DataType::LongText,
        other => other,
    })?;
    let mut column = ColumnDefinition::new("json_value", kind);
    column.form = match column.kind.class() {
        Class::Decimal => Form::Decimal,
        _ if column.kind.unsigned => Form::Unsigned,
        _ => Form::Plain,
    };
    Ok(column)
}

fn is_predicate(expr: &Expr) -> bool {
    use Expr as E;
    match expr {
        E::Nested(inner) => is_predicate(inner),
        E::Value(it) => matches!(it.value, Value::Boolean(_)),
        E::UnaryOp { op, .. } => matches!(op, UnaryOperator::Not | UnaryOperator::BangNot),
        E::BinaryOp { op, .. } => {
            matches!(
                op,
                Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq
            ) || matches!(op, Op::Spaceship | Op::And | Op::Or | Op::Xor)
        }
        E::Function(call) => {
            let name = bare(&call.name);
            PREDICATES
                .split(' ')
                .any(|known| known.eq_ignore_ascii_case(&name))
        }
        E::Subquery(query) if let SetExpr::Select(select) = &*query.body => {
            match &select.projection[..] {
                [SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }] => {
                    is_predicate(expr)
                }
                _ => false,
            }
        }
        E::IsNull(_) | E::IsNotNull(_) | E::IsUnknown(_) | E::IsNotUnknown(_) => true,
        E::IsTrue(_) | E::IsNotTrue(_) | E::IsFalse(_) | E::IsNotFalse(_) => true,
        E::Between { .. } | E::In { .. } | E::Like { .. } | E::RLike { .. } => true,
        E::Exists { .. } | E::AnyOp { .. } | E::AllOp { .. } | E::MemberOf(_) => true,
        _ => false,
    }
}

/// True for `JSON_VALUE(… RETURNING to)`.
pub(super) fn returns(expr: &Expr, to: &DataType) -> bool {
    matches!(expr, Expr::Function(call) if matches!(&call.args, FunctionArguments::List(list)
        if matches!(&list.clauses[..], [FunctionArgumentClause::JsonReturningClause(it)] if it.data_type == *to)))
}
