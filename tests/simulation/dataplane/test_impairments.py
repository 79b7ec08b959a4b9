"""Jitter, inbound loss and the loss of one kind of traffic, as requests see them."""

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from tests.helpers import simulate_with_log

SCENARIO = """netsim: 1
duration: 4s
warmup: 1s
nodes: {manager: {role: manager, labels: {site: a}}, worker: {labels: {site: b}}}
fabric: {wan: {latency: 20ms, jitter: %s}}
networks: {app: {attachable: true}}
containers: {near: {node: manager-1, networks: [app]}, far: {node: worker-1, networks: [app]}}
load:
  x: {from: near, to: far, rate: 250/s, response_size: 100B, connection: {pool: 99}, timeout: 1s}
faults: [%s]
"""


def measure_latencies_ms(jitter: str, fault: str) -> np.ndarray:
    text = SCENARIO % (jitter, fault and f"{{at: -1s, {fault}}}")
    log = simulate_with_log(loads(text)).workloads["x"].requests
    return (log.finish_ps - log.start_ps)[log.outcome == 0] / 1e9


@pytest.mark.parametrize(
    ("jitter", "fault", "mean_ms", "jittered_packets"),
    [
        ("9ms", "", 40, 2),
        ("0s", "link: b/wan, jitter: 9ms", 40, 2),
        ("0s", "link: b/wan, jitter: 9ms, one_way: in", 40, 1),
        ("0s", "link: worker-1, delay: 10ms, jitter: 9ms, one_way: true", 50, 1),
    ],
)
def test_jitter_keeps_the_mean_and_has_a_uniform_variance(
    jitter, fault, mean_ms, jittered_packets
) -> None:
    """The tolerances are four standard errors of 1,000 requests, and the hosts' own 0.3 ms."""
    latencies_ms = measure_latencies_ms(jitter, fault)
    assert latencies_ms.mean() == pytest.approx(mean_ms, abs=1.3)
    assert latencies_ms.std() == pytest.approx(9 * (jittered_packets / 3) ** 0.5, rel=0.1)


@pytest.mark.parametrize(
    ("options", "lost_share"),
    [
        ("link: worker-1, traffic: vxlan", 0.19),
        ("link: b/wan, traffic: vxlan, one_way: in", 0.1),
        ("link: worker-1, one_way: in", 0.1),
        ("link: worker-1, traffic: esp", 0),
        ("link: b/wan, traffic: control", 0),
    ],
)
def test_loss_delays_only_the_requests_whose_packets_it_applies_to(options, lost_share) -> None:
    """A lost packet costs at least 200 ms. The tolerance is four standard errors."""
    latencies_ms = measure_latencies_ms("0s", f"{options}, loss: 10%")
    assert np.mean(latencies_ms > 200) == pytest.approx(lost_share, rel=0.4)
