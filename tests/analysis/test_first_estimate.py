"""The estimate that precedes the simulation."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.first_estimate import FirstEstimate, estimate_capacity
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model

SCENARIO = """netsim: 1
nodes: {node: {count: 2, role: manager, cores: 4}}
services: {web: {replicas: 2, ports: ['80:80'], work: {io_wait: 100ms, workers: 3}}}
load: {users: {from: outside, to: 'web:80', rate: 30/s}}
"""


def test_estimate_follows_littles_law_and_comes_before_the_first_run() -> None:
    class StoppedError(Exception):
        pass

    def stop(_: float) -> None:
        raise StoppedError

    estimates = list[FirstEstimate]()
    progress = netsim.ProgressCallbacks(on_estimate=estimates.append, on_progress=stop)
    with pytest.raises(StoppedError):
        netsim.run(loads(SCENARIO), effort="quick", progress=progress)

    (estimate,) = estimates
    assert (estimate.busiest.kind, estimate.load_rps) == ("workers", 30)
    # Six workers serve 60 req/s. The kernel's work adds a little to each request.
    assert estimate.busiest.utilization == pytest.approx(0.5, rel=0.01)


def test_closed_loop_has_no_estimate() -> None:
    assert estimate_capacity(build_model(loads(SCENARIO.replace("rate: 30/s", "users: 5")))) is None
