"""The peaks of load profiles."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.scenario.peaks import has_constant_load, list_peaks
from tests.scenario.helpers import load_services

BURST = "[[0s, 5/s], [5s, 5/s], [5.5s, 30/s], [6s, 5/s]]"


def describe(*profiles: str) -> str:
    load = (
        f"w{i}: {{from: outside, to: 'web:80', rate: {{poisson: {x}}}}}"
        for i, x in enumerate(profiles)
    )
    swarm = "netsim: 1\nnodes: {node: {role: manager}}\nservices: {web: {ports: ['80:80']}}\n"
    return swarm + f"load: {{{', '.join(load)}}}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("profiles", "peaks"),
    [
        (("[[0s, 1/s], [20s, 9/s], [40s, 1/s]]", "[[0s, 2/s], [20s, 4/s]]"), [(9, 4)]),
        (("[[0s, 60/s], [30s, 5/s]]", "[[0s, 5/s], [30s, 50/s]]"), [(60, 5), (5, 50)]),
        (("[[0s, 1/s], [20s, 9/s], [20s, 1/s]]",), [(9,)]),
        (("[[0s, 1/s], [12h, 7/s], [24h, 1/s]]", "3/s"), [(7, 3)]),
        ((BURST,), [(5,)]),
    ],
    ids=["together", "apart", "step", "after-the-run", "burst"],
)
def test_lasting_peaks(profiles: tuple[str, ...], peaks: list[tuple[float, ...]]) -> None:
    found = list_peaks(loads(describe(*profiles)), with_bursts=False)
    assert [tuple(each.rates.values()) for each in found] == peaks


def test_ten_minutes_of_a_replayed_day_are_no_burst(tmp_path: Path) -> None:
    (tmp_path / "day.csv").write_text("00:00,5\n12:00,5\n12:01,30\n12:11,30\n12:12,5\n")
    (file := tmp_path / "s.yaml").write_text(describe("{series: day.csv, speed: 1440}"))
    assert list_peaks(netsim.load(file), with_bursts=False)[0].rates == {"w0": 30}


def test_load_option_sets_the_peak_of_the_total() -> None:
    text = describe("[[0s, 60/s], [30s, 5/s]]", "[[0s, 5/s], [30s, 50/s]]")
    assert loads(text, overrides=netsim.Overrides(load_rps=130)).overrides.load == 2


def test_load_option_sets_the_lasting_rate_and_not_that_of_a_burst() -> None:
    assert loads(describe(BURST), overrides=netsim.Overrides(load_rps=10)).overrides.load == 2


def test_load_that_starts_late_is_not_constant() -> None:
    scenarios = (load_services("web: {}", load=f"rate: 5/s, start: {x}s") for x in (0, 9))

    assert [has_constant_load(each) for each in scenarios] == [True, False]
