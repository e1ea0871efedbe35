//! Calls whose SQL depends on the types of their arguments.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, wire};
use tidegate_mysql_values::strings::Strings;

use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Typed;
use super::value_type::{Collation, Family, Type};
use super::{Translator, keys};

impl Translator<'_> {
    /// GREATEST and LEAST: NULL when one is.
    pub(super) fn extreme(&self, name: &str, args: &[Typed]) -> Typed {
        if let Some((plain, scale)) = self.opened(&Vec::from_iter(args), None) {
            return self.reopened(self.extreme(name, &plain), scale);
        }
        let function = if name == "greatest" { "max" } else { "min" };
        let is_bit = |arg: &Typed| arg.family() == Family::Bit;
        if args.iter().any(is_bit)
            && args
                .iter()
                .any(|arg| arg.is_string() || arg.class == Class::Json)
        {
            return self.extreme(
                name,
                &Vec::from_iter(args.iter().cloned().map(Typed::with_bits_as_bytes)),
            );
        }
        let list =
            |each: &dyn Fn(&Typed) -> Sql| args.iter().map(each).collect::<Vec<_>>().joined(", ");
        let of =
            |each: &dyn Fn(&Typed) -> Sql| compose("{function}({})", &[&function, &list(each)]);
        let mut ty = Type::merged(args.iter().map(|arg| &arg.ty));
        if ty.family() == Family::Bit {
            ty.kind.wire = wire::LONGLONG;
        }
        // JSON is compared as its text.
        let class = if ty.class == Class::Json {
            Class::Text
        } else {
            ty.class
        };
        let strings = Strings::of(args);
        let sql = match class {
            Class::Text if let Some(mark) = self.cased_mark(&Vec::from_iter(args)) => {
                let keyed =
                    |it: &Typed| compose("mysql_order_keyed({}, '{}')", &[&it.text(), &mark]);
                return strings.result(compose("mysql_unkeyed({})", &[&of(&keyed)]));
            }
            Class::Text
                if strings.derivation.trims
                    && self
                        .padded_mark(&Vec::from_iter(args))
                        .is_some_and(|it| it.is_empty()) =>
            {
                let (way, all) = (u8::from(name == "greatest"), list(&Typed::text));
                return strings.result(compose("mysql_extreme_text({}, '', {})", &[&way, &all]));
            }
            Class::Text | Class::Bytes
                if self.collation_between(&Vec::from_iter(args)) == Collation::Binary
                    || strings.derivation.conflict.is_some() =>
            {
                let mut sql = compose("mysql_text({})", &[&of(&Typed::blob)]);
                if args.iter().any(Typed::is_document)
                    && args.iter().any(|arg| arg.class.is_number())
                    && self.site.clause != super::Within::GeneratedColumn
                {
                    let warning =
                        MysqlError::unsupported("comparison of JSON in LEAST and GREATEST").text();
                    sql = compose(
                        "mysql_warn({}, {})",
                        &[&sql, &tidegate_sql::names::literal(&warning)],
                    )
                    .marked(Trait::Effect);
                }
                return strings.result(sql);
            }
            Class::Text
                if let Collation::Unicode(weights) =
                    self.collation_between(&Vec::from_iter(args)) =>
            {
                if !self.site.is_in_schema {
                    let (way, all) = (u8::from(name == "greatest"), list(&Typed::text));
                    return strings.result(compose(
                        "mysql_extreme_text({}, '{}', {})",
                        &[&way, &weights.to_string(), &all],
                    ));
                }
                let of = |values| compose("{}({})", &[&function, &values]);
                return strings.result(keys::extreme(args, &weights.to_string(), of));
            }
            Class::Integer if ty.may_be_digits() => of(&Typed::operand),
            Class::Text | Class::Bytes => {
                let way = u8::from(name == "greatest");
                return strings.result(compose(
                    "mysql_extreme({way}, {})",
                    &[&way, &list(&Typed::text)],
                ));
            }
            Class::Double => compose("({} * 1.0)", &[&of(&Typed::number)]),
            _ if class.is_number() => self
                .extreme_exactly(name, args, class)
                .unwrap_or_else(|| of(&Typed::number)),
            _ => of(&Typed::operand),
        };
        Typed::of(sql, ty)
    }
}
