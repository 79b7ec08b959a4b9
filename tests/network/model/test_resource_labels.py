"""Tests of the labels for resource names."""

import pytest

from netsim.network.model.resource_labels import label_busiest, resource_label
from netsim.report.messages import render


@pytest.mark.parametrize(
    ("name", "code", "params"),
    [
        ("worker-1/cpu", "cpu", {"node": "worker-1", "core": ""}),
        ("worker-1/cpu3", "cpu", {"node": "worker-1", "core": "3"}),
        ("worker-1/eth0.tx", "nic_tx", {"node": "worker-1"}),
        (
            "worker-1/bond0.tx2",
            "bond_link",
            {"node": "worker-1", "number": "2", "is_outbound": True},
        ),
        ("worker-1/eth0.rx7", "nic_rx", {"node": "worker-1"}),
        ("worker-1/backlog0", "nic_rx", {"node": "worker-1"}),
        ("switch/worker-1", "switch_port", {"node": "worker-1"}),
        (
            "switch/worker-1/2",
            "bond_link",
            {"node": "worker-1", "number": "2", "is_outbound": False},
        ),
        ("switch/rack-a.up2", "switch_link", {"domain": "rack-a", "direction": "up"}),
        ("switch/rack-a.down1", "switch_link", {"domain": "rack-a", "direction": "down"}),
        ("switch/berlin.wan", "switch_link", {"domain": "berlin", "direction": "wan"}),
        ("switch/fabric", "backplane", {}),
        ("traefik.2/workers", "workers", {"service": "traefik"}),
        ("shop.web.12/workers", "workers", {"service": "shop.web"}),
        ("prober/workers", "workers", {"service": "prober"}),
        ("shoppers/pool", "connection_pool", {"client": "shoppers"}),
        ("jobs", "other", {"name": "jobs"}),
    ],
)
def test_label_identifies_kind_and_owner_from_name(name: str, code: str, params: dict) -> None:
    label = resource_label(name)

    assert (label.code, label.params) == (f"resource.{code}", params)


@pytest.mark.parametrize(
    ("tied", "label"),
    [
        ("switch/f.up1 switch/f.up2", "uplink from rack f to the spine"),
        ("switch/f.up1 switch/d.up2", "uplink from the busiest rack to the spine"),
        ("app-1/cpu app-2/cpu", "CPU on the busiest node"),
        ("api.1/workers api.2/workers", "worker pool of api"),
        ("app-1/cpu api.2/workers", "CPU on app-1 (another in some runs)"),
    ],
)
def test_mean_of_the_busiest_is_not_given_to_one_of_them(tied: str, label: str) -> None:
    assert render(label_busiest(tied.split()[0], tied.split())) == label
