//! Calls of strings whose SQL depends on the collation or the types of their arguments.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_values::numbers;
use tidegate_mysql_values::strings::Strings;
use tidegate_sql::forms::DECIMAL;

use super::Translator;
use super::sql::{Joined, Sql, compose};
use super::typed::Typed;
use super::value_type::{Collation, Family};

/// Calls that read the bytes of their first argument, in its character set.
const OF_ENCODED: &str =
    "md5 sha sha1 sha2 crc32 hex length lengthb octet_length bit_length to_base64 ascii ord";

impl Translator<'_> {
    /// `None` for a call that is not of this kind.
    pub(super) fn string_call(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Option<Typed>, MysqlError> {
        let (integer, text) = (
            |sql| Typed::new(sql, Class::Integer),
            |sql| Typed::new(sql, Class::Text),
        );
        let is_new = !self.site.is_in_schema;
        Ok(Some(match (name, args) {
            (_, [first, rest @ ..])
                if OF_ENCODED.split(' ').any(|known| known == name)
                    && let Some(bytes) = self.own_bytes(first) =>
            {
                self.call_of_values(name, &[&[bytes], rest].concat())?
            }
            ("charset" | "collation" | "coercibility", [value]) => self.described(name, value),
            ("locate", [wanted, given]) | ("instr", [given, wanted]) => {
                integer(self.located(wanted, given, &Sql::number(1)))
            }
            ("locate", [wanted, given, from]) => {
                integer(self.located(wanted, given, &from.count()))
            }
            ("find_in_set", [wanted, list]) => integer(self.find_in_set(wanted, list)),
            ("strcmp", [a, b]) if let Some([a, b]) = self.padded_keys([a, b], true) => integer(
                compose("mysql_strcmp(mysql_hex({}), mysql_hex({}))", &[&a, &b]),
            ),
            ("strcmp", [_, _]) => {
                integer(compose("mysql_strcmp({})", &[&self.comparable(args, args)]))
            }
            ("field", [_, _, ..]) => integer(self.field(args)),
            ("interval", [_, _, ..]) => {
                let are_exact = args.iter().all(is_exact);
                integer(compose(
                    "mysql_interval({})",
                    &[&list(args, |arg| {
                        if are_exact {
                            arg.key(DECIMAL)
                        } else {
                            arg.number()
                        }
                    })],
                ))
            }
            ("elt", [place, all @ ..]) if !all.is_empty() => text(compose(
                "mysql_elt({}, {})",
                &[&place.count(), &list(all, Typed::text)],
            )),
            ("make_set", [bits, all @ ..]) if !all.is_empty() => text(compose(
                "mysql_make_set({}, {})",
                &[&bits_of(bits), &list(all, Typed::text)],
            )),
            ("export_set", [bits, on, off, rest @ ..]) if rest.len() <= 2 => {
                let separator = rest.first().map_or(Sql::fixed("','"), Typed::text);
                let count = rest.get(1).map_or(Sql::number(64), Typed::count);
                text(compose(
                    "mysql_export_set({})",
                    &[&[bits_of(bits), on.text(), off.text(), separator, count].joined(", ")],
                ))
            }
            ("format", [value, places, locale @ ..]) if locale.len() <= 1 => {
                text(formatted(value, places, locale.first()))
            }
            ("crc32", [before, value]) => integer(compose(
                "mysql_crc32({}, {})",
                &[&value.text(), &bits_of(before)],
            )),
            ("conv", [value, from, to]) => text(in_base(value, bits_of(from), bits_of(to))),
            ("bin", [value]) => text(in_base(value, Sql::number(10), Sql::number(2))),
            ("oct", [value]) => text(in_base(value, Sql::number(10), Sql::number(8))),
            ("ord", [value]) if value.class == Class::Text && is_new => {
                integer(compose("mysql_ord({})", &[&value.sql]))
            }
            ("lower" | "lcase" | "upper" | "ucase", [value]) if is_turkish(value) => {
                text(match name {
                    "lower" | "lcase" => {
                        compose("mysql_lower(replace({}, 'I', 'ı'))", &[&value.sql])
                    }
                    _ => compose("mysql_upper(replace({}, 'i', 'İ'))", &[&value.sql]),
                })
            }
            ("chr", [code]) if is_new => {
                let mut made = self.char_call(args);
                if code.constant().is_none() {
                    made.sql = compose("nullif({}, '')", &[&made.sql]);
                }
                text(self.recoded(&made, None, true)?.sql)
            }
            // Only a binary string holds an address. Bytes that a client binds are not known to be one.
            ("inet6_ntoa", [value])
                if value.class != Class::Bytes && value.sql.as_parameter().is_none() =>
            {
                text(compose("mysql_elt(0, {})", &[&value.sql]))
            }
            ("inet6_ntoa", [value]) if value.class == Class::Text && is_new => {
                text(compose("mysql_inet6_ntoa({}, 1)", &[&value.sql]))
            }
            _ => return Ok(self.regexp_call(name, args)),
        }))
    }

    fn find_in_set(&mut self, wanted: &Typed, list: &Typed) -> Sql {
        let (collation, is_new) = (
            self.collation_between(&[wanted, list]),
            !self.site.is_in_schema,
        );
        let place = |list: Sql| {
            let both = [wanted.text(), list].joined(", ");
            match collation {
                Collation::Unicode(weights) if is_new => compose(
                    "mysql_list_position({}, '{}')",
                    &[&both, &weights.to_string()],
                ),
                Collation::Binary => compose("mysql_find_in_set({}, 1)", &[&both]),
                _ => compose("mysql_find_in_set({})", &[&both]),
            }
        };
        // For a constant in a SET column, MySQL gives the member's place in the definition, unless accents differ.
        let origin = list.origin.as_ref().filter(|_| wanted.is_constant());
        let column =
            origin.and_then(|it| self.context.definitions.table(&it.table)?.find(&it.column));
        match column
            .filter(|it| it.kind.word == "set")
            .map(|it| it.kind.members.join(","))
        {
            Some(all) => compose(
                "max({place}, ({place} > 0) * mysql_find_in_set({}, {}{}))",
                &[
                    &place(list.text()),
                    &wanted.text(),
                    &self.bind_text(&all),
                    &if collation == Collation::Binary {
                        ", 1"
                    } else {
                        ""
                    },
                ],
            ),
            None => place(list.text()),
        }
    }

    fn located(&self, wanted: &Typed, given: &Typed, from: &Sql) -> Sql {
        let all = [wanted.text(), given.text(), from.clone()].joined(", ");
        match self.collation_between(&[wanted, given]) {
            Collation::Unicode(weights) if !self.site.is_in_schema => {
                compose("mysql_position({}, '{}')", &[&all, &weights.to_string()])
            }
            Collation::Binary => compose("mysql_locate({}, 1)", &[&all]),
            _ => compose("mysql_locate({})", &[&all]),
        }
    }

    /// A list of texts that compare without case as these strings do by their collation.
    fn comparable(&self, args: &[Typed], deciding: &[Typed]) -> Sql {
        let (strings, collation) = (
            Strings::of(deciding),
            self.collation_between(&Vec::from_iter(deciding)),
        );
        let pads = strings.pads() || self.among_rows(&strings.result(Sql::EMPTY)).trims();
        list(args, |arg| match collation {
            Collation::Unicode(weights) => {
                compose("mysql_hex({})", &[&arg.key(&weights.to_string())])
            }
            Collation::Binary if pads => {
                compose("mysql_hex(mysql_trim({}, ' ', 2))", &[&arg.text()])
            }
            Collation::Nocase if !strings.may_be_blob => compose("mysql_text({})", &[&arg.text()]),
            Collation::Binary | Collation::Nocase => compose("mysql_hex({})", &[&arg.blob()]),
        })
    }

    /// One number among the arguments makes numbers of all.
    fn field(&self, args: &[Typed]) -> Sql {
        let all = if !args.iter().any(|arg| arg.class.is_number()) {
            // MariaDB refuses to choose between two collations. MySQL takes that of the first argument.
            let has_conflict = Strings::of(args).derivation.conflict.is_some();
            self.comparable(args, if has_conflict { &args[..1] } else { args })
        } else if args.iter().all(|arg| arg.class == Class::Integer)
            && args.iter().any(|arg| arg.may_be_digits())
        {
            // The servers compare the 64 bits, whatever their sign.
            list(args, |arg| compose("mysql_text({})", &[&bits_of(arg)]))
        } else if args.iter().all(is_exact) && args.iter().any(|arg| arg.may_be_digits()) {
            list(args, |arg| compose("mysql_hex({})", &[&arg.key(DECIMAL)]))
        } else {
            list(args, Typed::number)
        };
        compose("mysql_field({})", &[&all])
    }

    fn regexp_call(&self, name: &str, args: &[Typed]) -> Option<Typed> {
        // The places of the arguments that are integers.
        let (function, integers, class) = match (name, args.len()) {
            ("regexp_like", 2) => ("regexp", 0..0, Class::Integer),
            ("regexp_like", 3) => (name, 0..0, Class::Integer),
            ("regexp_instr", 2..=6) => (name, 2..5, Class::Integer),
            ("regexp_substr", 2..=5) => (name, 2..4, Class::Text),
            ("regexp_replace", 3..=6) => (name, 3..5, Class::Text),
            _ => return None,
        };
        let all = args.iter().enumerate();
        let mut all = Vec::from_iter(all.map(|(at, arg)| {
            if integers.contains(&at) {
                arg.count()
            } else {
                arg.text()
            }
        }));
        let counts_case = self.collation_between(&[&args[0], &args[1]]) == Collation::Binary;
        all.insert(2, Sql::number(u8::from(counts_case)));
        Some(Typed::new(
            compose("mysql_{}({})", &[&function, &all.joined(", ")]),
            class,
        ))
    }
}

