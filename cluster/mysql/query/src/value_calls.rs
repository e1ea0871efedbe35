//! Calls whose SQL depends on the types of their arguments.

use tidegate_mysql_schema::column_type::Class;
use tidegate_sql::forms::DECIMAL;

use super::Translator;
use super::keys;
use super::sql::{Joined, Sql, compose};
use super::strings::Strings;
use super::typed::Typed;
use super::value_type::{Collation, Type};

impl Translator<'_> {
    /// GREATEST and LEAST: NULL when one is.
    pub(super) fn extreme(&self, name: &str, args: &[Typed]) -> Typed {
        let function = if name == "greatest" { "max" } else { "min" };
        let list =
            |each: &dyn Fn(&Typed) -> Sql| args.iter().map(each).collect::<Vec<_>>().joined(", ");
        let of =
            |each: &dyn Fn(&Typed) -> Sql| compose("{function}({})", &[&function, &list(each)]);
        // One date makes dates of the others.
        let days: Vec<&Typed> = args.iter().filter(|arg| arg.is_day()).collect();
        let ty = match days.is_empty() {
            true => Type::merged(args.iter().map(|arg| &arg.ty)),
            false => Type::merged(days.iter().map(|day| &day.ty)),
        };
        let (class, kind) = (ty.class, ty.kind);
        let strings = Strings::of(args);
        let sql = match class {
            Class::Date => compose("mysql_date({})", &[&of(&|arg| self.longest_moment(arg))]),
            Class::Moment => {
                let found = of(&|arg| self.longest_moment(arg));
                compose(
                    "mysql_moment({found}, {})",
                    &[&found, &kind.decimals.min(6)],
                )
            }
            Class::Time => compose("mysql_time({})", &[&of(&Typed::number)]),
            Class::Text | Class::Bytes if strings.counts_case || strings.may_be_blob => {
                return strings.result(compose("mysql_text({})", &[&of(&Typed::blob)]));
            }
            Class::Text if let Collation::Unicode(weights) = strings.of_result() => {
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
            _ if class.is_number() => self
                .extreme_exactly(name, args, class)
                .unwrap_or_else(|| of(&Typed::number)),
            _ => of(&Typed::operand),
        };
        Typed::of(sql, ty)
    }
}

/// Searches in text of which the case counts; the others ignore it.
pub(super) fn counting_case(name: &str, args: &[Typed]) -> Option<Typed> {
    let texts: Vec<Sql> = args.iter().map(Typed::text).collect();
    let sql = match (name, texts.as_slice()) {
        ("locate", [wanted, text]) | ("instr", [text, wanted]) => {
            compose("mysql_locate({wanted}, {text}, 1, 1)", &[&wanted, &text])
        }
        ("locate", [wanted, text, from]) => compose(
            "mysql_locate({wanted}, {text}, {from}, 1)",
            &[&wanted, &text, &from],
        ),
        ("find_in_set", [wanted, list]) => {
            compose("mysql_find_in_set({wanted}, {list}, 1)", &[&wanted, &list])
        }
        ("strcmp", [a, b]) => compose("mysql_strcmp({a}, {b}, 1)", &[&a, &b]),
        ("regexp_like", [text, pattern]) => {
            compose("mysql_regexp({text}, {pattern}, 1)", &[&text, &pattern])
        }
        ("regexp_like", [text, pattern, flags]) => compose(
            "mysql_regexp_like({text}, {pattern}, 1, {flags})",
            &[&text, &pattern, &flags],
        ),
        ("regexp_instr", [text, pattern]) => compose(
            "mysql_regexp_instr({text}, {pattern}, 1)",
            &[&text, &pattern],
        ),
        ("regexp_substr", [text, pattern]) => {
            let sql = compose(
                "mysql_regexp_substr({text}, {pattern}, 1)",
                &[&text, &pattern],
            );
            return Some(Typed::new(sql, Class::Text));
        }
        ("regexp_replace", [text, pattern, with]) => {
            let sql = compose(
                "mysql_regexp_replace({text}, {pattern}, 1, {with})",
                &[&text, &pattern, &with],
            );
            return Some(Typed::new(sql, Class::Text));
        }
        _ => return None,
    };
    Some(Typed::new(sql, Class::Integer))
}

/// `FIELD(wanted, …)`
pub(super) fn field(wanted: &Typed, all: &[Typed]) -> Typed {
    let args = || std::iter::once(wanted).chain(all);
    let strings = Strings::of(args());
    let are_numbers = args().all(|arg| arg.class.is_number());
    let texts = args().map(|arg| match arg.class {
        _ if are_numbers && args().any(|arg| arg.may_be_digits()) => {
            compose("mysql_hex({})", &[&arg.key(DECIMAL)])
        }
        _ if are_numbers => arg.operand(),
        _ if let Collation::Unicode(weights) = strings.of_result() => {
            compose("mysql_hex({})", &[&arg.key(&weights.to_string())])
        }
        // The function ignores case, which hexadecimal digits can afford.
        _ if strings.counts_case || strings.may_be_blob => compose("mysql_hex({})", &[&arg.blob()]),
        _ => compose("mysql_text({})", &[&arg.text()]),
    });
    let sql = compose(
        "mysql_field({})",
        &[&texts.collect::<Vec<_>>().joined(", ")],
    );
    Typed::new(sql, Class::Integer)
}
