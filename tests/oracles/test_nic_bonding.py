"""Bonded NICs: aggregate throughput and the effect of a failed link."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text
from tests.simulation.dataplane.planes import run_to_completion

SCENARIO_TEMPLATE = """netsim: 1
duration: {duration}
warmup: 0s
nodes: {{m: {{role: manager, cores: 8, profile: zero.yaml, nic: {{rate: 100Mbit{bond}}}}}}}
outside: {{rtt: 1ms, clients: 1000}}
networks: {{net: {{driver: overlay}}}}
services: {{web: {{networks: [net], ports: [{{published: 80, target: 80}}],
  work: {{cpu: 0s, workers: 100}}}}}}
load: {{{load}}}
"""
BULK_WORKLOAD = "copy: {from: web, to: outside, bulk: 1GiB, flows: 16}"


def simulate_bond(
    folder: Path, bond: str, load: str = BULK_WORKLOAD, duration: str = "4s"
) -> RunRecord:
    scenario = load_scenario_text(
        SCENARIO_TEMPLATE.format(bond=bond, load=load, duration=duration), folder
    )
    return run_to_completion(DataPlane(Topology(scenario, build_model(scenario), 1, 0)))


@pytest.mark.slow
def test_many_flows_saturate_every_active_link_of_bond(tmp_path: Path) -> None:
    """Each active link adds 100 Mbit/s, and 1448 of every 1538 bytes are payload."""
    bytes_per_link = 100e6 / 8 * 1448 / 1538 * 4
    for bond, active_links in (
        ("", 1),
        (", bond: {links: 2}", 1),  # All external hosts are behind one MAC address.
        (", bond: {links: 2, xmit_hash_policy: layer2+3}", 2),
        (", bond: {links: 4, xmit_hash_policy: layer3+4}", 4),
        (", bond: {links: 4, mode: active-backup}", 1),
    ):
        sent = simulate_bond(tmp_path, bond).workloads["copy"].goodput_bytes_in_period
        assert sent / (active_links * bytes_per_link) == pytest.approx(1, abs=0.03), bond


def test_single_flow_uses_one_link_of_bond(tmp_path: Path) -> None:
    record = simulate_bond(
        tmp_path,
        ", bond: {links: 4, xmit_hash_policy: layer3+4}",
        "copy: {from: web, to: outside, bulk: 1GiB, flows: 1}",
    )
    used = [record.resources[f"m-1/eth0.tx{k}"].bytes_sent for k in range(1, 5)]
    assert sorted(used)[:3] == [0, 0, 0]


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(("mode", "share"), [("balance", 0.5), ("active-backup", 1.0)])
def test_link_failure_delays_connections_until_next_miimon_check(
    tmp_path: Path, mode: str, share: float
) -> None:
    """SYNs on the failed link are retransmitted until the driver notices; no request fails."""
    load = 'users: {from: outside, to: "web:80", rate: {constant: 200/s}, timeout: 20s}'
    text = SCENARIO_TEMPLATE.format(
        bond=f", bond: {{links: 2, mode: {mode}, miimon: 2s, xmit_hash_policy: layer3+4}}",
        load=load,
        duration="12s",
    )
    scenario = load_scenario_text(text + "faults: [{at: 4s, link_down: m-1, cable: 1}]\n", tmp_path)
    record = simulate(scenario, build_model(scenario), 3, 0, keep_requests=True)
    detected_s = next(float(str(line["t_s"])) for line in record.timeline if line["what"] == "bond")
    assert 4 < detected_s <= 6
    log = record.workloads["users"].log
    start = log.start_ps / 1e12
    latency_s = (log.finish_ps - log.start_ps) / 1e12
    assert {REQUEST_OUTCOMES[int(outcome)] for outcome in log.outcome} == {"completed"}
    late = latency_s > 0.5
    between = (start > 4) & (start < detected_s - 0.01)
    assert not late[(start < 3.99) | (start > detected_s)].any()
    assert np.mean(late[between]) == pytest.approx(share, abs=0.15)