fn list(args: &[Typed], each: impl Fn(&Typed) -> Sql) -> Sql {
    Vec::from_iter(args.iter().map(each)).joined(", ")
}

fn is_exact(value: &Typed) -> bool {
    matches!(value.class, Class::Integer | Class::Decimal | Class::Null)
}

fn is_turkish(value: &Typed) -> bool {
    value.class == Class::Text
        && value
            .derivation
            .name
            .as_ref()
            .is_some_and(|name| name.contains("turkish"))
}

/// All 64 bits of an integer argument, as a signed number.
pub(super) fn bits_of(value: &Typed) -> Sql {
    match value.class == Class::Integer && value.may_be_digits() {
        true => compose("mysql_wide_cast({}, 0)", &[&numbers::whole(value)]),
        false => value.count(),
    }
}

/// CONV reads the text of a value, but the number of a BIT.
fn in_base(value: &Typed, from: Sql, to: Sql) -> Sql {
    let (digits, from) = match value.family() {
        Family::Bit => (value.text(), Sql::number(10)),
        Family::Hex => (compose("mysql_hex({})", &[&value.sql]), Sql::number(16)),
        _ => (compose("nullif({}, '')", &[&value.text()]), from),
    };
    compose("mysql_conv({})", &[&[digits, from, to].joined(", ")])
}

/// FORMAT. Halves of a double go to the even neighbour.
fn formatted(value: &Typed, places: &Typed, locale: Option<&Typed>) -> Sql {
    let number = match value.class {
        Class::Decimal => value.with_all_digits(),
        Class::Integer => value.argument(),
        _ if places.is_repeatable() => compose(
            "mysql_round({} * 1.0, min(max({}, 0), 30), 1)",
            &[&value.number(), &places.count()],
        ),
        _ => value.number(),
    };
    let all = Vec::from_iter(
        [number, places.count()]
            .into_iter()
            .chain(locale.map(Typed::text)),
    );
    compose("mysql_format({})", &[&all.joined(", ")])
}
