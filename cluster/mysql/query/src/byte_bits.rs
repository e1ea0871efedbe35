//! Bit operations that MySQL computes on bytes: those of binary strings, such as addresses and hashes.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_schema::column_type::Class;

use super::Translator;
use super::sql::{Sql, Trait, compose};
use super::string_calls::bits_of;
use super::typed::{Shape, Typed};

impl Translator<'_> {
    /// Returns true if a bit operation takes the bytes of this value. `x'…'` alone is a number, and drivers also bind the
    /// digits of a number as bytes. A definition reads a number, as its stored rows did.
    pub(super) fn has_byte_bits(&self, value: &Typed) -> bool {
        value.class == Class::Bytes
            && !value.is_hex
            && !matches!(value.shape, Shape::Given(_))
            && !self.is_in_definition()
    }

    /// Returns `a op b`, or `None` unless that is a bit operation on bytes.
    pub(super) fn byte_operation(&self, a: &Typed, op: &Op, b: &Typed) -> Option<Typed> {
        let are_bytes = [a, b].iter().all(|it| it.class == Class::Bytes)
            && [a, b].iter().any(|it| self.has_byte_bits(it));
        let (sign, operand) = match op {
            Op::BitwiseAnd if are_bytes => ("&", b.blob()),
            Op::BitwiseOr if are_bytes => ("|", b.blob()),
            Op::BitwiseXor if are_bytes => ("^", b.blob()),
            Op::PGBitwiseShiftLeft if self.has_byte_bits(a) => ("<<", bits_of(b)),
            Op::PGBitwiseShiftRight if self.has_byte_bits(a) => (">>", bits_of(b)),
            _ => return None,
        };
        Some(of_bytes(a, sign, &operand))
    }
}

/// Returns the binary string that an operator makes of `value` and `operand`.
pub(super) fn of_bytes(value: &Typed, sign: &str, operand: &Sql) -> Typed {
    let sql = compose(
        "mysql_byte_bits({}, '{}', {})",
        &[&value.blob(), &sign, operand],
    );
    Typed::new(sql.marked(Trait::Decodes), Class::Bytes).over([value])
}
