#!/bin/sh
# prometheus_client 0.27.0 writes and parses OpenMetrics, in which a metric can have several points
# with increasing timestamps.
#
# Expected: The parser reads back the library's own output for a summary or a histogram with three
#   points.
# Actual: For the summary, it silently drops `_sum` at the second and third timestamp. For the
#   histogram, it raises "+Inf bucket missing", although every point has that bucket.
# Impact: A program that reads backfill files with this parser computes wrong means or fails.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" prometheus_client==0.27.0
PYTHONPATH=$dir python3 -B - <<'PY'
from types import SimpleNamespace

from prometheus_client.core import HistogramMetricFamily, SummaryMetricFamily
from prometheus_client.openmetrics.exposition import generate_latest
from prometheus_client.openmetrics.parser import text_string_to_metric_families


def round_trip(family):
    text = generate_latest(SimpleNamespace(collect=lambda: [family])).decode()
    return [sample.name for each in text_string_to_metric_families(text) for sample in each.samples]


summary, histogram = SummaryMetricFamily("wait", "Wait."), HistogramMetricFamily("wait", "Wait.")
for time in (1, 2, 3):
    summary.add_metric([], time, time / 2, timestamp=time)
    histogram.add_metric([], [("1.0", time), ("+Inf", time)], time / 2, timestamp=time)
names = round_trip(summary)
print("summary samples read back:", names)
assert (names.count("wait_count"), names.count("wait_sum")) == (3, 1)
try:
    round_trip(histogram)
except ValueError as error:
    print("histogram:", error)
    assert "+Inf bucket missing" in str(error)
else:
    raise AssertionError("the histogram was read")
PY
