"""What keeps answers from coming though nothing is full: time-outs, look-ups that get lost, packets that are too large."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, suspects
from netsim.analysis.advice.bottlenecks.cpu import FAR_MORE
from netsim.core.old_formatting import duration
from netsim.core.time_units import PS_PER_S
from netsim.network.model.mtu_checks import largest_fitting_mtu, largest_packets
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.scenario.call_graph import iter_calls
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.work import DnsSpec

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

#: Below this share of failures a time-out is chance, not a limit.
FEW = 0.01
#: How full such a suspect counts: it has no size of its own, and comes behind what is full.
NO_SIZE = 0.5
#: So many times as long are time-outs that are tried, until one is long enough.
LONGER = (4, 16, 64)


def _failed(trial: Trial, name: str, *causes: str) -> float:
    """The share of a workload's requests that ended so."""
    numbers = trial.numbers.workloads[name]
    ended = numbers.completed + numbers.failed
    return sum(numbers.errors.get(cause, 0) for cause in causes) / ended if ended else 0.0


@suspects
def time_outs(trial: Trial) -> Iterator[Suspect]:
    """A client or a caller that gives up before answers come."""
    for name, load in trial.scenario.load.items():
        if load.timeout is not None and _failed(trial, name, "timeout") > FEW:
            yield _time_out(
                name, ("load", name, "timeout"), load.timeout, f"the time-out of {name}"
            )
    if any(
        _failed(trial, name, "timeout", "refused", "reset") > FEW for name in trial.scenario.load
    ):
        for name, service in trial.scenario.services.items():
            for way, call in iter_calls(service):
                if call.timeout is not None:
                    text = f"the time-out of {name} for {call.to}"
                    yield _time_out(name, ("services", name, *way, "timeout"), call.timeout, text)


def _time_out(where: str, path: PathTuple, now_ps: int, text: str) -> Suspect:
    changes = [
        Change.to(
            path,
            times * now_ps,
            f"{duration(times * now_ps / PS_PER_S)} as {text} (now {duration(now_ps / PS_PER_S)})",
            f"{times * now_ps / PS_PER_S:g}s",
        )
        for times in LONGER
    ]
    return Suspect(
        "timeout",
        where,
        text,
        NO_SIZE,
        {path: now_ps * FAR_MORE * FAR_MORE},
        tuple(changes),
        plural=False,
        short=True,
    )


@suspects
def lookups(trial: Trial) -> Iterator[Suspect]:
    """Queries that get lost, and are sent again after seconds (`insert_race`); who keeps answers asks seldom."""
    races = any(node.profile.kernel["insert_race"] for node in trial.model.nodes.values())
    lost_ps = sum(
        float(record.workloads[name].parts[:, COMPONENT_INDEX["dns.retry"]].sum())
        for record in trial.records
        for name in trial.scenario.load
    )
    if (
        not lost_ps
        and not races
        and not any(_failed(trial, name, "dns") > FEW for name in trial.scenario.load)
    ):
        return
    asking: dict[PathTuple, str] = {
        ("services", name, *way, "dns"): name
        for name, service in trial.scenario.services.items()
        for way, call in iter_calls(service)
        if not call.dns.cache
    }
    values: dict[PathTuple, Any] = dict.fromkeys(asking, DnsSpec(cache=True))
    if values:
        names = list(dict.fromkeys(asking.values()))
        words = {format_key_path(path): "{cache: true}" for path in values}
        change = Change(values, words, f"{' and '.join(names)} keep answers of DNS")
        yield Suspect(
            "dns",
            names[0],
            f"the look-ups of {' and '.join(names)}",
            NO_SIZE,
            values,
            (change,),
            lost=True,
        )


@suspects
def packets(trial: Trial) -> Iterator[Suspect]:
    """Full packets that a card or the fabric between does not take."""
    scenario = trial.scenario
    for sent in largest_packets(trial.model):
        if not sent.is_oversize:
            continue
        takes, name = sent.node.effective_mtu_bytes, sent.plan.name
        most = max(spec.nic.mtu for spec in scenario.nodes.values())
        relief: dict[PathTuple, Any] = {
            ("nodes", group, "nic", "mtu"): most for group in scenario.nodes
        }
        relief["fabric", "mtu"] = None
        changes = []
        if name in scenario.networks:
            fits = largest_fitting_mtu(sent)
            path: PathTuple = ("networks", name, "mtu")
            changes.append(Change.to(path, fits, f"an MTU of {fits} for the network {name}"))
        whose = max(scenario.load, key=lambda load: _failed(trial, load, "mtu", "timeout"))
        text = f"packets of {whose} with {sent.size_bytes} B on the network {name}, of which {sent.node.name} takes {takes},"
        yield Suspect("mtu", whose, text, NO_SIZE, relief, tuple(changes), lost=True)
