//! How many connections each address has.
//!
//! A client that has its share is turned away, and does not wait as it would at `http.connections_max`: in the kernel's
//! queue nobody knows yet who is next, so others would wait behind it.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// One for the life of the process.
#[derive(Debug)]
pub struct Shares {
    max: usize,
    /// No more entries than there are connections.
    taken: Mutex<HashMap<IpAddr, usize>>,
    refused: AtomicU64,
}

/// A connection's part in the share of its address, given back when dropped.
#[derive(Debug)]
pub struct Share {
    of: &'static Shares,
    owner: IpAddr,
}

impl Shares {
    /// So many connections for each address.
    pub fn new(max: usize) -> Self {
        Self {
            max,
            taken: Mutex::default(),
            refused: AtomicU64::default(),
        }
    }

    /// For one more connection from `address`; `None` when it has as many as it may.
    pub fn take(&'static self, address: IpAddr) -> Option<Share> {
        let owner = owner(address);
        let mut taken = self.taken.lock();
        let count = taken.entry(owner).or_default();
        if *count >= self.max {
            self.refused.fetch_add(1, Ordering::Relaxed);
            return None;
        }
        *count += 1;
        Some(Share { of: self, owner })
    }

    /// Connections that were turned away.
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut taken = self.of.taken.lock();
        if let Some(count) = taken.get_mut(&self.owner) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.owner);
            }
        }
    }
}

/// Whose address it is: a machine with IPv6 is given a network of 2^64 of them. One with IPv4 has a single one, in
/// whatever form the listener sees it.
fn owner(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_its_share_and_what_is_given_back_is_free() {
        let shares: &'static Shares = Box::leak(Box::new(Shares::new(2)));
        let take = |address: &str| shares.take(address.parse().expect("an address"));
        let held = [take("10.0.0.1"), take("::ffff:10.0.0.1")];
        assert!(held.iter().all(Option::is_some));
        assert!(take("10.0.0.1").is_none() && take("10.0.0.2").is_some());
        drop(held);
        assert!(take("10.0.0.1").is_some());
        let held = [take("2001:db8::1"), take("2001:db8::2")];
        assert!(held.iter().all(Option::is_some) && take("2001:db8::3").is_none());
        assert!(take("2001:db8:0:1::1").is_some());
        drop(held);
        assert_eq!(shares.refused(), 2);
        assert!(shares.taken.lock().is_empty(), "all is given back");
    }
}
