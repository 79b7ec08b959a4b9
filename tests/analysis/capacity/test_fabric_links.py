"""The utilization of the busiest uplink is taken in each run."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

ONE_CONNECTION = """netsim: 1
duration: 2s
warmup: 1s
nodes: {node: {role: manager, count: 2, labels: {rack: [a, b]}}}
fabric: {leaf_spine: {spines: 4, uplink: 10Mbit}}
networks: {app: {}}
services:
  web: {networks: [app], placement: {constraints: [node.labels.rack == a]}}
  db: {networks: [app], placement: {constraints: [node.labels.rack == b]}}
load:
  reads: {from: web, to: db, rate: {constant: 50/s}, response_size: 10kB, connection: {pool: 1}}
"""


def test_flow_that_takes_another_spine_in_each_run_is_not_averaged_away() -> None:
    """The 4 Mbit/s of payload have 10% of headers."""
    evidence = Runner().decide(Experiment(loads(ONE_CONNECTION)), StoppingRule.exactly(6))

    (uplink,) = (
        x for x in get_trial(evidence).bottleneck_candidates if x.to_cause().where == "fabric"
    )

    assert uplink.utilization == pytest.approx(0.44, rel=0.05)
