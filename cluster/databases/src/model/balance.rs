//! [`balance`] evens out the shards' shares of all bytes and of all load.
//!
//! Each step lowers the sum of the squared shares, so the search ends. It ends where no step is worth a move, so a
//! second search from there finds nothing, unless the moves have freed room that the first one lacked.

/// Shards count as even if they differ by this part of an even share.
const TOLERANCE: f64 = 0.1;
/// Shares are taken of at least these totals, so that the noise of an idle cluster moves nothing.
const TOTALS_MIN: Weight = [1, 100_000];

/// Bytes, and thousandths of statements and changes per second.
pub(crate) type Weight = [u64; 2];

/// What a shard can still take. A database that leaves frees nothing, because moves end in any order.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    pub databases: usize,
    pub bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Tenant {
    /// The index of its shard's [`Room`].
    pub shard: usize,
    pub weight: Weight,
    pub is_pinned: bool,
}

/// Gives each tenant the shard that it should be on. The heaviest choose first, which keeps the moves few.
pub(crate) fn balance(tenants: &mut [Tenant], mut rooms: Vec<Room>) {
    let mut sums = vec![[0_u64; 2]; rooms.len()];
    for it in tenants.iter() {
        sums[it.shard] = [0_usize, 1].map(|k| sums[it.shard][k] + it.weight[k]);
    }
    let totals = [0_usize, 1].map(|k| sums.iter().map(|it| it[k]).sum::<u64>().max(TOTALS_MIN[k]));
    let shares = |weight: Weight| [0_usize, 1].map(|k| weight[k] as f64 / totals[k] as f64);
    let heft = |it: &Tenant| shares(it.weight).iter().sum::<f64>();
    let slack = TOLERANCE / rooms.len() as f64;
    let mut movable: Vec<&mut Tenant> = tenants.iter_mut().filter(|it| !it.is_pinned).collect();
    movable.sort_by(|a, b| heft(b).total_cmp(&heft(a)));
    let mut goes_on = true;
    while std::mem::take(&mut goes_on) {
        for it in &mut movable {
            let (from, weight) = (it.shard, it.weight);
            let (own, here) = (shares(weight), shares(sums[from]));
            let gain = |to: usize| -> f64 {
                let there = shares(sums[to]);
                (0..2_usize)
                    .map(|k| own[k] * (here[k] - there[k] - own[k] - slack))
                    .sum()
            };
            let best = (0..rooms.len())
                .filter(|to| {
                    rooms[*to].databases > 0 && rooms[*to].bytes >= weight[0] && gain(*to) > 0.0
                })
                .max_by(|a, b| gain(*a).total_cmp(&gain(*b)));
            if let Some(to) = best {
                sums[from] = [0_usize, 1].map(|k| sums[from][k] - weight[k]);
                sums[to] = [0_usize, 1].map(|k| sums[to][k] + weight[k]);
                rooms[to].databases -= 1;
                rooms[to].bytes -= weight[0];
                (it.shard, goes_on) = (to, true);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMPLE: Room = Room {
        databases: usize::MAX,
        bytes: u64::MAX,
    };

    fn tenant(shard: usize, weight: Weight) -> Tenant {
        Tenant {
            shard,
            weight,
            is_pinned: false,
        }
    }

    fn shards(mut tenants: Vec<Tenant>, second: Room) -> Vec<usize> {
        balance(&mut tenants, vec![AMPLE, second]);
        tenants.iter().map(|it| it.shard).collect()
    }

    #[test]
    fn an_empty_shard_takes_half_as_far_as_it_has_room() {
        let one = tenant(0, [10, 0]);
        assert_eq!(shards(vec![one], AMPLE), [0]);
        assert_eq!(shards(vec![one; 4], AMPLE), [1, 1, 0, 0]);
        assert_eq!(
            shards(
                vec![one; 4],
                Room {
                    databases: 1,
                    ..AMPLE
                }
            ),
            [1, 0, 0, 0]
        );
        assert_eq!(shards(vec![one; 4], Room { bytes: 9, ..AMPLE }), [0; 4]);
        assert_eq!(
            shards(
                vec![
                    Tenant {
                        is_pinned: true,
                        ..one
                    },
                    one
                ],
                AMPLE
            ),
            [0, 1]
        );
    }

    #[test]
    fn busy_databases_are_parted_and_noise_moves_nothing() {
        let with = |load| [[tenant(0, [10, load]); 2], [tenant(1, [10, 0]); 2]].concat();
        assert_eq!(shards(with(900_000), AMPLE), [1, 0, 0, 1]);
        assert_eq!(shards(with(900), AMPLE), [0, 0, 1, 1]);
    }

    #[test]
    fn a_second_run_plans_nothing() {
        for seed in 1..100_u64 {
            let weight = |n: u64| [(n * seed * 7919) % 1009, ((n + seed) % 97).pow(3)];
            let mut first: Vec<_> = (0..seed).map(|n| tenant(0, weight(n))).collect();
            balance(&mut first, vec![AMPLE; 5]);
            let mut second = first.clone();
            balance(&mut second, vec![AMPLE; 5]);
            assert_eq!(first, second);
        }
    }
}
