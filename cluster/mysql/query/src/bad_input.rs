//! What calls do about an argument that they cannot use.
//!
//! CHECKs and generated columns call the same functions of the engine, and stored rows depend on those. So a statement's
//! call gets MySQL's warning or result from the SQL around it.

use tidegate_mysql_functions::errors::{self, Code};
use tidegate_sql::names;

use super::Translator;
use super::sql::{Sql, Trait, compose};
use super::typed::Typed;

impl Translator<'_> {
    /// Returns the call `made` of the function `name` with MySQL's answer to such arguments.
    pub(super) fn with_bad_input(&self, name: &str, args: &[Typed], made: Typed) -> Typed {
        if self.is_in_definition() || !args.iter().all(Typed::is_repeatable) {
            return made;
        }
        let sql = match (name, args) {
            ("lpad" | "rpad", [text, length, filling]) => compose(
                "coalesce({}, CASE WHEN octet_length({}) = 0 AND {} IS NOT NULL AND {} >= 0 THEN '' END)",
                &[&made.sql, &filling.text(), &text.operand(), &length.count()],
            ),
            ("inet6_aton" | "inet6_ntoa", [address]) => compose(
                "coalesce({}, CASE WHEN {} IS NOT NULL THEN {} END)",
                &[
                    &made.sql,
                    &address.operand(),
                    &warned(
                        &Sql::null(),
                        errors::WRONG_VALUE_FOR_TYPE,
                        &format!("Incorrect string value for function {name}"),
                    ),
                ],
            ),
            ("conv" | "bin" | "oct", [digits, ..])
                if (name == "conv" || !digits.class.is_number()) && !digits.is_hex =>
            {
                compose(
                    "CASE WHEN ltrim({}, ' +-') NOT GLOB '0*' AND {call} = '0' THEN {} ELSE {call} END",
                    &[
                        &digits.text(),
                        &made.sql,
                        &warned(
                            &Sql::fixed("'0'"),
                            errors::TRUNCATED_WRONG_VALUE,
                            "Truncated incorrect DECIMAL value: the string begins with no digit",
                        ),
                    ],
                )
            }
            _ => return made,
        };
        Typed { sql, ..made }
    }
}

fn warned(value: &Sql, code: Code, message: &str) -> Sql {
    let warning = names::literal(&code.text(message));
    compose("mysql_warn({}, {})", &[value, &warning]).marked(Trait::Effect)
}
