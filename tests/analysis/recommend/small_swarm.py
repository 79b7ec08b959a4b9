"""A swarm in which users call `web` and that calls `api`, and the proposals for causes in it.

A resource is sized to be 70% busy. A cause that was not measured needs twice the size.
"""

from __future__ import annotations

from functools import cache
from typing import Any

import yaml

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.proposals import propose_by_name
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario

UPDATE = "[{at: 1s, update: {web: {force: true}}}]"
CRASH = "[{at: 1s, crash: app-1}]"
ON_WORKERS = "placement: {constraints: [node.role == worker]}"
HOST_PORT = "{published: 80, target: 80, mode: host}"
#: A change of hardware makes the price unknown, which its options do not express.
_PRICES = {"nodes": {"__all__": {"price"}}}

_load = cache(loads)


def write_swarm(
    web: str = "",
    *,
    call: str = "",
    api: str = "",
    app: str = "count: 4, cores: 2",
    port: str = "'80:80'",
    users: str = "rate: 100/s",
    **sections: str,
) -> str:
    """Return the scenario's text, with further keys for its parts, or with other sections."""
    target = "tasks.api" if "discovery" in call else "api"
    defaults = {
        "netsim": "1",
        "nodes": f"{{manager: {{role: manager}}, app: {{{app}}}}}",
        "services": f"{{web: {{ports: [{port}], calls: [{{to: {target}, {call}}}], {web}}}, "
        f"api: {{{api}}}}}",
        "load": f"{{users: {{from: outside, to: 'web:80', {users}}}}}",
    }
    return "".join(f"{key}: {value}\n" for key, value in (defaults | sections).items())


def make_swarm(web: str = "", **parts: str) -> Scenario:
    return _load(write_swarm(web, **parts))


def list_changes(
    proposal: str,
    web: str = "",
    where: str = "web",
    code: str = "",
    scale: float = 2,
    *,
    limit: dict[str, Any] | None = None,
    run: RunRecord | None = None,
    throttles_bursts: bool = False,
    **parts: str,
) -> list[ScenarioChange]:
    """Return the changes for a cause. `limit` has the fields of its bottleneck, if it is one."""
    scenario = make_swarm(web, **parts)
    trial = Trial(scenario, build_model(scenario), [run]) if run else None
    bottleneck = None
    if limit is not None:
        bottleneck = BottleneckCandidate(code, where, message("change.assume"), {}, 1, **limit)
    cause = Diagnosis(scenario, code, where, trial, bottleneck, scale, (), throttles_bursts)
    return list(propose_by_name(proposal, cause))


def read_settings(change: ScenarioChange) -> dict[str, Any]:
    """Return the values of a change's options, by their paths without `services.`."""
    options = change.cli_overrides.items()
    return {key.removeprefix("services."): yaml.safe_load(str(text)) for key, text in options}


def propose(*args: Any, **options: Any) -> list[dict[str, Any]]:
    return [read_settings(each) for each in list_changes(*args, **options)]


def list_values(*args: Any, **options: Any) -> list[Any]:
    return [value for change in propose(*args, **options) for value in change.values()]


def explain(
    proposal: str, web: str = "", where: str = "web", **options: Any
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the settings of the first change, and the parameters of its first instruction.

    The printed options must give the scenario that is simulated.
    """
    change = list_changes(proposal, web, where, **options)[0]
    parts = {k: x for k, x in options.items() if k not in ("code", "scale", "limit", "run")}
    printed = loads(write_swarm(web, **parts), overrides=change.cli_overrides)
    simulated = change.apply_to(make_swarm(web, **parts))
    assert printed.model_dump(exclude=_PRICES) == simulated.model_dump(exclude=_PRICES)
    return read_settings(change), dict(change.instructions[0].params)
