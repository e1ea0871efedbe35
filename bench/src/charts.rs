//! What `report.md` shows as curves.

use crate::lane::LaneKind;
use crate::plot::{Chart, Series};
use crate::results::LANES;
use crate::shape::Shape;
use crate::suite::{CLIENTS, Results, Sample};
use crate::targets::{median, select};

/// All of them, by the names of their files.
pub fn charts(results: &Results) -> Vec<(&'static str, Chart)> {
    let chart = |shape, title: &str, y: &str, logarithmic, pick| {
        let series = series(results, shape, pick);
        Chart {
            title: title.into(),
            x_title: "clients".into(),
            y_title: y.into(),
            labels: CLIENTS.iter().map(u64::to_string).collect(),
            series,
            logarithmic,
        }
    };
    let rate: fn(&Sample) -> f64 = |s| s.load.rate;
    let p99: fn(&Sample) -> f64 = |s| s.load.p99_us as f64 / 1e3;
    vec![
        (
            "insert_rate.svg",
            chart(
                Shape::Insert,
                "Durable INSERTs, one per request",
                "requests/s",
                false,
                rate,
            ),
        ),
        (
            "insert_p99.svg",
            chart(
                Shape::Insert,
                "Durable INSERTs: 99th percentile",
                "ms",
                true,
                p99,
            ),
        ),
        (
            "read_rate.svg",
            chart(
                Shape::Read,
                "SELECTs by key, one per request",
                "requests/s",
                false,
                rate,
            ),
        ),
    ]
}

/// A line for each lane: medians by the number of clients.
fn series(results: &Results, shape: Shape, pick: fn(&Sample) -> f64) -> Vec<Series> {
    let values = |lane| {
        let clients = CLIENTS.iter();
        let figure = |&c| median(select(&results.throughput, lane, shape, c).map(pick));
        clients.map(figure).collect()
    };
    let line = |&lane: &LaneKind| Series {
        name: lane.name().into(),
        values: values(lane),
    };
    LANES.iter().map(line).collect()
}
