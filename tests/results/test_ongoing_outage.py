"""An outage that lasts to the end of the run is a lower bound."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.presentation.verdict import format_measured_threshold_value

SCENARIO = """netsim: 1
duration: 12s
runs: 2
nodes: {box: {}}
containers: {web: {node: box-1, ports: ["80:80"]}}
load: {users: {from: outside, to: "box-1:80", rate: {constant: 10/s}, timeout: 1s}}
faults: [{at: 4s, kill_task: web}]
thresholds: [%s]
"""


@pytest.mark.sample(every=4)
@pytest.mark.parametrize("subject", ["users", "failover"])
@pytest.mark.parametrize(("limit", "status"), [("30s", "inconclusive"), ("5s", "fail")])
def test_ongoing_outage_never_passes(subject: str, limit: str, status: str) -> None:
    result = netsim.run(loads(SCENARIO % f"{subject}.outage < {limit}"), effort="verdict")

    assert result.thresholds[0].status == status
    is_lower_bound = format_measured_threshold_value(result.thresholds[0]).startswith("at least")
    assert is_lower_bound == (status == "inconclusive")
