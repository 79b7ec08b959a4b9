"""Failures of spines, uplinks and WAN links, in both planes."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.impact.causes import measure_causes
from netsim.results.records.run_record import RunRecord
from netsim.scenario.problems import ScenarioError
from netsim.simulation.run import simulate
from tests.helpers import SECOND_PS

RACKS = """
netsim: 1
duration: 3s
warmup: 0s
nodes:
  a: {role: manager, labels: {rack: a, site: east}}
  b: {labels: {rack: b, site: west}}
  c: {labels: {rack: c, site: north}}
fabric: {leaf_spine: {spines: 4, convergence: 500ms}}
networks: {net: {attachable: true}}
containers:
  client: {node: a-1, networks: [net]}
  server: {node: b-1, networks: [net]}
load:
  x: {from: client, to: server, rate: 200/s, timeout: 100ms, connection: new}
"""
WAN = {"fabric": "{wan: {latency: 1ms, rate: 1Gbit}}"}
PLAIN = {f"containers.{name}.networks": "[host]" for name in ("client", "server")}
SILENT = "switch_down: spine-1, silent: true"


def run(*faults: str, values: dict[str, str] | None = None, index: int = 0) -> RunRecord:
    text = RACKS + "faults:\n" + "".join(f"  - {{at: 0s, {each}}}\n" for each in faults)
    scenario = loads(text, overrides=values)
    return simulate(scenario, build_model(scenario), 1, index, keep_requests=True)


def get_error_rate(record: RunRecord, from_s: float = 0, to_s: float = 3) -> float:
    log = record.workloads["x"].log
    is_inside = (log.start_ps >= from_s * SECOND_PS) & (log.start_ps < to_s * SECOND_PS)
    return float(np.mean(log.outcome[is_inside] != 0))


def list_down_nodes(record: RunRecord) -> list[str]:
    return [str(each["who"]) for each in record.timeline if each["what"] == "node down"]


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("fault", ["switch_down: spine-2", "link_down: b/spine-2"])
def test_both_racks_avoid_a_failed_link_after_the_convergence_time(fault: str) -> None:
    record = run(fault)

    # Each direction of VXLAN draws its own spine. The tolerance is three standard errors.
    assert get_error_rate(record, 0, 0.5) == pytest.approx(1 - 0.75**2, abs=0.15)
    assert get_error_rate(record, 0.5) == 0
    assert record.resources["switch/a.up2"].busy_ps < record.resources["switch/a.up1"].busy_ps / 5


@pytest.mark.slow
def test_failed_uplink_of_another_rack_moves_no_flow() -> None:
    busy_ps = [run(f"link_down: c/spine-{n}").resources["switch/a.up1"].busy_ps for n in (1, 2)]

    assert busy_ps[0] == busy_ps[1] > 0


@pytest.mark.slow
def test_only_vxlan_escapes_a_silent_spine() -> None:
    patient = {"load.x.timeout": "20s"}

    assert get_error_rate(run(SILENT, values=patient)) < 0.01
    assert get_error_rate(run(SILENT, values=patient | PLAIN)) == pytest.approx(0.25, abs=0.055)


@pytest.mark.slow
def test_silent_spine_cuts_all_or_nothing_of_an_encrypted_overlay() -> None:
    values = {"networks.net.encrypted": "true", "load.x.timeout": "5s"}

    assert {get_error_rate(run(SILENT, values=values, index=i)) for i in range(16)} == {0, 1}


@pytest.mark.slow
def test_cause_counts_the_ports_of_a_spine_as_links() -> None:
    (cause,) = measure_causes([run(SILENT)])

    assert (cause.message.code, cause.message.params["count"]) == ("impact.other_links", 1)


@pytest.mark.slow
def test_repaired_spine_loses_nothing() -> None:
    record = run(f"{SILENT}, for: 1s")

    assert get_error_rate(record, 1) == 0 < get_error_rate(record)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(("site", "added_s"), [("east", 0.04), ("west", 0.04), ("north", 0)])
def test_wan_delay_applies_to_both_directions_of_its_site(site: str, added_s: float) -> None:
    log = run(f"link: {site}/wan, delay: 10ms", values=WAN).workloads["x"].log

    # A new connection takes two round trips of 2 ms.
    latency_s = np.median(log.finish_ps - log.start_ps) / SECOND_PS
    assert latency_s == pytest.approx(0.004 + added_s, abs=0.002)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("faults", "values", "down"),
    [
        (["link_down: west/wan"], WAN, ["b-1"]),
        ([f"link_down: c/spine-{n}" for n in (1, 2, 3, 4)], {}, ["c-1"]),
        ([f"link_down: c/spine-{n}" for n in (1, 2, 3)], {}, []),
        (["link: c/spine-1, loss: 100%"], {"fabric.leaf_spine.spines": "1"}, ["c-1"]),
        (["flap: spine-1"], {}, []),
    ],
)
def test_managers_lose_the_nodes_that_the_fabric_cuts_off(
    faults: list[str], values: dict[str, str], down: list[str]
) -> None:
    record = run(*faults, values=values | {"duration": "25s", "load.x.rate": "1/s"})

    assert list_down_nodes(record) == down


@pytest.mark.full
def test_heavy_loss_marks_a_node_down_as_often_as_in_a_real_swarm() -> None:
    """In 15 minutes of Docker 20.10, that happened 5 times at 40% and never at 15%."""
    values = {"duration": "15m", "load.x.rate": "0.1/s", "swarm.engine": "'20.10'"}
    faults = "link: b-1, loss: 15%", "link: c-1, loss: 40%"

    down = [x for i in range(16) for x in list_down_nodes(run(*faults, values=values, index=i))]

    assert 1.6 < down.count("c-1") / 16 < 11.7  # The 95% interval of a Poisson count of 5.
    assert "b-1" not in down


@pytest.mark.parametrize(
    ("fault", "key", "hint"),
    [
        ("switch_down: spine-5", "switch_down", "spine-4"),
        ("link_down: d/spine-1", "link_down", "a, b, c"),
        ("link: east/wan", "link", "spine-4"),
        ("switch_down: a, silent: true", "silent", "silent"),
        ("link_down: a/spine-1, cable: 1", "cable", "cable"),
    ],
)
def test_invalid_fabric_fault_is_an_error(fault: str, key: str, hint: str) -> None:
    with pytest.raises(ScenarioError) as error:
        run(fault)

    (problem,) = error.value.problems
    assert (problem.path, problem.line) == (f"faults[0].{key}", RACKS.count("\n") + 2)
    assert hint in (problem.help or "")


@pytest.mark.parametrize("site", ["east", "west"])
def test_loss_on_a_wan_link_combines_with_that_at_the_receiver(site: str) -> None:
    datagrams = {
        "duration": "1s",
        "load.x": "{from: client, to: server, rate: 1000/s, datagram: 99B}",
    }

    record = run(f"link: {site}/wan, loss: 40%", "link: b-1, loss: 50%", values=WAN | datagrams)

    # The tolerance is three standard errors.
    assert get_error_rate(record) == pytest.approx(1 - 0.6 * 0.5, abs=0.045)
