"""Compares the `lab` profile with seven measured network paths. It is fitted to three of them."""

from __future__ import annotations

import itertools
import json
import statistics

import pytest

from tests.known_misses import known_miss
from validation.hosts import fit

PerformanceByPath = dict[str, fit.PathPerformance]
BRIDGE = "bridge_same_node"
MEASURED = fit.load_measured_performance()


@pytest.fixture(scope="module")
def predicted() -> PerformanceByPath:
    return fit.predict_performance("lab")


@pytest.fixture(scope="module")
def predicted_bps_by_metric() -> dict[str, dict[str, float]]:
    return {key: fit.predict_throughputs_bps("lab", key) for key in fit.WRITE_BYTES_BY_METRIC}


def list_distinguishable_pairs(samples: dict[str, list[float]]) -> list[tuple[str, str]]:
    """Return the pairs of paths whose samples do not overlap, the smaller one first."""
    pairs = itertools.permutations(samples, 2)
    return [(a, b) for a, b in pairs if max(samples[a]) < min(samples[b])]


@pytest.mark.slow
@pytest.mark.parametrize("path", fit.FITTED_PATHS)
def test_fitted_path_matches_its_measurements(path: str, predicted: PerformanceByPath) -> None:
    assert predicted[path].throughput_bps == pytest.approx(MEASURED[path].throughput_bps, rel=0.1)
    assert predicted[path].rtt_us == pytest.approx(MEASURED[path].rtt_us, rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("path", fit.ENDPOINTS_BY_PATH)
def test_rtt_relative_to_the_bridge_matches(path: str, predicted: PerformanceByPath) -> None:
    expected = MEASURED[path].rtt_us / MEASURED[BRIDGE].rtt_us
    assert predicted[path].rtt_us / predicted[BRIDGE].rtt_us == pytest.approx(expected, rel=0.25)


@pytest.mark.full
@pytest.mark.parametrize("path", fit.ENDPOINTS_BY_PATH)
def test_throughput_relative_to_the_bridge_matches(path: str, predicted: PerformanceByPath) -> None:
    ratio = predicted[path].throughput_bps / predicted[BRIDGE].throughput_bps
    expected = MEASURED[path].throughput_bps / MEASURED[BRIDGE].throughput_bps
    assert ratio == pytest.approx(expected, rel=0.25)


@pytest.mark.slow
def test_distinguishable_rtts_are_in_the_measured_order(predicted: PerformanceByPath) -> None:
    pairs = list_distinguishable_pairs(fit.load_samples("rtt_us"))
    assert len(pairs) >= 9
    assert [(a, b) for a, b in pairs if predicted[a].rtt_us >= predicted[b].rtt_us] == []


@pytest.mark.slow
def test_all_median_rtts_are_in_the_measured_order(predicted: PerformanceByPath) -> None:
    expected = sorted(MEASURED, key=lambda path: MEASURED[path].rtt_us)
    swapped_gaps = [
        MEASURED[slower].rtt_us / MEASURED[faster].rtt_us - 1
        for faster, slower in itertools.combinations(expected, 2)
        if predicted[faster].rtt_us > predicted[slower].rtt_us
    ]
    reason = "host to container had the lowest RTT, but within the measurement noise"
    with known_miss(reason, error=max(swapped_gaps, default=0), at_most=0.02):
        assert sorted(predicted, key=lambda path: predicted[path].rtt_us) == expected


@pytest.mark.slow
def test_distinguishable_throughputs_are_in_the_measured_order(
    predicted: PerformanceByPath,
) -> None:
    pairs = list_distinguishable_pairs(fit.load_fastest_throughput_samples())
    predicted_bps = {path: row.throughput_bps for path, row in predicted.items()}
    assert ("overlay_across", BRIDGE) in pairs
    assert [(a, b) for a, b in pairs if predicted_bps[a] >= predicted_bps[b]] == []


@pytest.mark.slow
@pytest.mark.parametrize("metric", fit.WRITE_BYTES_BY_METRIC)
@pytest.mark.parametrize("path", fit.ENDPOINTS_BY_PATH)
def test_relative_throughput_matches_for_each_write_size(
    path: str, metric: str, predicted_bps_by_metric: dict[str, dict[str, float]]
) -> None:
    predicted_bps = predicted_bps_by_metric[metric]
    measured_bps = fit.load_medians(metric)
    expected = measured_bps[path] / measured_bps[BRIDGE]
    assert predicted_bps[path] / predicted_bps[BRIDGE] == pytest.approx(expected, rel=0.25)


@pytest.mark.slow
@pytest.mark.parametrize("metric", fit.WRITE_BYTES_BY_METRIC)
def test_overlay_is_faster_than_the_bridge_only_with_130000_byte_writes(
    metric: str, predicted_bps_by_metric: dict[str, dict[str, float]]
) -> None:
    for throughput_bps in (fit.load_medians(metric), predicted_bps_by_metric[metric]):
        is_overlay_faster = throughput_bps["overlay_same_node"] > throughput_bps[BRIDGE]
        assert is_overlay_faster == (metric == "bulk_130000_bps")


@pytest.mark.slow
@pytest.mark.parametrize("path", ["overlay_same_node", "overlay_across"])
def test_overlay_throughput_matches_a_series_not_used_for_fitting(
    path: str, predicted_bps_by_metric: dict[str, dict[str, float]]
) -> None:
    series = json.loads((fit.LAB_DATA_DIR / "paths.json").read_text(encoding="utf-8"))["paths"]
    measured_bps = {name: statistics.median(series[name]["bulk_bps"]) for name in series}
    predicted_bps = predicted_bps_by_metric["bulk_bps"]
    expected = measured_bps[path] / measured_bps[BRIDGE]
    assert predicted_bps[path] / predicted_bps[BRIDGE] == pytest.approx(expected, rel=0.25)
