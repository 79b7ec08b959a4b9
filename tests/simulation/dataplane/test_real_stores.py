"""The outages of replicated stores agree with those of real servers and drivers."""

from __future__ import annotations

import pytest

from validation.stores.cases import GROUPS, Experiment, list_experiments, load_cases
from validation.stores.grading import agrees, find_median, load_trials
from validation.stores.predict import predict

pytestmark = pytest.mark.slow
CASES = [
    pytest.param(group, experiment, client, id=f"{experiment.name}.{client}")
    for group in GROUPS
    for experiment in list_experiments(group)
    for client in experiment.clients
]


@pytest.mark.sample("galera-crash.my_ha_writer", "cluster-crash.rc_py", "nats-crash.js_nt_own")
@pytest.mark.parametrize(("group", "experiment", "client"), CASES)
def test_outage_agrees_unless_it_is_a_known_miss(group: str, experiment: Experiment, client: str):
    case = f"{experiment.name}.{client}"
    measured = find_median(load_trials(group)[case])

    predicted = predict(experiment, client)

    assert agrees(predicted, measured) == (case not in load_cases()["misses"])
