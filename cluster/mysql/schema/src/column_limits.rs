//! Derives from a column's definition the rule that checks and converts its values.

use tidegate_mysql_functions::exact::Exact;
use tidegate_mysql_functions::fit::{
    ALL_BITS, ALL_DIGITS, Bounds, ColumnLimit, Fit, Misfit, SHORT_YEAR, TRIMMED, YEAR,
};
use tidegate_mysql_functions::{geometry, wide};
use tidegate_sql::Value;

use super::column_type::{Class, ColumnType};
use super::definition::{ColumnDefinition, Form};
use super::types::{ColumnKind, Modes, MysqlError};

/// The rule for a column.
pub fn fit_for(column: &ColumnDefinition, modes: &Modes, strict: bool) -> Fit {
    Fit {
        room: match column.checks_json {
            true => ColumnLimit::JsonText(column.kind.length_max().unwrap_or(u64::from(u32::MAX))),
            false if column.form == Form::Year => SHORT_YEAR,
            false => with_all_digits(room(&column.kind), column),
        },
        strict,
        no_zero_date: strict && modes.no_zero_date,
        no_zero_in_date: modes.no_zero_in_date,
        zero_generates: column.auto_increment && !modes.no_auto_value_on_zero,
        for_null: None,
        column: column.name.clone(),
    }
}

/// The limit of a column that stores the numbers which neither an integer nor a double holds.
fn with_all_digits(limit: ColumnLimit, column: &ColumnDefinition) -> ColumnLimit {
    match (limit, column.form) {
        (ColumnLimit::Decimal(size, scale, signed), Form::Decimal) => {
            ColumnLimit::Decimal(size + ALL_DIGITS, scale, signed)
        }
        (ColumnLimit::Integer(0, i64::MAX), Form::Unsigned) => ColumnLimit::Integer(0, ALL_BITS),
        (ColumnLimit::Bits(_), Form::Unsigned) if column.kind.has_64_bits() => {
            ColumnLimit::Bits(ALL_BITS)
        }
        (limit, _) => limit,
    }
}

fn room(kind: &ColumnType) -> ColumnLimit {
    let small = |size: Option<u64>| size.and_then(|size| u32::try_from(size).ok()).unwrap_or(0);
    let most = kind.length_max().unwrap_or(u64::from(u32::MAX));
    match kind.word {
        "enum" => return ColumnLimit::Enum(kind.members.clone()),
        "set" => return ColumnLimit::Set(kind.members.clone()),
        "char" => return ColumnLimit::Letters(most.min(TRIMMED - 1) + TRIMMED),
        "varchar" => return ColumnLimit::Letters(most.min(TRIMMED - 1)),
        "binary" => return ColumnLimit::Bytes(most, true),
        "year" => return YEAR,
        "float" => return ColumnLimit::Single,
        _ => {}
    }
    match kind.class() {
        Class::Integer if kind.word == "bit" => {
            ColumnLimit::Bits(kind.range().map_or(i64::MAX, |(_, most)| most))
        }
        Class::Integer => {
            let (least, largest) = kind.range().unwrap_or((i64::MIN, i64::MAX));
            ColumnLimit::Integer(least, largest)
        }
        Class::Decimal => ColumnLimit::Decimal(small(kind.size), small(kind.scale), !kind.unsigned),
        Class::Double => ColumnLimit::Double,
        Class::Bytes => {
            geometry::limit(kind.word, kind.srid).unwrap_or(ColumnLimit::Bytes(most, false))
        }
        Class::Date => ColumnLimit::Date,
        Class::Time => ColumnLimit::Time(small(kind.size)),
        Class::Moment => ColumnLimit::Moment(small(kind.size)),
        Class::Json => ColumnLimit::Json,
        Class::Text | Class::Null => ColumnLimit::Text(most),
    }
}

/// A number of the statement's text as the column takes it. A DECIMAL is read with all of its digits.
pub fn fit_constant(
    fit: &Fit,
    class: Class,
    digits: &str,
    value: Value,
) -> Result<Value, MysqlError> {
    let fitted = match (class, &fit.room) {
        (Class::Decimal, limit) if limit.is_year() => fit.apply(value),
        (Class::Decimal, ColumnLimit::Integer(..) | ColumnLimit::Decimal(..)) => {
            fit.apply(Value::from(digits))
        }
        (Class::Decimal, ColumnLimit::Moment(_) | ColumnLimit::Time(_)) => {
            fit.apply(wide::stored(&Exact::read(digits)))
        }
        (Class::Decimal, _) => fit.apply(value),
        _ => fit.apply_to_double(value),
    };
    fitted.map_err(|misfit| refusal(&misfit))
}

/// Of a FLOAT or a DOUBLE that is UNSIGNED or declares its digits.
pub fn bounds(kind: &ColumnType) -> Option<Bounds> {
    let small = |size: Option<u64>| u32::try_from(size?).ok();
    let digits = small(kind.size).zip(small(kind.scale));
    let signed = !kind.unsigned;
    let is_bounded = kind.class() == Class::Double && (digits.is_some() || !signed);
    is_bounded.then_some(Bounds { digits, signed })
}

/// The rule as `mysql_fit` takes it, for values of this class.
pub fn rule_for(fit: &Fit, class: Class) -> String {
    match class {
        Class::Double => fit.print_for_double(),
        _ => fit.print(),
    }
}

/// True for a value whose type says that it fits: a column of the same type, the time of the statement.
pub fn fits_already(column: &ColumnDefinition, class: Class, kind: &ColumnKind) -> bool {
    let own = column.kind.kind(false);
    if class != column.kind.class() || column.auto_increment || column.checks_json {
        return false;
    }
    match class {
        Class::Moment | Class::Time => own.decimals == kind.decimals,
        Class::Double => column.kind.word == "double" || own.wire == kind.wire,
        Class::Date | Class::Json => true,
        Class::Bytes if column.kind.is_spatial() => false,
        Class::Text if matches!(column.kind.word, "enum" | "set") => false,
        _ => {
            own.wire == kind.wire
                && own.length == kind.length
                && own.decimals == kind.decimals
                && own.flags & super::types::flags::UNSIGNED
                    == kind.flags & super::types::flags::UNSIGNED
        }
    }
}

/// As a refusal of the statement.
pub fn refusal(misfit: &Misfit) -> MysqlError {
    MysqlError::new(misfit.number, misfit.state, misfit.message.clone())
}
