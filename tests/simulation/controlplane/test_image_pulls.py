"""Tests for image pulls that share the registry's uplink and the nodes' NICs."""

from __future__ import annotations

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.agents.pulls import ImagePulls
from tests.simulation.controlplane.swarms import scenario_yaml, swarm_from_yaml

MB = 10**6


def simulate_pull_durations_s(
    requests: list[tuple[int, str, int]], nic: str = "10Gbit"
) -> list[float]:
    """Return the duration of each (node, image, bytes) pull when all start together."""
    cluster = swarm_from_yaml(
        scenario_yaml("", workers=4).replace("cores: 2}", f"cores: 2, nic: {{rate: {nic}}}}}")
    )
    pulls = ImagePulls(cluster.context)
    durations_s = [0.0] * len(requests)
    start_ps = cluster.env.now_ps

    def run_pull(k: int, node: int, image: str, size_bytes: int):  # type: ignore[no-untyped-def]
        yield from pulls.pull(node, image, size_bytes)
        durations_s[k] = (cluster.env.now_ps - start_ps) / PS_PER_S

    for k, request in enumerate(requests):
        cluster.env.process(run_pull(k, *request))
    cluster.env.run_until_ps(start_ps + 100 * PS_PER_S)
    return durations_s


def test_single_pull_is_limited_by_slowest_link() -> None:
    assert simulate_pull_durations_s([(0, "web", 125 * MB)]) == pytest.approx([1.0])
    assert simulate_pull_durations_s([(0, "web", 125 * MB)], "100Mbit") == pytest.approx([10.0])


def test_concurrent_pulls_share_registry_bandwidth() -> None:
    assert simulate_pull_durations_s([(k, "web", 125 * MB) for k in range(5)]) == pytest.approx(
        [5.0] * 5
    )


def test_finished_pull_releases_its_bandwidth() -> None:
    """Three pulls share 1 Gbit/s for 0.6 s, and the two large ones then get half each."""
    assert simulate_pull_durations_s(
        [(0, "a", 125 * MB), (1, "b", 125 * MB), (2, "c", 25 * MB)]
    ) == pytest.approx([2.2, 2.2, 0.6])


def test_pulls_on_one_node_share_its_nic() -> None:
    """Each of two 100 Mbit/s nodes runs five pulls, so the registry is not the bottleneck."""
    assert simulate_pull_durations_s(
        [(k % 2, f"i{k}", 25 * MB // 2) for k in range(10)], "100Mbit"
    ) == pytest.approx([5.0] * 10)


def test_node_pulls_same_image_only_once() -> None:
    assert simulate_pull_durations_s([(0, "web", 125 * MB)] * 4) == pytest.approx([1.0] * 4)


def test_pull_slows_down_only_while_link_is_degraded() -> None:
    cluster = swarm_from_yaml(
        scenario_yaml("faults: [{at: 1s, link: worker-1, rate: 100Mbit, for: 5s}]\n")
    )
    pulls = ImagePulls(cluster.context)
    finished_s = []
    cluster.agents.pulls = pulls

    def run_pull():  # type: ignore[no-untyped-def]
        yield cluster.env.timeout_ps(-cluster.env.now_ps)
        yield from pulls.pull(cluster.underlay.index["worker-1"], "web", 250 * MB)
        finished_s.append(cluster.env.now_ps / PS_PER_S)

    cluster.env.process(run_pull())
    cluster.env.run_until_ps(30 * PS_PER_S)
    # 1 s at 1 Gbit/s, 5 s at a tenth of it, 0.5 s at 1 Gbit/s again.
    assert finished_s == pytest.approx([6.5])
