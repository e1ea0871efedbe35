//! Metrics of the change feed.

use tidegate_feed::counts::COUNTS;

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
    out.gauge(
        "changes_subscribers",
        "Open streams of the change feed",
        COUNTS.subscribers() as f64,
    )?;
    out.counters(
        "changes_refused",
        "Streams that were refused at changes.subscribers_max",
        [(vec![], COUNTS.refused())],
    )?;
    out.counters(
        "changes_sent_bytes",
        "Bytes sent to subscribers",
        [(vec![], COUNTS.sent_bytes())],
    )?;
    let resets = COUNTS.resets();
    out.counters(
        "changes_resets",
        "Times that a subscriber was told to discard its rows",
        resets.map(|(reason, count)| (vec![("reason", reason)], count)),
    )
}
