"""Places of a run in words: ``the workers of traefik`` for the station ``traefik.2/workers``."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from netsim.network.model.fabric import BACKPLANE, DOWN, UP, WAN

if TYPE_CHECKING:
    from netsim.results.result import Result

#: Ports between switches, by the end of their station's name.
_BETWEEN = {
    UP: "the link from {} up to the spine",
    DOWN: "the link from the spine down to {}",
    WAN: "the link of {} to the other sites",
}
_SLOT = re.compile(r"\.[0-9]+$")
_PORT = re.compile(rf"switch/(?P<place>.+)\.(?P<way>{UP}|{DOWN}|{WAN})\d*")


def place_text(kind: str, station: str, node: str = "") -> str:
    """The station as people who run a swarm call it, to stand inside a sentence.

    ``kind``: as in ``stations.csv``, or ``client_pool`` for the connections that a client keeps. ``node``: where it is, if
    the station's name does not begin with it. Tasks of one service share their words. An unknown kind keeps its name.
    """
    owner, _, part = station.partition("/")
    if kind == "switch":
        return _port_text(station)
    if kind == "workers":
        return f"the workers of {_SLOT.sub('', owner)}"
    if kind == "cpu" and part.removeprefix("cpu").isdigit():
        return f"core {part.removeprefix('cpu')} of {node or owner}"
    words = {
        "node_cpu": "the cores of {}",
        "cpu": "a core of {}",
        "nic_tx": "the link from {} to the switch",
        "nic_rx": "the receive queues of {}",
        "client_pool": "the connection pool of {}",
    }
    return words[kind].format(node or owner) if kind in words else station


def named_place(station: str) -> str:
    """The same by the station's name alone."""
    owner, _, part = station.partition("/")
    if owner == "switch":
        return place_text("switch", station)
    if part == "cpu":
        return place_text("node_cpu", station)
    if part.startswith("cpu"):
        return place_text("cpu", station)
    if part in ("workers", "pool"):
        return place_text({"workers": "workers", "pool": "client_pool"}[part], station)
    return place_text("nic_tx" if ".tx" in part else "nic_rx", station)


def station_text(result: Result, name: str) -> str:
    """A station of a result in words."""
    station = result.stations_all.get(name, {})
    return place_text(station.get("kind", ""), name, station.get("node", ""))


def _port_text(station: str) -> str:
    if station == BACKPLANE:
        return "the backplane of the switch"
    between = _PORT.fullmatch(station)
    if between is not None:
        return _BETWEEN[between["way"]].format(between["place"])
    return f"the link from the switch to {station.split('/')[1]}"
