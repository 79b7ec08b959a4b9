"""The `Limit` model and the registry of rules that find limits."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import wraps
from typing import Literal, get_args

from pydantic import BaseModel, ConfigDict, Field

from netsim.core.messages import Message, message
from netsim.core.missing_parts import contain_errors
from netsim.network.model.entities import (
    Model,
    SwarmNode,
    cached_per_model,
    cached_per_swarm,
    list_peak_models,
)
from netsim.scenario.problems import PathTuple, format_key_path

#: Default fraction of the maximum above which a limit has the status "near".
NEAR_LIMIT_USAGE_FRACTION = 0.8

#: Ordered from worst to best.
LimitStatus = Literal["exceeded", "risk", "near", "ok"]


class Limit(BaseModel):
    """The result of one static check: the usage of a capacity limit, or a risk in the design.

    Static checks need only the scenario, not a simulation.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    id: str = Field(description="The kind of limit, such as conntrack or single-point.service.")
    where: str = Field(description="The node, network, service or connection that it applies to.")
    used: int | float = Field(description="The amount needed. The detail gives the unit.")
    max: int | float | None = Field(
        description="The amount available, or null for a risk that has no numeric maximum."
    )
    status: LimitStatus = Field(
        description="exceeded: a hard limit is exceeded. risk: a soft limit is exceeded, or there "
        "is no numeric maximum. near: the usage is close to the maximum. ok: none of these."
    )
    detail: Message = Field(description="What was found, with its names and numbers.")
    fix: Message | None = Field(description="What to change. Null if the status is ok.")
    path: str = Field(description="The scenario key that causes the usage.")
    key_path: PathTuple = Field(description="The same key as a list of names and indexes.")
    line: int | None = Field(default=None, description="The line of that key, if known.")
    allows_start: bool = Field(
        description="Whether the swarm starts even if the limit is exceeded, so that a simulation "
        "can show the effect."
    )
    held: int | None = Field(
        default=None, description="For connections: those that the load keeps open."
    )
    load_share: float | None = Field(
        default=None,
        description="The load as a share of that which reaches the limit, if not used / max.",
    )
    is_assumed: bool = Field(
        default=False, description="Whether the amount needed depends on an assumed pool size."
    )
    is_max_guessed: bool = Field(
        default=False, description="Whether the amount available is a guess about the provider."
    )

    @property
    def title(self) -> Message:
        """A short name for this kind of limit, for table rows and headings."""
        return message("limit.title", id=self.id)

    @property
    def usage(self) -> float:
        """The load as a share of that which reaches the limit, or 0 without a maximum."""
        if self.load_share is not None:  # It is 0 if no load reaches the limit.
            return self.load_share
        return self.used / self.max if self.max else 0.0

    @property
    def used_at_load(self) -> float:
        """The part of `used` that the scenario's load needs. It is less if pools are not full."""
        return self.used if self.held is None else self.held

    @property
    def blocks_simulation(self) -> bool:
        """Whether a hard limit is exceeded from the start, so that the swarm cannot be set up."""
        return self.status == "exceeded" and not self.allows_start


def make_limit(
    limit_id: str,
    where: str,
    used: float,
    maximum: float | None,
    key_path: PathTuple,
    detail: Message,
    fix: Message | None = None,
    *,
    is_hard: bool = False,
    near_fraction: float = NEAR_LIMIT_USAGE_FRACTION,
    allows_start: bool = False,
) -> Limit:
    """Create a `Limit` and derive its status from the usage.

    Args:
        limit_id: The kind of limit.
        where: The node, network, service or connection that it applies to.
        used: The amount needed.
        maximum: The amount available, or None for a risk without a numeric maximum.
        key_path: The scenario key that causes the usage.
        detail: What was found.
        fix: What to change. It is dropped if the status is "ok".
        is_hard: Whether exceeding the maximum is certain to fail, rather than a risk.
        near_fraction: Fraction of the maximum above which the status is "near". Use 1 for
            limits that need no headroom.
        allows_start: Whether the swarm starts even if the limit is exceeded.
    """
    status: LimitStatus
    if maximum is None:
        status = "risk"
    elif used > maximum:
        status = "exceeded" if is_hard else "risk"
    else:
        status = "near" if used > near_fraction * maximum else "ok"
    return Limit(
        id=limit_id,
        where=where,
        used=used,
        max=maximum,
        status=status,
        detail=detail,
        fix=None if status == "ok" else fix,
        path=format_key_path(key_path),
        key_path=key_path,
        allows_start=allows_start,
    )


LimitCheckFunction = Callable[[Model], Iterator[Limit]]
LIMIT_RULES: list[LimitCheckFunction] = []


def limit_rule(function: LimitCheckFunction) -> LimitCheckFunction:
    """Register a function that checks a capacity limit, so that `check_limits` calls it.

    It runs once for all loads if it reads no rate. An internal error in the rule ends only the
    rule, for every caller; see `contain_errors`.
    """

    @cached_per_swarm
    def list_limits(model: Model) -> list[Limit]:
        limits: list[Limit] = []
        with contain_errors("limit", function.__name__.removeprefix("check_")):
            for limit in function(model):
                line, _ = model.scenario.get_position(limit.key_path)
                limits.append(limit.model_copy(update={"line": line or None}))
        return limits

    @wraps(function)
    def rule(model: Model) -> Iterator[Limit]:
        return iter(list_limits(model))

    LIMIT_RULES.append(rule)
    return rule


@cached_per_model
def check_limits(model: Model) -> Sequence[Limit]:
    """Run every limit rule on a model.

    Args:
        model: The model to check. Build it with `audit=True`, because `build_model` otherwise
            raises an error for some exceeded limits before they can be counted.

    Returns:
        The limits, sorted by status from worst to best and then in the order of the rules.
    """
    peaks = list_peak_models(model)
    if len(peaks) > 1:
        found = sorted((x for each in peaks for x in check_limits(each)), key=lambda x: x.used)
        return _sort_by_status({(x.id, x.where, x.path): x for x in found}.values())
    return _sort_by_status(limit for rule in LIMIT_RULES for limit in rule(model))


def _sort_by_status(limits: Iterable[Limit]) -> list[Limit]:
    return sorted(limits, key=lambda limit: get_args(LimitStatus).index(limit.status))


def scenario_key_path_of_network(model: Model, network: str) -> PathTuple:
    """Return the path in the scenario file at which a network is defined.

    A built-in network has no definition, so the path of something that uses it is returned.
    """
    scenario = model.scenario
    if network in scenario.networks:
        return ("networks", network)
    if network == model.ingress_network:
        publishers = (port.endpoint for port in model.ports if port.mode == "ingress")
        return ("services", next(publishers, ""), "ports")
    for name, spec in scenario.services.items():
        tasks = model.services[name]
        if tasks and tasks[0].gateway_network == network:
            return ("services", name, "networks") if spec.networks else ("services", name)
    users = [
        task.endpoint
        for task in model.containers.values()
        if network in (task.gateway_network, *task.networks)
    ]
    return ("containers", users[0]) if users else ("nodes",)


def busiest_node_per_group(
    model: Model, usage_by_node: Mapping[str, float]
) -> Iterable[tuple[SwarmNode, float]]:
    """Return the node with the highest non-zero usage in each node group, with that usage."""
    busiest: dict[str, tuple[SwarmNode, float]] = {}
    for name, usage in sorted(usage_by_node.items(), key=lambda item: -item[1]):
        if usage:
            busiest.setdefault(model.nodes[name].group, (model.nodes[name], usage))
    return busiest.values()
