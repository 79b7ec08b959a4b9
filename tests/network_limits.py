"""Six small swarms, each limited by another network device. Each is simulated once."""

from functools import cache
from pathlib import Path

import netsim

FOLDER = Path(__file__).parent / "data/network_limits"
LIMITS = ("nic", "uplink", "encryption", "conntrack", "nat-ports", "hot-backend")


@cache
def simulate_limit(name: str) -> netsim.Result:
    return netsim.run(FOLDER / f"{name}.yaml", effort="verdict")
