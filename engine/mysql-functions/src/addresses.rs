//! IP addresses as text, as numbers and as bytes.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::convert::{bytes, from_bytes, integer, text};
use super::warnings::or_incorrect;
use super::{Function, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_inet_aton", (1, 1), |a| {
        let number = text(&a[0]).and_then(|address| abbreviated(&address));
        let number = number.map(|number| Value::Integer(number.into()));
        Ok(or_incorrect(number, &a[0], "inet_aton"))
    }),
    function("mysql_inet_ntoa", (1, 1), |a| {
        let number = integer(&a[0]).and_then(|number| u32::try_from(number).ok());
        let address = number.map(|number| Value::Text(Ipv4Addr::from(number).to_string()));
        Ok(or_incorrect(address, &a[0], "inet_ntoa"))
    }),
    // It raises no warning, because the CHECKs of stored tables call it for IS_IPV4 and IS_IPV6.
    function("mysql_inet6_aton", (1, 1), |a| {
        Ok(text(&a[0])
            .and_then(|address| octets(&address))
            .map_or(Value::Null, from_bytes))
    }),
    // mysql_embeds_ipv4(bytes, what stands before the last four). `::` and `::1` are addresses of their own.
    function("mysql_embeds_ipv4", (2, 2), |a| {
        let address =
            <[u8; 16]>::try_from(&*bytes(&a[0]).unwrap_or_default()).map_or(0, i128::from_be_bytes);
        Ok(Value::Integer(
            (address > 1 && Some(address >> 32) == integer(&a[1]).map(i128::from)).into(),
        ))
    }),
    // A second argument says that the client may have sent the value as text, which is no address.
    function("mysql_inet6_ntoa", (1, 2), |a| {
        let octets = bytes(&a[0]).unwrap_or_default();
        let short = <[u8; 4]>::try_from(&*octets).map(|it| Ipv4Addr::from(it).to_string());
        let address =
            short.or_else(|_| <[u8; 16]>::try_from(&*octets).map(|it| printed(it.into())));
        if a.len() == 2 && address.is_ok() && !octets.iter().any(u8::is_ascii_control) {
            return Err(crate::errors::NOT_SUPPORTED_YET
                .text("INET6_NTOA cannot tell this string from text; use CAST(… AS BINARY)"));
        }
        Ok(address.map_or(Value::Null, Value::Text))
    }),
];

/// `10.1` is `10.0.0.1`, and an empty part is zero.
fn abbreviated(address: &str) -> Option<u32> {
    if !address
        .bytes()
        .all(|byte| byte.is_ascii_digit() || byte == b'.')
    {
        return None;
    }
    let (head, last) = address.rsplit_once('.').unwrap_or(("", address));
    let mut octets = [0, 0, 0, last.parse().ok()?];
    for (at, part) in head.split('.').enumerate() {
        *octets[..3].get_mut(at)? = if part.is_empty() {
            0
        } else {
            part.parse().ok()?
        };
    }
    Some(u32::from_be_bytes(octets))
}

fn octets(address: &str) -> Option<Vec<u8>> {
    if address.contains(':') {
        return Some(address.parse::<Ipv6Addr>().ok()?.octets().into());
    }
    let parts = address
        .split('.')
        .filter(|part| (1..=3).contains(&part.len()));
    Some(
        abbreviated(address)
            .filter(|_| parts.count() == 4)?
            .to_be_bytes()
            .into(),
    )
}

/// Unlike RFC 5952, MySQL also leaves out a single zero, and writes a compatible IPv4 address with dots.
fn printed(address: Ipv6Addr) -> String {
    let usual = address.to_string();
    match (address.segments(), address.to_ipv4()) {
        ([.., 0, 1..=u16::MAX, _], Some(compatible)) => format!("::{compatible}"),
        _ if usual.contains("::") => usual,
        ([0, ..], _) => format!(":{}", &usual[1..]),
        ([.., 0], _) if !usual.contains(":0:") => format!("{}:", &usual[..usual.len() - 1]),
        _ => usual.replacen(":0:", "::", 1),
    }
}
