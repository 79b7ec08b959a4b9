"""Stations in words, as they stand in sentences."""

import pytest

from netsim.network.model.station_labels import named_place, place_text


@pytest.mark.parametrize(
    ("kind", "station", "node", "words"),
    [
        ("node_cpu", "worker-1/cpu", "worker-1", "the cores of worker-1"),
        ("cpu", "worker-1/cpu3", "worker-1", "core 3 of worker-1"),
        ("nic_tx", "worker-1/eth0.tx", "worker-1", "the link from worker-1 to the switch"),
        ("nic_tx", "worker-1/bond0.tx2", "worker-1", "the link from worker-1 to the switch"),
        ("nic_rx", "worker-1/eth0.rx7", "worker-1", "the receive queues of worker-1"),
        ("nic_rx", "worker-1/backlog0", "worker-1", "the receive queues of worker-1"),
        ("switch", "switch/worker-1", "worker-1", "the link from the switch to worker-1"),
        ("switch", "switch/worker-1/2", "worker-1", "the link from the switch to worker-1"),
        ("switch", "switch/rack-a.up2", "rack-a.up2", "the link from rack-a up to the spine"),
        ("switch", "switch/rack-a.down1", "rack-a.down1", "the link from the spine down to rack-a"),
        ("switch", "switch/berlin.wan", "berlin.wan", "the link of berlin to the other sites"),
        ("switch", "switch/fabric", "fabric", "the backplane of the switch"),
        ("workers", "traefik.2/workers", "manager-1", "the workers of traefik"),
        ("workers", "shop.web.12/workers", "worker-1", "the workers of shop.web"),
        ("workers", "prober/workers", "worker-1", "the workers of prober"),
        ("client_pool", "shoppers/pool", "", "the connection pool of shoppers"),
    ],
)
def test_a_station_is_called_as_people_call_it(
    kind: str, station: str, node: str, words: str
) -> None:
    assert place_text(kind, station, node) == named_place(station) == words
    if kind not in ("cpu", "switch"):
        assert place_text(kind, station) == words  # the name alone tells it, too
