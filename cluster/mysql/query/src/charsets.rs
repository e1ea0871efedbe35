//! Between bytes and the text of a column in another character set than UTF-8, in which MySQL would store it.
//!
//! Text is UTF-8 here in every column. So bytes that meet such a column are decoded, as those of a dump with
//! `--default-character-set=binary` are, and its text is encoded where its bytes are asked for.

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::FOREIGN_BYTES;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::sql::compose;
use super::typed::{Shape, Typed};
use super::value_type::Family;

impl Translator<'_> {
    /// A value that is stored in a column of this character set.
    pub fn decoded_for(&self, charset: Introducer, value: Typed) -> Result<Typed, MysqlError> {
        let sends_bytes = || {
            let client = self.variable("character_set_client");
            client.is_some_and(|name| name.eq_ignore_ascii_case("binary"))
        };
        let call = match charset {
            Introducer::Utf8 | Introducer::Binary => return Ok(value),
            _ if value.class != Class::Bytes
                && !(matches!(value.shape, Shape::Given(_)) && sends_bytes()) =>
            {
                return Ok(value);
            }
            _ if !self.has_all_functions() => return Ok(value),
            Introducer::Latin1 => "mysql_from_latin1({})",
            Introducer::Ascii => "mysql_expect_ascii({})",
            Introducer::Foreign => {
                return Err(MysqlError::of(errors::NOT_SUPPORTED_YET, FOREIGN_BYTES));
            }
        };
        let shape = match value.is_constant() {
            true => Shape::Constant,
            false => Shape::Made,
        };
        let text = Typed::new(compose(call, &[&value.sql]), Class::Text);
        Ok(text.shaped(shape).over([&value]))
    }

    /// A value that is compared with `other`. Constant bytes yield to the character set of a column.
    pub(super) fn read_beside(&self, other: &Typed, value: Typed) -> Result<Typed, MysqlError> {
        match matches!(value.shape, Shape::Given(_)) {
            true => self.decoded_for(other.charset(), value),
            false => Ok(value),
        }
    }
}

impl Typed {
    fn charset(&self) -> Introducer {
        Introducer::numbered(self.kind.charset)
    }

    /// The bytes of a column in latin1.
    pub fn encoded(&self) -> Option<Self> {
        let bytes = || compose("mysql_to_latin1({})", &[&self.sql]);
        (self.class == Class::Text && self.charset() == Introducer::Latin1)
            .then(|| Self::new(bytes(), Class::Bytes).over([self]))
    }

    /// The same where a string is wanted, in which a BIT is its bytes.
    pub fn with_bits_as_bytes(self) -> Self {
        if self.family() != Family::Bit {
            return self;
        }
        let sql = compose(
            "mysql_unhex(mysql_pad(mysql_conv({}, 10, 16), {}, '0', 1))",
            &[
                &self.argument(),
                &i64::from(2 * self.kind.length.div_ceil(8)),
            ],
        );
        Self::new(sql, Class::Bytes).over([&self])
    }
}
