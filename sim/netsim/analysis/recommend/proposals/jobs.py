"""Proposes settings that keep the jobs of a dead consumer from being lost or delayed."""

from __future__ import annotations

from collections.abc import Iterator

import yaml

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.scenario.queues import recommend_job_safety_options
from netsim.scenario.schema.root import Scenario


def propose_safer_job_delivery(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose queue settings that keep jobs from being lost or delayed when a consumer dies.

    Jobs are acknowledged only after processing, and unacknowledged jobs are redelivered sooner.
    `where` names the consuming service. The first proposal sets the options of its software, if any
    of them help. The second sets `ack` and `redeliver` on its queue.
    """
    options, step = recommend_job_safety_options(scenario, where)
    if step is not None:
        section = ("services", where, "software_options")
        values = {(*section, key): yaml.safe_load(text) for key, text in options.items()}
        yield from propose_settings(scenario, values, step)
    queue = scenario.services[where].consume or ""
    after_s = get_proposed("redelivery_timeout_s")
    path = ("queues", queue)
    keys = {(*path, "ack"): "late", (*path, "redeliver"): {"after": f"{after_s}s"}}
    step = message("jobs.set_keys", queue=queue, after_s=after_s)
    yield from propose_settings(scenario, keys, step)
