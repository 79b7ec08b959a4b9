"""Limits in a proxy's configuration that only a large message or a large service reaches."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model
from netsim.network.path.dns import load_dns_constants
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.problems import PathTuple
from netsim.scenario.proxy_sizes import list_original_sizes
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import CallSpec

LIMIT_PROXY_SLOTS = "proxy-slots"


@limit_rule
def check_message_sizes(model: Model) -> Iterator[Limit]:
    """Compare the largest messages of each call with what its proxy accepts.

    The size that counts is the one above which rejections alone fail the default threshold.
    """
    for path, proxy, call in iter_endpoint_calls(model.scenario):
        for kind in ("request", "response"):
            max_bytes = getattr(call, f"max_{kind}_size")
            sizes = list_original_sizes(model.scenario, path, f"{kind}_size") if max_bytes else ()
            if not sizes:
                continue
            used = round(max(each.get_quantile(1 - MAX_ERROR_RATE) for each in sizes))
            limit = make_limit(
                "message-size",
                f"{kind}s of {proxy} -> {call.to.label}",
                used,
                max_bytes,
                (*path, f"max_{kind}_size"),
                message("limit.message_size", proxy=proxy, kind=kind, used=used, max=max_bytes),
                message("limit.fix_message_size", kind=kind),
                is_hard=True,
                allows_start=True,
            )
            yield _detach_from_load(limit)


@limit_rule
def check_dns_answer_sizes(model: Model) -> Iterator[Limit]:
    """Count the tasks that fit into the DNS answer from which a client learns its backends."""
    workloads = ((("load", name), name, load) for name, load in model.scenario.load.items())
    clients: list[tuple[PathTuple, str, CallSpec | WorkloadSpec]]
    clients = [*iter_endpoint_calls(model.scenario), *workloads]
    for path, proxy, call in clients:
        for target in call.to.members if call.dns.max_answer_size else ():
            if not _resolves_to_tasks(model, target):
                continue
            constants = load_dns_constants()._replace(udp_bytes=call.dns.max_answer_size or 0)
            maximum = constants.max_udp_records(target.host)
            planned, possible = _count_tasks(model, target.name)
            used = planned if planned > maximum else possible
            figures = {"used": used, "max": maximum, "size_bytes": call.dns.max_answer_size}
            limit = make_limit(
                "dns-answer",
                f"{proxy} -> {target.host}",
                used,
                maximum,
                (*path, "dns", "max_answer_size"),
                message("limit.dns_answer", proxy=proxy, service=target.name, **figures),
                message("limit.fix_dns_answer"),
                is_hard=planned > maximum,
                allows_start=True,
            )
            yield _detach_from_load(limit)


@limit_rule
def check_backend_slots(model: Model) -> Iterator[Limit]:
    """Compare the tasks behind a proxy with the number of backends that it has room for."""
    for path, proxy, call in iter_endpoint_calls(model.scenario):
        for target in call.to.members:
            if call.max_backends and _resolves_to_tasks(model, target):
                yield _check_slots(model, path, proxy, target.name, call.max_backends)


def _check_slots(model: Model, path: PathTuple, proxy: str, service: str, slots: int) -> Limit:
    used, _ = _count_tasks(model, service)
    limit = make_limit(
        LIMIT_PROXY_SLOTS,
        f"{proxy} -> {service}",
        used,
        slots,
        (*path, "max_backends"),
        message("limit.proxy_slots", proxy=proxy, service=service, used=used, max=slots),
        message("limit.fix_proxy_slots"),
        near_fraction=1,
    )
    return _detach_from_load(limit)


def _resolves_to_tasks(model: Model, target: Target) -> bool:
    spec = model.scenario.services.get(target.name)
    return spec is not None and (target.is_tasks or spec.endpoint_mode == "dnsrr")


def _count_tasks(model: Model, service: str) -> tuple[int, int]:
    """Return the most tasks that the scenario gives a service, and the most that it allows."""
    spec = model.scenario.services[service]
    scaled = (each.replicas_by_service.get(service, 0) for each in model.scenario.operations)
    planned = max([len(model.services[service]), *scaled])
    return planned, max(planned, spec.autoscale.max if spec.autoscale else 0)


def _detach_from_load(limit: Limit) -> Limit:
    """Say that more load does not bring a limit closer."""
    return limit if limit.usage > 1 else limit.model_copy(update={"load_share": 0.0})
