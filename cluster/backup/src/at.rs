//! `--at`: what was asked for, and how far the state that can be restored falls short of it.

mod times;

use std::ops::Range;

use tidegate_engine::clock::now_ms;
use tidegate_replica::ids::ClusterId;

use crate::clock::utc;
use crate::plan::{Plan, Point, Target};

/// Unix times from 2001 to 2100.
const UNIX_SECONDS: Range<u64> = 1_000_000_000..4_102_444_800;
/// Dates of those years, written as digits alone.
const DATES: Range<u64> = 20_010_101..21_000_101;
/// A number that is no further behind the archive's end is a position that is not archived yet, whatever it looks like.
const UNARCHIVED_MAX: u64 = 1_000_000;

/// The value of `--at`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct At {
    /// Where a restore ends.
    pub target: Target,
    /// The cluster and the epoch that a `tidegate-position` value names.
    origin: Option<(String, u64)>,
    /// A time without a zone, as tables print it.
    is_zoneless: bool,
}

/// What a warning about a restore concerns, for callers that merge or omit some warnings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// The requested time has no zone. This warning is the same for every database.
    TimeZone,
    /// Nothing is archived after the restored state, which is normal for an idle database.
    EndOfArchive,
    /// Anything else that the user must know.
    Other,
}

impl At {
    /// The error is advice for the user.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let mut at = Self {
            target: Target::End,
            origin: None,
            is_zoneless: false,
        };
        if let Ok(position) = text.parse() {
            at.target = Target::Position(position);
        } else if let Some(unix) = text.strip_prefix('@') {
            let unix = unix.split_once('.').map_or(unix, |(whole, _)| whole);
            let second = unix.parse().ok().filter(|unix| *unix < UNIX_SECONDS.end);
            let second = second
                .ok_or("@ must be followed by a Unix time in seconds, such as @1797530405")?;
            at.target = Target::Second(u64::cast_signed(second));
        } else if let Some((cluster, epoch, position)) = header(text) {
            (at.target, at.origin) = (Target::Position(position), Some((cluster, epoch)));
        } else if let Some(second) =
            times::absolute(text).or_else(|| times::relative(text, now_ms() / 1000))
        {
            at.target = Target::Second(second);
        } else {
            // Other forms without a zone are likelier to mean local time.
            at.is_zoneless = text.len() == utc(0).len() && text.contains(' ');
            let second = times::absolute(&format!("{text}Z")).filter(|_| at.is_zoneless);
            at.target = Target::Second(second.ok_or_else(|| advice(text))?);
        }
        Ok(at)
    }

    /// The cluster, if the value names one.
    pub fn cluster(&self) -> Option<&str> {
        self.origin.as_ref().map(|(cluster, _)| cluster.as_str())
    }

    /// An error when a number was read as a position, but a time was meant.
    pub fn require_no_time(&self, plan: &Plan) -> Result<(), String> {
        let (Target::Position(number), None) = (self.target, &self.origin) else {
            return Ok(());
        };
        let end = plan.archived.get().max(plan.reached().position);
        if number.saturating_sub(end) <= UNARCHIVED_MAX || plan.later().is_some() {
            return Ok(());
        }
        let mut unix = [1, 1_000, 1_000_000, 1_000_000_000]
            .into_iter()
            .map(|unit| number / unit);
        let mut dates = [1, 10_000, 1_000_000].into_iter().map(|unit| number / unit);
        let advice = match unix.find(|second| UNIX_SECONDS.contains(second)) {
            Some(second) => format!(
                "For {} UTC write --at @{second}",
                utc(second.cast_signed() * 1000)
            ),
            None if dates.any(|date| DATES.contains(&date)) => {
                "Write a time like 2026-12-17T18:00:05Z".to_owned()
            }
            None => return Ok(()),
        };
        Err(format!(
            "--at {number} looks like a time, but a number is a position, and the archive ends at position {end}. \
             {advice}"
        ))
    }

    /// An error when the one backup that was named is later than this.
    pub fn require_not_before(&self, point: Point) -> Result<(), String> {
        match self.target.admits(point) {
            true => Ok(()),
            false => Err(format!(
                "not_recoverable: this backup holds {}, which is later than --at: pass the whole archive",
                described(point)
            )),
        }
    }

    /// What the user must know before trusting the result.
    pub fn warnings(&self, plan: &Plan) -> Vec<String> {
        let all = self.warnings_by_topic(plan);
        all.into_iter().map(|(_, text)| text).collect()
    }

    /// The same warnings, each with its topic.
    pub fn warnings_by_topic(&self, plan: &Plan) -> Vec<(Topic, String)> {
        let (reached, mut warnings) = (plan.reached(), Vec::new());
        let asked = match self.target {
            Target::Second(second) => {
                let time = utc(second * 1000);
                if self.is_zoneless {
                    let text = format!("--at has no time zone, and is taken as {time} UTC");
                    warnings.push((Topic::TimeZone, text));
                }
                warnings.extend(doubts_of_time(plan).map(|text| (Topic::Other, text)));
                // More commits of the last second may follow.
                let is_within = reached.committed_ms.div_euclid(1000) == second;
                let end = if is_within { "the end of " } else { "" };
                Some(format!("{end}the requested time ({time} UTC)"))
            }
            Target::Position(at) => {
                (reached.position < at).then(|| format!("the requested position ({at})"))
            }
            Target::End => None,
        };
        if let Some(asked) = asked.filter(|_| plan.next.is_none()) {
            warnings.push(shortfall(plan, &asked));
        }
        if let Some((_, epoch)) = self
            .origin
            .as_ref()
            .filter(|(_, epoch)| *epoch < plan.end().epoch.get())
        {
            let text = format!(
                "the requested position is of epoch {epoch}, the restored one of epoch {}: a failover has replaced \
                 it. --epoch {epoch} restores it",
                plan.end().epoch
            );
            warnings.push((Topic::Other, text));
        }
        warnings
    }
}

