"""Names of the parts that a request's time is made of, in the order of the columns of all splits."""

from __future__ import annotations

import re
from types import SimpleNamespace

from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS

LATENCY_COMPONENTS = (
    *STAGE_DESCRIPTIONS,
    "outside",
    "switch",
    "wire",
    "nic.tx",
    "app.work",
    "app.wait",
    "retry",
    "syn.retry",
    "dns.retry",
    "queue:cpu",
    "queue:workers",
    "queue:nic_tx",
    "queue:nic_rx",
    "queue:switch",
    "queue:connection",
    "queue:tcp_window",
    "queue:other",
)
COMPONENT_INDEX = {name: number for number, name in enumerate(LATENCY_COMPONENTS)}
COMPONENT_COUNT = len(LATENCY_COMPONENTS)
#: Their columns: ``Part.QUEUE_CPU`` is that of "queue:cpu".
LatencyComponent = SimpleNamespace(
    **{re.sub(r"\W", "_", name).upper(): number for name, number in COMPONENT_INDEX.items()}
)
