"""Connections: pools of clients, the ports and tables that connections take, and time-outs."""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, suspects
from netsim.analysis.advice.bottlenecks.cpu import FAR_MORE, TARGET
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.network.limits.connections import check_client_ports, check_conntrack, check_snat_ports
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.scenario.call_graph import count_calls_per_request, iter_calls, resolve_endpoint
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import iter_values_along
from netsim.scenario.schema.work import ConnectionPolicy

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

MAX_POOL = 1_000_000
#: Connections that are kept instead of new ones.
KEPT = 200
RULES = (
    (check_snat_ports, "ports", "the source ports from {}"),
    (check_client_ports, "ports", "the ports of clients from {}"),
    (check_conntrack, "conntrack", "the conntrack table of {}"),
)


def _larger(path: PathTuple, now: ConnectionPolicy, share: float, whose: str) -> Change:
    more = dataclasses.replace(now, pool=math.ceil(now.pool * max(share / TARGET, 2.0)))
    text = f"a pool of {more.pool} connections for {whose} (now {now.pool})"
    return Change.to(path, more, text, _words(more))


def _relieved(now: ConnectionPolicy) -> ConnectionPolicy:
    return dataclasses.replace(now, pool=min(MAX_POOL, max(1000, now.pool * FAR_MORE)))


@suspects
def pools_of_clients(trial: Trial) -> Iterator[Suspect]:
    """By Little's law: connections in use are requests a second times how long each has one."""
    for name, load in trial.scenario.load.items():
        if load.connection.kind != "pool" or load.bulk is not None or load.datagram is not None:
            continue
        held_ps = 0.0
        for record in trial.records:
            counted = record.workloads[name]
            seconds, rest = (int(x) for x in counted.latency[:, :2].sum(axis=0))
            held_ps += (
                seconds * PS_PER_S
                + rest
                - float(counted.parts[:, COMPONENT_INDEX["queue:connection"]].sum())
            )
            held_ps += int(counted.fates[:, 1:-1].sum()) * (
                load.timeout or 0
            )  # who fails had one until then, or waited for one
        share = held_ps / len(trial.records) / trial.records[0].duration_ps / load.connection.pool
        path: PathTuple = ("load", name, "connection")
        yield Suspect(
            "client_pool",
            name,
            f"the connection pool of {name}",
            min(1.0, share),
            {path: _relieved(load.connection)},
            (_larger(path, load.connection, share, name),),
            plural=False,
        )


@suspects
def pools_of_callers(trial: Trial) -> Iterator[Suspect]:
    """The same for the connections that a task keeps to a service that it calls."""
    stations = trial.numbers.stations
    for name, service in trial.scenario.services.items():
        tasks = trial.model.services.get(name, [])
        for way, call in iter_calls(service) if tasks else ():
            if call.connection.kind != "pool":
                continue
            rate = max(trial.rate_per_s(task.name) for task in tasks) * count_calls_per_request(
                service, call
            )
            asked = [
                stations.get(f"{one.name}/workers")
                for one in trial.model.tasks_of(resolve_endpoint(trial.scenario, call.to))
            ]
            took_s = max(
                (_residence_s(trial, one.name) for one in asked if one is not None), default=0.0
            )
            share = min(1.0, rate * took_s / call.connection.pool)
            path: PathTuple = ("services", name, *way, "connection")
            whose = f"{name} to {resolve_endpoint(trial.scenario, call.to)}"
            yield Suspect(
                "client_pool",
                name,
                f"the connections from {whose}",
                share,
                {path: _relieved(call.connection)},
                (_larger(path, call.connection, share, whose),),
            )


def _words(pool: ConnectionPolicy) -> str:
    """A pool as the scenario's language has it."""
    words = [f"pool: {pool.pool}"]
    if pool.requests is not None:
        words.append(f"requests: {pool.requests}")
    if pool.idle is not None:
        words.append(f"idle: {format_exact_duration(pool.idle)}")
    if pool.tls:
        words.append("tls: true")
    if pool.congestion != "cubic":
        words.append(f"congestion: {pool.congestion}")
    return "{" + ", ".join(words) + "}"


def _residence_s(trial: Trial, station: str) -> float:
    """How long a request is at a task, waiting for a worker included (s)."""
    records = [record.stations[station] for record in trial.records if station in record.stations]
    count = sum(one.waits for one in records)
    return (
        (sum(one.busy_ps + one.wait_sum_ps for one in records) / count / PS_PER_S) if count else 0.0
    )


@suspects
def ports_and_tables(trial: Trial) -> Iterator[Suspect]:
    """Ports and conntrack entries that new connections keep for a minute or two after they are closed: counted, since a short
    run does not fill them."""
    for rule, code, what in RULES:
        for limit in rule(trial.model):
            if not limit.max:
                continue
            *_, whose = iter_values_along(trial.scenario, limit.key_path)
            now: ConnectionPolicy = whose.connection
            kept = dataclasses.replace(now, kind="pool", pool=max(now.pool, KEPT), requests=None)
            path: PathTuple = (*limit.key_path, "connection")
            who = str(limit.key_path[1])
            text = f"{kept.pool} connections that {who} keeps instead of new ones"
            change = Change.to(path, kept, text, _words(kept))
            share = limit.used / limit.max
            yield Suspect(
                code,
                who,
                what.format(limit.where),
                share,
                {path: kept},
                (change,),
                True,
                code == "ports",
            )