/// Why the state that a plan reaches may not be the one that was live at the requested time.
fn doubts_of_time(plan: &Plan) -> impl Iterator<Item = String> {
    let of_epoch = match (plan.abandoned_by(), plan.next_epoch()) {
        (Some(epoch), _) => Some(format!(
            "this state was live at that time, but epoch {epoch} went on from an earlier one: the cluster \
             may lack its last commits"
        )),
        (None, Some(epoch)) => Some(format!(
            "the archive goes on in epoch {epoch}: commits of the former primary that were not archived, if \
             any, are missing"
        )),
        (None, None) => None,
    };
    let of_clock = "the next state is dated in the future, so it may have been committed before the requested \
         time: restore by position";
    let of_clock = plan.meets_wrong_clock().then(|| of_clock.to_owned());
    of_epoch.into_iter().chain(of_clock)
}

/// The warning for a plan whose log ends before what was `asked` for.
fn shortfall(plan: &Plan, asked: &str) -> (Topic, String) {
    let reached = described(plan.reached());
    match plan.later().map(described) {
        None => (
            Topic::EndOfArchive,
            format!(
                "the archive ends at {reached}, before {asked}: later commits, if any, are missing"
            ),
        ),
        Some(later) => (
            Topic::Other,
            format!(
                "the archive has nothing between {reached} and {later}, so commits before {asked} may be missing"
            ),
        ),
    }
}

/// For a value that is neither a time nor a position.
fn advice(text: &str) -> String {
    let is_time_with = |more: &str| times::absolute(&format!("{text}{more}")).is_some();
    if is_time_with(" UTC") {
        format!("the time has no zone: write '{text} UTC', or add an offset such as +02:00")
    } else if is_time_with(" 00:00 UTC") {
        format!(
            "the date has no time and zone: for the end of that day in UTC, write '{text} 23:59:59 UTC'"
        )
    } else {
        "write a position, or a valid time with its zone: 2026-12-17T18:00:05Z, '2026-12-17 18:00:05 UTC', '5m ago', \
         @1797530405"
            .to_owned()
    }
}

/// A state, as it is printed.
pub fn described(point: Point) -> String {
    format!(
        "position {}, committed at {} UTC",
        point.position,
        utc(point.committed_ms)
    )
}

/// The parts of a `tidegate-position` value.
fn header(text: &str) -> Option<(String, u64, u64)> {
    let (cluster, rest) = text.split_once(':')?;
    let (epoch, position) = rest.split_once(':')?;
    ClusterId::parse(cluster)?;
    Some((
        cluster.to_owned(),
        epoch.parse().ok()?,
        position.parse().ok()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_read_in_its_usual_forms_and_a_number_is_a_position() {
        let target = |text: &str| At::parse(text).map(|at| at.target);
        assert_eq!(target("918240"), Ok(Target::Position(918_240)));
        let header = format!("{}:3:918240", "ab".repeat(16));
        assert_eq!(target(&header), Ok(Target::Position(918_240)));
        for text in [
            "2026-12-17T18:00:05Z",
            "2026-12-17 18:00:05.999Z",
            "2026-12-17T20:00:05+02:00",
            "2026-12-17T12:30:05-05:30",
            "2026-12-17 12:30:05 -0530",
            "2026-12-17 18:00:05+00",
            "2026-12-17 18:00:05 UTC",
            "2026-12-17 18:00:05",
            "@1797530405",
            "@1797530405.25",
            "20261217T180005Z",
            "2026-12-17T19:00:05,123456789+01:00",
            "2026-12-17 18:00:05 GMT",
            "2026-12-17 19:00:05.5 +0100 CET",
            "Thu, 17 Dec 2026 18:00:05 GMT",
            "17 Dec 2026 19:00:05 +0100",
            "Thu Dec 17 18:00:05 UTC 2026",
            "Thu Dec 17 13:00:05 2026 -0500",
        ] {
            assert_eq!(target(text), Ok(Target::Second(1_797_530_405)), "{text}");
        }
        assert_eq!(
            target("2026-12-17 20:00+02"),
            Ok(Target::Second(1_797_530_400))
        );
        for wrong in [
            "",
            "yesterday",
            "2026-12-17T18:00:05",
            "2026-02-30T00:00:00Z",
            "2026-12-17T18:00:05+2000000:00",
            "2026-12-17 18:00:05 UTC+2",
            "2026-12-17Z",
            "@1797530405000",
            "-5",
            "Thu, 17 Dec 2026 18:00:05 CST",
            "2026-12-17 06:00:05.1 PM UTC",
            "5M ago",
        ] {
            assert!(target(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_duration_counts_back_from_now() {
        for text in ["5m ago", "5 minutes ago", "4m60s ago", "-5m", "5m"] {
            assert_eq!(times::relative(text, 1_000), Some(700), "{text}");
            let before = now_ms() / 1000;
            let Target::Second(second) = At::parse(text).expect(text).target else {
                panic!("{text} is a time");
            };
            assert!((before..=now_ms() / 1000).contains(&(second + 300)));
        }
        assert_eq!(times::relative("now", 1_000), Some(1_000));
    }

    #[test]
    fn the_advice_for_a_time_without_a_zone_is_accepted() {
        for text in ["2026-12-17T18:00:05", "2026-12-17 18:00", "2026-12-17"] {
            let advice = At::parse(text).expect_err(text);
            let advised = advice.split('\'').nth(1).expect("a quoted value");
            assert!(
                advised.starts_with(text) && At::parse(advised).is_ok(),
                "{advice}"
            );
        }
    }
}
