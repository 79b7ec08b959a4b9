"""Kernel defaults follow the version and the memory, as measured on Linux 7.2 and 7.3."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.network.build import build_model
from netsim.results.schema.workloads import WorkloadMetrics
from tests.helpers import load_scenario_text

MIB = 1 << 20
NEW_CONNECTIONS = """netsim: 1
duration: 60s
warmup: 65s
runs: 1
nodes:
  n: {role: manager, cores: 1, memory: 16GiB, kernel: "7.3"}
networks:
  net: {driver: bridge}
containers:
  client: {node: n-1, networks: [net]}
  server: {node: n-1, networks: [net], work: {cpu: 10us}}
load:
  one: {from: client, to: server, rate: {constant: 600/s}, connection: new, dns: {once: true}}
"""
LOST_SYNS = """netsim: 1
duration: 15s
warmup: 1s
runs: 1
nodes:
  n: {role: manager}
  m: {role: manager}
containers:
  server: {node: m-1, ports: ["8080:80"], work: {cpu: 10us}}
load:
  one: {from: n-1, to: "m-1:8080", rate: {constant: 20/s}, connection: new, connect_timeout: 5s}
faults:
  - {at: 1s, for: 3800ms, link: m-1, loss: 100%}
"""
LONG_DISTANCE_UPLOAD = """netsim: 1
duration: 60s
warmup: 0s
runs: 1
nodes:
  n: {role: manager}
outside: {rtt: 200ms}
containers:
  server: {node: n-1, ports: ["8080:80"]}
load:
  one: {from: outside, to: "n-1:8080", bulk: 400MB}
"""


def run_workload(
    text: str, folder: Path, settings: dict[str, object], engine: str = "fast"
) -> WorkloadMetrics:
    scenario = load_scenario_text(text, folder, settings)
    return netsim.run(scenario, effort="verdict", engine=engine).workload_metrics["one"]  # type: ignore[arg-type]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kernel", "memory", "name", "expected"),
    [
        ("7.3", "1GiB", "tcp_max_tw_buckets", 4096),
        ("7.3", "1.9GiB", "tcp_max_tw_buckets", 8192),  # MemTotal of a machine with 2 GiB.
        ("7.3", "8GiB", "tcp_max_tw_buckets", 32768),
        ("7.3", "24GiB", "tcp_max_tw_buckets", 131072),
        ("7.3", "512GiB", "tcp_max_tw_buckets", 262144),
        ("6.12", "1GiB", "nf_conntrack_max", 8192),
        ("5.10", "1GiB", "nf_conntrack_max", 32768),
        ("6.12", "4GiB", "nf_conntrack_max", 65536),
        ("6.12", "8GiB", "nf_conntrack_max", 262144),
        ("5.10", "2GiB", "nf_conntrack_buckets", 16384),
        ("7.3", "1GiB", "tcp_rmem_max", 8 * MIB),
        ("7.3", "24GiB", "tcp_rmem_max", 32 * MIB),
        ("6.12", "24GiB", "tcp_rmem_max", 6 * MIB),
        ("7.3", "24GiB", "tcp_limit_output_bytes", 4 * MIB),
        ("6.12", "24GiB", "tcp_limit_output_bytes", MIB),
        ("4.19", "24GiB", "tcp_limit_output_bytes", MIB // 4),
    ],
)
def test_default_follows_version_and_memory(
    kernel: str, memory: str, name: str, expected: int, tmp_path: Path
) -> None:
    settings = {"nodes.n.kernel": f'"{kernel}"', "nodes.n.memory": memory}

    model = build_model(load_scenario_text(NEW_CONNECTIONS, tmp_path, settings))

    assert model.get_kernel_settings("n-1")[name] == expected


def test_profile_value_is_kept_even_if_it_equals_the_default(tmp_path: Path) -> None:
    (tmp_path / "raised.yaml").write_text("base: stock\nkernel: {nf_conntrack_max: 262144}")
    settings = {"nodes.n.profile": "raised.yaml", "nodes.n.memory": "2GiB"}

    model = build_model(load_scenario_text(NEW_CONNECTIONS, tmp_path, settings))

    assert model.get_kernel_settings("n-1")["nf_conntrack_max"] == 262144


@pytest.mark.slow
@pytest.mark.parametrize(
    ("profile", "error_rate"),
    [("{}", 0), ("{tcp_max_tw_buckets: 100000}", 1 - 282 / 360), ("{tcp_max_tw_buckets: 250}", 0)],
)
def test_time_wait_exhausts_ports_only_if_the_socket_limit_allows_it(
    profile: str, error_rate: float, tmp_path: Path
) -> None:
    """A hundredth of the ports, the rate and the memory. The real control failed 23.8%."""
    settings = profile.replace("{", "{ip_local_port_last: 33049, ")
    (tmp_path / "few.yaml").write_text(f"base: stock\nkernel: {settings}")
    overrides: dict[str, object] = {
        "nodes.n.profile": "few.yaml",
        "nodes.n.memory": "20MiB",
        "load.one.rate": "{constant: 6/s}",
    }

    one = run_workload(NEW_CONNECTIONS, tmp_path, overrides)

    assert one.failed / one.sent == pytest.approx(error_rate, abs=0.01)


@pytest.mark.slow
def test_node_with_2_gib_never_runs_out_of_client_ports(tmp_path: Path) -> None:
    assert run_workload(NEW_CONNECTIONS, tmp_path, {"nodes.n.memory": "2GiB"}).failed == 0


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "measured_s"), [(260, 533e-6), (400, 1.4e-3)])
def test_connect_is_expensive_beyond_half_of_the_ports(
    rate: int, measured_s: float, tmp_path: Path
) -> None:
    """The mean CPU time of connect(). Repeated measurements differ by a factor of 2."""
    below, beyond = (
        run_workload(NEW_CONNECTIONS, tmp_path, {"load.one.rate": f"{{constant: {each}/s}}"})
        .latency_s["mean"]
        .value
        for each in (20, rate)
    )

    assert measured_s / 1.5 < beyond - below < measured_s * 1.5


@pytest.mark.slow
@pytest.mark.parametrize(("kernel", "failed"), [("6.4", 16), ("6.5", 0)])
def test_linear_syn_timeouts_outlast_a_short_outage(
    kernel: str, failed: int, tmp_path: Path
) -> None:
    """The real kernel lost 16 connections with tcp_syn_linear_timeouts=0, and none with 4."""
    assert run_workload(LOST_SYNS, tmp_path, {"nodes.n.kernel": kernel}).failed == failed


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["fast", "flow"])
@pytest.mark.parametrize(
    ("kernel", "memory", "window_bytes"),
    [("6.12", "512MiB", 2 * MIB), ("6.12", "8GiB", 3 * MIB), ("6.16", "8GiB", 4 * MIB * 5 // 6)],
)
def test_socket_buffers_limit_a_long_distance_transfer(
    kernel: str, memory: str, window_bytes: int, engine: str, tmp_path: Path
) -> None:
    """One window arrives per round trip. Slow start takes up to 10% of the time."""
    settings: dict[str, object] = {"nodes.n.kernel": kernel, "nodes.n.memory": memory}

    one = run_workload(LONG_DISTANCE_UPLOAD, tmp_path, settings, engine)

    assert 0.88 < 400e6 / one.latency_s["max"].value / (window_bytes / 0.2) <= 1
