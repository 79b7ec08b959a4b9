"""Chooses the causes of an event's harm for which remedies are tried."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from netsim.analysis.capacity.diagnosis import MIN_CAUSE_SHARE
from netsim.core.cause import Cause, get_cause_kind, has_trait
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.failovers import FailoverMetrics
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.problems import format_key_path


def choose_cause_to_fix(event: ExplainedEvent) -> Cause | None:
    """Return what kept the swarm from recovering if that has remedies, or else the first cause."""
    lasting = event.outcome_cause
    first = event.cause
    if lasting and first and (lasting.code, first.code) == ("backlog", "stale_backends"):
        return first  # Requests to an unused address pile up until they time out.
    if lasting and first and lasting.code == first.code:
        return first  # Of several services that stay down, requests fail because of this one.
    return lasting if lasting and get_cause_kind(lasting.code).remedies else first


def list_main_causes(event: FailoverMetrics) -> list[Cause]:
    """Return the causes of an event's harm that are worth a remedy, the most important first."""
    large = (each for each in event.causes if (each.share or 0) >= MIN_CAUSE_SHARE)
    causes = [*large, *event.other_causes]
    if first := choose_cause_to_fix(event):
        causes.insert(0, first)
    return list(dict.fromkeys(causes))


def iter_event_causes(causes: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield the codes and places of an event's causes, and what can be behind them."""
    for code, where in causes:
        if has_trait(code, "queue"):
            yield "unserved", where
        yield code, where


def iter_phase_settings(event: ExplainedEvent) -> Iterator[tuple[str, str]]:
    """Yield the setting behind the longest phase of an outage, and its service if it has one."""
    setting = event.longest_phase.setting if event.longest_phase else None
    if setting:
        section, name, *keys = parse_key_path(setting)
        yield (format_key_path(keys), str(name)) if section == "services" else (setting, "")
