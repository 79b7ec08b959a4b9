"""Names of the parts that a request's time is made of, in the order of the columns of all splits."""

from __future__ import annotations

import re
from types import SimpleNamespace

from netsim.network.linux.host_profile import STAGES

PARTS = (
    *STAGES,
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
PART = {name: number for number, name in enumerate(PARTS)}
NS = len(PARTS)
#: Their columns: ``Part.QUEUE_CPU`` is that of "queue:cpu".
Part = SimpleNamespace(
    **{re.sub(r"\W", "_", name).upper(): number for name, number in PART.items()}
)
