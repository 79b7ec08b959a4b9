"""Words for what a report names: stages, waiting, causes of errors, limits."""

from __future__ import annotations

from netsim.network.linux.host_profile import STAGE_DESCRIPTIONS

_MORE_STAGES = {
    "app.work": "the application's own processor time",
    "app.wait": "the application waits for something else, like a disk",
    "nic.tx": "the card sends, at line rate",
    "switch": "the switch port sends, at line rate",
    "wire": "the time that signals take on cables",
    "outside": "the way between clients and swarm",
    "other": "all else",
    "queue:cpu": "waiting for a core",
    "queue:nic_tx": "waiting in a card's transmit queue",
    "queue:nic_rx": "waiting in a card's receive queue",
    "queue:switch": "waiting in a switch port",
    "queue:workers": "waiting for a free worker of a task",
    "queue:connection": "waiting for a free connection of the pool",
}
ERRORS = {
    "refused": "the connection was refused",
    "reset": "the connection was reset",
    "timeout": "no answer in time",
    "dns": "the name was not found",
    "no_backend": "no task to send it to",
    "backlog_full": "the listen backlog was full",
    "conntrack_full": "the conntrack table was full",
    "snat_exhausted": "no source port left for NAT",
    "ports_exhausted": "no local port left at the client",
    "mtu": "a packet larger than the path takes",
    "addresses": "no address left in the subnet",
    "buffer_full": "the receive buffer of the socket was full",
    "ring_full": "the receive ring of a card was full",
    "queue_full": "the queue of a card or of a switch port was full",
    "rejected": "a queue of messages was full",
}


def stage_text(stage: str) -> str:
    """What happens in a stage; empty for one that is not known."""
    if stage in _MORE_STAGES:
        return _MORE_STAGES[stage]
    if stage.startswith("queue:"):
        return f"waiting for {stage.removeprefix('queue:')}"
    return STAGE_DESCRIPTIONS.get(stage, "")


def error_text(cause: str) -> str:
    """What a cause of errors means."""
    return ERRORS.get(cause, "")
