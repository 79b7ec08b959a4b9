"""Helpers for the tests of the limit rules."""

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits
from netsim.network.model.entities import Model
from netsim.report.messages import render

#: Eight nodes and ten containers on a /27. The format argument is web's update parallelism.
SHOP = """nodes:
  m: {role: manager, count: 3}
  w: {count: 5}
networks:
  shop: {subnet: 10.9.0.0/27, attachable: true}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["8080:80"]
    update_config: {order: start-first, parallelism: %d}
  db: {replicas: 2, networks: [shop]}
  rr: {networks: [shop], endpoint_mode: dnsrr, update_config: {order: stop-first, parallelism: 9}}
containers:
  probe: {node: w-5, networks: [shop]}
"""


def model_of(text: str) -> Model:
    """Build the model of a scenario without its version line, even if it exceeds a limit."""
    return build_model(loads("netsim: 1\n" + text), audit=True)


def find_limits(text: str, limit_id: str) -> list[Limit]:
    """Return a scenario's limits of one kind, and check that their messages can be rendered."""
    limits = [limit for limit in check_limits(model_of(text)) if limit.id == limit_id]
    for limit in limits:
        assert render(limit.title) != limit_id, "the catalog has no title"
        assert all(render(message) for message in (limit.detail, limit.fix) if message)
    return limits


def find_limit(text: str, limit_id: str, where: str = "") -> Limit:
    """Return the only limit of one kind whose location starts with `where`."""
    (limit,) = (limit for limit in find_limits(text, limit_id) if limit.where.startswith(where))
    return limit


def usage(limit: Limit) -> tuple[float, float | None, str]:
    """Return a limit's usage, maximum and status."""
    return limit.used, limit.max, limit.status
