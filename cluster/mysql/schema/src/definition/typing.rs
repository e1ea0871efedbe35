//! The types that MySQL completes: text in `binary` is bytes, `TEXT(n)` is the smallest type that holds so many
//! characters, and ZEROFILL has a width. A stored definition is never read this way, so its columns keep their form (G40).

use sqlparser::ast::{
    BinaryLength, CharacterLength, ColumnDef, ColumnOption, DataType, TypeModifier,
};

use super::{BINARY_ATTRIBUTE, bare, same};
use crate::column_type::ColumnType;
use crate::spelling::character_bytes_max;

/// The text types, each with its counterpart for bytes.
const LARGE: [[DataType; 2]; 4] = [
    [DataType::TinyText, DataType::TinyBlob],
    [DataType::Text, DataType::Blob(None)],
    [DataType::MediumText, DataType::MediumBlob],
    [DataType::LongText, DataType::LongBlob],
];

/// Returns a column that a client declares for a table in the character set `default`, with the type that it gets.
pub(crate) fn typed(column: &ColumnDef, default: &str) -> ColumnDef {
    let mut column = column.clone();
    let named = column.options.iter().find_map(|it| charset_of(&it.option));
    let charset = named.as_deref().unwrap_or(default);
    column.data_type = by_size(&column.data_type, charset).unwrap_or(column.data_type);
    column.data_type = with_filled_width(&column.data_type).unwrap_or(column.data_type);
    if same(charset, "binary")
        && let Some(bytes) = of_bytes(&column.data_type)
    {
        column.data_type = bytes;
        column.options.retain(|it| {
            !matches!(
                it.option,
                ColumnOption::CharacterSet(_) | ColumnOption::Collation(_)
            )
        });
    }
    column
}

fn charset_of(option: &ColumnOption) -> Option<String> {
    match option {
        ColumnOption::CharacterSet(name) => Some(bare(name)),
        ColumnOption::Collation(name) if bare(name) != BINARY_ATTRIBUTE => {
            bare(name).split('_').next().map(str::to_owned)
        }
        _ => None,
    }
}

/// Returns the type that `TEXT(n)` or `BLOB(n)` stands for.
fn by_size(data: &DataType, charset: &str) -> Option<DataType> {
    let (bytes, is_blob) = match data {
        DataType::Blob(Some(size)) => (*size, true),
        DataType::Custom(name, size) if same(&bare(name), "TEXT") => {
            let [TypeModifier::Number(size, _)] = &size[..] else {
                return None;
            };
            let size: u64 = size.parse().ok()?;
            (size.saturating_mul(character_bytes_max(charset)), false)
        }
        _ => return None,
    };
    let place = match bytes {
        1..0x100 => 0,
        0 | 0x100..0x1_0000 => 1,
        0x1_0000..0x100_0000 => 2,
        _ => 3,
    };
    LARGE
        .into_iter()
        .flatten()
        .nth(2 * place + usize::from(is_blob))
}

/// Returns a ZEROFILL integer without a width with that of its largest value.
fn with_filled_width(data: &DataType) -> Option<DataType> {
    let kind = ColumnType::read(data).ok()?;
    let sized = match (kind.zerofill, kind.size, kind.word) {
        (true, None, "tinyint") => DataType::TinyInt(Some(3)),
        (true, None, "smallint") => DataType::SmallInt(Some(5)),
        (true, None, "mediumint") => DataType::MediumInt(Some(8)),
        (true, None, "int") => DataType::Int(Some(10)),
        (true, None, "bigint") => DataType::BigInt(Some(20)),
        _ => return None,
    };
    Some(DataType::Zerofill(Box::new(sized)))
}

/// Returns the binary type that a text type stands for in the character set `binary`.
fn of_bytes(data: &DataType) -> Option<DataType> {
    match data {
        DataType::Char(_) => Some(DataType::Binary(ColumnType::read(data).ok()?.size)),
        DataType::Varchar(Some(CharacterLength::IntegerLength { length, .. })) => {
            let length = *length;
            Some(DataType::Varbinary(Some(BinaryLength::IntegerLength {
                length,
            })))
        }
        _ => LARGE
            .into_iter()
            .find_map(|[text, bytes]| (text == *data).then_some(bytes)),
    }
}
