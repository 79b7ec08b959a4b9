"""The error for a bad range of an estimate says what is wrong."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

HOST = """netsim: 1
nodes: {box: {cores: 1}}
containers: {web: {node: box-1, ports: ["80:80"]}}
"""


def test_range_of_unlike_quantities_names_them() -> None:
    with pytest.raises(netsim.ScenarioError, match=r"same kind.*1ms and 3GiB"):
        loads(HOST + "assumed: {nodes.box.cores: {value: 1, range: [1ms, 3GiB]}}")
