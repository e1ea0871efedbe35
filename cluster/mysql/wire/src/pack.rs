//! The parts of a session as bytes, for another node.

use std::ops::Range;
use std::time::Duration;

use tidegate_sql::Value;

use super::literals::{Slot, Statement};
use super::packet::{Fields, put_length, put_sized};

/// Nodes with different numbers refuse each other's sessions. Raise it when anything packed changes its form or meaning.
pub const FORMAT: u32 = 1;

/// What can be written and read again without loss.
pub trait Pack: Sized {
    /// Appends it.
    fn pack(&self, out: &mut Vec<u8>);
    /// `None` for bytes that [`Self::pack`] did not write.
    fn unpack(from: &mut Fields<'_>) -> Option<Self>;
}

/// Bytes, packed as a whole.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

/// Implements [`Pack`] for a struct, all of whose fields are listed.
#[macro_export]
macro_rules! pack_fields {
    ($name:ty: $($field:ident),+) => {
        impl $crate::pack::Pack for $name {
            fn pack(&self, out: &mut Vec<u8>) {
                $($crate::pack::Pack::pack(&self.$field, out);)+
            }
            fn unpack(from: &mut $crate::packet::Fields<'_>) -> Option<Self> {
                Some(Self { $($field: $crate::pack::Pack::unpack(from)?),+ })
            }
        }
    };
}

macro_rules! pack_as {
    ($name:ty, $other:ty, $to:expr, $back:expr) => {
        impl Pack for $name {
            fn pack(&self, out: &mut Vec<u8>) {
                let to: fn(&Self) -> $other = $to;
                to(self).pack(out);
            }
            fn unpack(from: &mut Fields<'_>) -> Option<Self> {
                <$other>::unpack(from).and_then($back)
            }
        }
    };
}

pack_as!(bool, u64, |it| (*it).into(), |it| Some(it != 0));
pack_as!(u8, u64, |it| (*it).into(), |it| it.try_into().ok());
pack_as!(u16, u64, |it| (*it).into(), |it| it.try_into().ok());
pack_as!(u32, u64, |it| (*it).into(), |it| it.try_into().ok());
pack_as!(usize, u64, |it| *it as u64, |it| it.try_into().ok());
pack_as!(i64, u64, |it| it.cast_unsigned(), |it| Some(
    it.cast_signed()
));
pack_as!(
    Range<usize>,
    (usize, usize),
    |it| (it.start, it.end),
    |it| Some(it.0..it.1)
);
pack_as!(
    Duration,
    (u64, u32),
    |it| (it.as_secs(), it.subsec_nanos()),
    |it| Self::from_secs(it.0).checked_add(Self::from_nanos(it.1.into()))
);
pack_fields!(Statement: shape, slots, edits, time_limit, lock_wait, assigned, into);

impl Pack for u64 {
    fn pack(&self, out: &mut Vec<u8>) {
        put_length(out, *self);
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        from.length()
    }
}

impl Pack for Bytes {
    fn pack(&self, out: &mut Vec<u8>) {
        put_sized(out, &self.0);
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        Some(Self(from.sized()?.to_vec()))
    }
}

impl Pack for String {
    fn pack(&self, out: &mut Vec<u8>) {
        put_sized(out, self.as_bytes());
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        Self::from_utf8(from.sized()?.to_vec()).ok()
    }
}

impl<A: Pack, B: Pack> Pack for (A, B) {
    fn pack(&self, out: &mut Vec<u8>) {
        self.0.pack(out);
        self.1.pack(out);
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        Some((A::unpack(from)?, B::unpack(from)?))
    }
}

impl<T: Pack> Pack for Option<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        self.is_some().pack(out);
        self.iter().for_each(|it| it.pack(out));
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        match bool::unpack(from)? {
            true => T::unpack(from).map(Some),
            false => Some(None),
        }
    }
}

impl<T: Pack> Pack for Vec<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        self.len().pack(out);
        self.iter().for_each(|it| it.pack(out));
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        (0..from.length()?).map(|_| T::unpack(from)).collect()
    }
}

impl Pack for Value {
    fn pack(&self, out: &mut Vec<u8>) {
        match self {
            Self::Null => out.push(0),
            Self::Integer(number) => number.pack(tagged(out, 1)),
            Self::Real(number) => number.to_bits().pack(tagged(out, 2)),
            Self::Text(text) => text.pack(tagged(out, 3)),
            Self::Blob(bytes) => put_sized(tagged(out, 4), bytes),
        }
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        Some(match from.byte()? {
            0 => Self::Null,
            1 => Self::Integer(Pack::unpack(from)?),
            2 => Self::Real(f64::from_bits(from.length()?)),
            3 => Self::Text(Pack::unpack(from)?),
            4 => Self::Blob(from.sized()?.to_vec()),
            _ => return None,
        })
    }
}

impl Pack for Slot {
    fn pack(&self, out: &mut Vec<u8>) {
        match self {
            Self::Given => out.push(0),
            Self::Variable(name) => name.pack(tagged(out, 1)),
            Self::Literal(value, place) => {
                value.pack(tagged(out, 2));
                place.pack(out);
            }
        }
    }
    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        Some(match from.byte()? {
            0 => Self::Given,
            1 => Self::Variable(Pack::unpack(from)?),
            2 => Self::Literal(Pack::unpack(from)?, Pack::unpack(from)?),
            _ => return None,
        })
    }
}

/// Begins the variant with this number.
pub fn tagged(out: &mut Vec<u8>, tag: u8) -> &mut Vec<u8> {
    out.push(tag);
    out
}
