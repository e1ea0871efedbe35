//! A client's own variables: `@x`.

use std::collections::BTreeMap;

use tidegate_engine::Value;
use tidegate_mysql_functions::{errors, wide};

use super::error::out_of_memory;
use tidegate_front::retained::Retained;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_schema::grammar::DECIMAL_VARIABLE;
use tidegate_mysql_wire::literals::{Slot, Statement, variable_key};
use tidegate_mysql_wire::pack::Pack;
use tidegate_mysql_wire::packet::Fields;

/// Most variables of one session, and most bytes of one value.
const COUNT_MAX: usize = 1_000;
const BYTES_MAX: usize = 1 << 20;
/// What an entry of the map takes beside its name and its value.
const ENTRY_BYTES: usize = 128;

/// The value of one.
#[derive(Debug, Clone, PartialEq)]
pub struct UserValue {
    /// As the engine computes with it.
    pub value: Value,
    /// Of a DECIMAL, whose scale and further digits a double does not keep.
    pub digits: Option<String>,
}

tidegate_mysql_wire::pack_fields!(UserValue: value, digits);

impl From<Value> for UserValue {
    fn from(value: Value) -> Self {
        Self {
            value,
            digits: None,
        }
    }
}

impl UserValue {
    /// An exact number of a type with this scale. A quotient keeps the digits that it does not print.
    pub fn exact(value: Value, scale: u32) -> Self {
        if let Value::Text(digits) = &value
            && let Some(number) = number(digits)
        {
            return number;
        }
        let number = match &value {
            Value::Integer(_) if scale == 0 => None,
            Value::Integer(_) | Value::Real(_) => wide::exact(&value),
            other => wide::of_blob(other),
        };
        let digits = number.map(|number| number.print(scale.max(number.scale())));
        let value = match (value, &digits) {
            (Value::Blob(_), Some(digits)) => digits.as_str().into(),
            (value, _) => value,
        };
        Self { value, digits }
    }

    fn bytes(&self, name: &str) -> usize {
        let digits = self.digits.as_ref().map_or(0, String::len);
        ENTRY_BYTES + name.len() + self.value.size_bytes() + digits
    }
}

/// Those of one session, by their names in small letters without `@`.
pub struct UserVariables {
    values: BTreeMap<String, UserValue>,
    /// Values of a SET that has not succeeded yet.
    staged: BTreeMap<String, UserValue>,
    bytes: usize,
    pub(super) memory: Retained,
}

/// True for `@x`, false for `@@x` and other names.
pub fn is_user_variable(written: &str) -> bool {
    written.starts_with('@') && !written.starts_with("@@")
}

impl UserVariables {
    /// None yet.
    pub fn new(memory: Retained) -> Self {
        Self {
            values: BTreeMap::new(),
            staged: BTreeMap::new(),
            bytes: 0,
            memory,
        }
    }

    /// What they take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// For another node.
    pub fn pack(&self, out: &mut Vec<u8>) {
        self.values.len().pack(out);
        for (name, value) in &self.values {
            name.pack(out);
            value.pack(out);
        }
    }

    /// Takes what was packed, if that fits.
    pub fn unpack(&mut self, from: &mut Fields<'_>) -> Option<()> {
        self.values = Vec::<(String, UserValue)>::unpack(from)?
            .into_iter()
            .collect();
        self.bytes = self
            .values
            .iter()
            .map(|(name, value)| value.bytes(name))
            .sum();
        self.memory.resize(self.bytes).then_some(())
    }

    /// NULL for one that was never set.
    pub fn get(&self, written: &str) -> UserValue {
        let found = self.values.get(&variable_key(written));
        found.cloned().unwrap_or_else(|| Value::Null.into())
    }

    /// Takes a value that counts from [`Self::settle`] on.
    pub fn stage(&mut self, written: &str, value: UserValue) -> Result<(), MysqlError> {
        let name = variable_key(written);
        let is_new = |name: &&String| !self.values.contains_key(*name);
        let count = self.values.len() + self.staged.keys().chain([&name]).filter(is_new).count();
        if count > COUNT_MAX || value.value.size_bytes() > BYTES_MAX {
            let message = format!(
                "a session has at most {COUNT_MAX} variables of its own, of {BYTES_MAX} bytes each"
            );
            return Err(MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message));
        }
        let replaced = self.staged.get(&name).map_or(0, |old| old.bytes(&name));
        let bytes = self.bytes + value.bytes(&name) - replaced;
        // Setting a variable to NULL is how a client gives memory back, so that always works.
        let frees = value.value == Value::Null && self.values.contains_key(&name);
        if !self.memory.resize(bytes) && !frees {
            return Err(out_of_memory("this variable"));
        }
        self.bytes = bytes;
        self.staged.insert(name, value);
        Ok(())
    }

    /// The values before a statement that may have to run again.
    pub fn before_try(&self) -> BTreeMap<String, UserValue> {
        self.values.clone()
    }

    /// Returns to those values.
    pub fn undo_try(&mut self, values: BTreeMap<String, UserValue>) {
        self.values = values;
        self.count_bytes();
    }

    /// Exchanges what is staged, so that a function does not settle the assignments of the SET that calls it.
    pub fn replace_staged(
        &mut self,
        staged: BTreeMap<String, UserValue>,
    ) -> BTreeMap<String, UserValue> {
        let former = std::mem::replace(&mut self.staged, staged);
        if !self.staged.is_empty() {
            self.count_bytes();
        }
        former
    }

    fn count_bytes(&mut self) {
        let all = self.values.iter().chain(&self.staged);
        self.bytes = all.map(|(name, value)| value.bytes(name)).sum();
        self.memory.resize(self.bytes);
    }

    /// Sets what was staged, or forgets it.
    pub fn settle(&mut self, keeps: bool) {
        for (name, value) in std::mem::take(&mut self.staged) {
            let dropped = match keeps {
                true => self.values.insert(name.clone(), value),
                false => Some(value),
            };
            self.bytes -= dropped.map_or(0, |value| value.bytes(&name));
        }
        self.memory.resize(self.bytes);
    }

    /// The statement with its DECIMAL variables written out as literals, which have a scale and all their digits.
    /// `None` where it has none.
    pub fn inlined(&self, statement: &Statement) -> Option<Statement> {
        let digits = |slot: &Slot| match slot {
            Slot::Variable(written) if is_user_variable(written) => {
                self.values.get(&variable_key(written))?.digits.as_deref()
            }
            _ => None,
        };
        statement.slots.iter().find_map(digits)?;
        statement.respelled(|slot, _| Some(format!("({DECIMAL_VARIABLE}({}))", digits(slot)?)))
    }
}

/// A number in plain digits. One beyond 64 bits stays text, which keeps them.
pub(super) fn number(written: &str) -> Option<UserValue> {
    const DIGITS_MAX: usize = 100;
    let unsigned = written.strip_prefix('-').unwrap_or(written);
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    match unsigned.split_once('.') {
        _ if written.len() > DIGITS_MAX => None,
        None if is_digits(unsigned) => {
            let whole = written.parse().map(Value::Integer);
            Some(UserValue {
                digits: whole.is_err().then(|| written.to_owned()),
                value: whole.unwrap_or_else(|_| Value::from(written)),
            })
        }
        Some((whole, fraction)) if is_digits(whole) && is_digits(fraction) => Some(UserValue {
            value: Value::Real(written.parse().ok()?),
            digits: Some(written.to_owned()),
        }),
        _ => None,
    }
}
