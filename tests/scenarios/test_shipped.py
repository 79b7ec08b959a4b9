"""Every shipped scenario: short, commented, and its recorded result is of today and meets its expectations."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

import netsim
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.engine import simulate
from tests.helpers import ROOT, S
from tests.scenarios.runs import once
from tools.record_reports import counts

ALL = sorted((ROOT / "scenarios").glob("*.yaml"))
#: What these show is that they cannot work.
REFUSED = {"address-exhaustion": "addresses", "mtu-blackhole": "mtu"}
SHIPPED = [path for path in ALL if path.stem not in REFUSED]


@pytest.mark.parametrize("path", ALL, ids=lambda p: p.stem)
def test_is_short_and_says_what_it_shows(path: Path) -> None:
    lines = path.read_text(encoding="utf-8").splitlines()
    assert len(lines) < 60
    assert lines[0].startswith("# ")


@pytest.mark.parametrize("name", list(REFUSED))
def test_is_refused_for_its_limit_and_works_with_the_remedy(name: str) -> None:
    path = ROOT / "scenarios" / f"{name}.yaml"
    found = check_limits(build_model(netsim.load(path), audit=True))
    assert {limit.id for limit in found if limit.status == "exceeded"} == {REFUSED[name]}
    with pytest.raises(netsim.ModelError):
        build_model(netsim.load(path))
    line = next(line for line in path.read_text().splitlines() if "--set" in line)
    remedy = dict(
        word.partition("=")[::2]
        for word in line.replace("`", " ").replace(".\n", " ").split()
        if "=" in word
    )
    remedy = {key: value.rstrip(".") for key, value in remedy.items()}
    again = check_limits(build_model(netsim.load(path, remedy), audit=True))
    assert not [limit for limit in again if limit.status == "exceeded"]
    build_model(netsim.load(path, remedy))


def test_in_a_black_hole_small_packets_pass_and_large_ones_do_not(tmp_path: Path) -> None:
    scenario = netsim.load(ROOT / "scenarios" / "mtu-blackhole.yaml")
    scenario.tolerate()
    result = netsim.run(scenario)
    found = result.to_dict()
    small, large = found["workloads"]["status"], found["workloads"]["upload"]
    assert small["errors"] == {}
    assert set(large["errors"]) == {"mtu"}
    # Three of seven entries are managers. Entries are taken in turn; whether one is a small or a large request's is
    # chance: five standard deviations of that, one false alarm in a million.
    share = large["errors"]["mtu"] / large["sent"]
    assert abs(share - 3 / 7) < 5 * (3 / 7 * 4 / 7 / large["sent"]) ** 0.5
    drops = {name for name, station in found["stations"].items() if station["drops"]}
    assert drops
    assert all(name.startswith("worker-") and ".rx" in name for name in drops)
    assert [limit["id"] for limit in found["limits"] if limit["status"] == "exceeded"] == ["mtu"]
    result.save(tmp_path)
    assert "larger than the path takes" in (tmp_path / "report.html").read_text(encoding="utf-8")


def short(path: Path) -> dict[str, int]:
    """A few seconds; less where transfers send as fast as they can, unless their line is slow; all of it where clients hardly ask."""
    if path.stem == "idle-900s":
        return {}
    scenario = netsim.load(path)
    fast = (
        any(load.bulk is not None for load in scenario.load.values())
        and path.stem != "saturated-uplink"
    )
    least = S if fast else 4 * S
    return {
        "duration": min(least, scenario.duration),
        "warmup": min(S, scenario.duration // 4, least // 4),
    }


LOADED = [path for path in SHIPPED if netsim.load(path).load]


@pytest.mark.parametrize("path", LOADED, ids=lambda p: p.stem)
def test_nothing_is_lost(path: Path) -> None:
    scenario = netsim.load(path).model_copy(update=short(path))
    record: RunRecord = simulate(scenario, build_model(scenario), 7, 3)
    for station in record.stations.values():
        assert station.arrived == station.served + station.dropped + station.inside
    for name, workload in record.workloads.items():
        assert workload.fates.sum() > 100 or scenario.load[name].bulk is not None
        assert workload.fates[:, -1].sum() == 0  # everything ends once arrivals stop


def test_quickstart_offers_at_most_40000_requests_and_is_about_70_percent_busy() -> None:
    scenario = netsim.load(ROOT / "scenarios" / "quickstart.yaml")
    arrivals = scenario.load["users"].rate
    assert arrivals is not None
    assert scenario.warmup is not None
    seconds = (scenario.duration + scenario.warmup) / S
    assert arrivals.points[0][1] * seconds * scenario.runs <= 40_000
    found = netsim.run(scenario, runs=2).to_dict()
    assert 0.6 < found["bottleneck"]["utilisation"]["value"] < 0.8
    assert found["workloads"]["users"]["failed"] == 0


def differences(found: object, recorded: object, path: str = "") -> Iterator[str]:
    """Where two results are not the same. Ends of intervals hang on the quantiles of SciPy, whose releases differ by 1e-8."""
    if isinstance(found, dict) and isinstance(recorded, dict) and found.keys() == recorded.keys():
        for key, value in found.items():
            yield from differences(value, recorded[key], f"{path}.{key}")
    elif isinstance(found, list) and isinstance(recorded, list) and len(found) == len(recorded):
        for k, value in enumerate(found):
            yield from differences(value, recorded[k], f"{path}[{k}]")
    elif (
        not (isinstance(found, float) and found == pytest.approx(recorded, rel=1e-7))
        and found != recorded
    ):
        yield f"{path}: {found!r}, recorded {recorded!r}"


@pytest.mark.parametrize("name", ["nat-egress", "vlan-macvlan", "failover-only"])
def test_recorded_result_is_what_the_code_gives(name: str) -> None:
    """All numbers but the wall time; versions of libraries may differ too."""
    recorded = json.loads((ROOT / "reports" / name / "result.json").read_text(encoding="utf-8"))
    level = recorded["manifest"]["command"]["advice"]
    found = json.loads(
        json.dumps(netsim.run(ROOT / "scenarios" / f"{name}.yaml", advice=level).to_dict())
    )
    for result in (recorded, found):
        assert result["manifest"]["command"].pop("file").endswith(f"scenarios/{name}.yaml")
        result["manifest"].pop("wall_s")
        result["manifest"].pop("versions")
    assert list(differences(found, recorded)) == []


@pytest.mark.parametrize("path", SHIPPED, ids=lambda p: p.stem)
def test_first_replication_is_as_recorded(path: Path) -> None:
    """Where a change of the model is meant, ``python -m tools.record_reports`` records all results again."""
    recorded = json.loads(
        (ROOT / "tests/data/baselines" / f"{path.stem}.json").read_text(encoding="utf-8")
    )
    assert json.loads(json.dumps(counts(once(path.stem)))) == recorded


@pytest.mark.parametrize("path", SHIPPED, ids=lambda p: p.stem)
def test_has_a_recorded_result_of_this_file_that_meets_its_expectations(path: Path) -> None:
    folder = ROOT / "reports" / path.stem
    recorded = json.loads((folder / "result.json").read_text(encoding="utf-8"))
    assert recorded["scenario"] == {"name": path.stem, "sha256": netsim.load(path).sha256}
    assert {expectation["status"] for expectation in recorded["expectations"]} == {"pass"}
    assert (folder / "result.json").stat().st_size <= 200_000
    assert (folder / "latency.svg").read_text(encoding="utf-8").startswith("<svg")
