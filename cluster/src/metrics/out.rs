//! Families of metrics, written with names, helps and labels.

use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use tidegate_engine::stats::Histogram;

/// Names and values of a metric's labels.
pub(super) type Labels<'a> = Vec<(&'static str, &'a str)>;

/// Writes families of metrics.
pub(super) struct Out<'a>(pub(super) DescriptorEncoder<'a>);

impl Out<'_> {
    pub(super) fn gauge(
        &mut self,
        name: &str,
        help: &str,
        value: f64,
    ) -> Result<(), std::fmt::Error> {
        self.gauges(name, help, [(vec![], value)])
    }

    pub(super) fn gauges<'l>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (Labels<'l>, f64)>,
    ) -> Result<(), std::fmt::Error> {
        let values = values
            .into_iter()
            .map(|(labels, value)| (labels, ConstGauge::new(value)));
        self.family(name, help, MetricType::Gauge, values)
    }

    /// The text gets `_total` behind the name.
    pub(super) fn counters<'l>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (Labels<'l>, u64)>,
    ) -> Result<(), std::fmt::Error> {
        let values = values
            .into_iter()
            .map(|(labels, value)| (labels, ConstCounter::new(value)));
        self.family(name, help, MetricType::Counter, values)
    }

    /// Writes a counter of seconds, with their fraction.
    pub(super) fn time_counter(
        &mut self,
        name: &str,
        help: &str,
        seconds: f64,
    ) -> Result<(), std::fmt::Error> {
        let values = [(vec![], ConstCounter::new(seconds))];
        self.family(name, help, MetricType::Counter, values)
    }

    pub(super) fn histograms<'l, 'h>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (Labels<'l>, &'h Histogram)>,
    ) -> Result<(), std::fmt::Error> {
        let values = values
            .into_iter()
            .map(|(labels, value)| (labels, Snapshot(value)));
        self.family(name, help, MetricType::Histogram, values)
    }

    fn family<'l, M: EncodeMetric>(
        &mut self,
        name: &str,
        help: &str,
        kind: MetricType,
        values: impl IntoIterator<Item = (Labels<'l>, M)>,
    ) -> Result<(), std::fmt::Error> {
        let mut family = Some(self.0.encode_descriptor(name, help, None, kind)?);
        for (labels, value) in values {
            if labels.is_empty() {
                // The only value of its family.
                if let Some(family) = family.take() {
                    value.encode(family)?;
                }
            } else if let Some(family) = &mut family {
                value.encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}

/// A histogram as the engine counted it.
struct Snapshot<'a>(&'a Histogram);

impl EncodeMetric for Snapshot<'_> {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> Result<(), std::fmt::Error> {
        let histogram = self.0;
        let bounds = histogram.bounds.iter().copied().chain([f64::INFINITY]);
        let buckets: Vec<(f64, u64)> = bounds.zip(histogram.counts.iter().copied()).collect();
        encoder.encode_histogram::<NoLabelSet>(histogram.sum, histogram.count(), &buckets, None)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }
}

#[cfg(test)]
mod tests {
    use prometheus_client::collector::Collector;
    use prometheus_client::encoding::text::encode;
    use prometheus_client::registry::Registry;

    use super::*;

    #[derive(Debug)]
    struct Waits;

    impl Collector for Waits {
        fn encode(&self, encoder: DescriptorEncoder) -> Result<(), std::fmt::Error> {
            let waits = Histogram {
                bounds: &[0.5],
                counts: vec![2, 1],
                sum: 9.0,
            };
            Out(encoder).histograms("waits", "Waits.", [(vec![], &waits)])
        }
    }

    /// Prometheus computes no quantile without that bucket.
    #[test]
    fn the_last_bucket_of_a_histogram_is_infinite() {
        let (mut registry, mut text) = (Registry::default(), String::new());
        registry.register_collector(Box::new(Waits));
        encode(&mut text, &registry).unwrap();
        assert!(text.contains("waits_bucket{le=\"+Inf\"} 3\n"), "{text}");
    }
}
