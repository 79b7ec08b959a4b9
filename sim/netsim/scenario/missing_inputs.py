"""Finds signs that a scenario lacks a limit or a call, and may pass where its swarm fails."""

from __future__ import annotations

import re
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import FINDING_DROPPED_INPUT, Finding, make_finding
from netsim.scenario.programs import OPTION_VALUE_UNKNOWN, identify_endpoint
from netsim.scenario.schema.root import Scenario

#: The settings of a preset that limit how many requests a task serves at once.
WORKER_LIMIT_KEYS = ("work.workers", "work.threads")


def find_missing_inputs(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each unknown number of workers, and each CPU time without requests."""
    for name in scenario.services:
        if option := _find_unknown_worker_option(scenario, name):
            detail = message("imported.unknown_workers", service=name, option=option)
            fix = message("imported.fix_unknown_workers", service=name, option=option)
            location = scenario.get_location(("services", name, "software_options", option))
            yield make_finding(FINDING_DROPPED_INPUT, location, detail, fix)
    given = [name for name in scenario.services if _expects_requests(scenario, name)]
    unreached = list_unreached_services(scenario) if given else []
    for name in filter(unreached.__contains__, given):
        detail = message("imported.idle_cpu_time", service=name)
        fix = message("imported.fix_idle_cpu_time", service=name)
        location = scenario.get_location(("services", name))
        yield make_finding("cpu-without-requests", location, detail, fix)


def _expects_requests(scenario: Scenario, name: str) -> bool:
    """Return whether the user has given a running service a CPU time per request."""
    spec = scenario.services[name]
    is_written = scenario.get_input_at(("services", name, "work", "cpu")) is not None
    is_assumed = any(x.is_cpu_time and x.subject == name for x in scenario.assumptions)
    if f"services.{name}.work.cpu" in scenario.overrides.set:
        return True
    runs = spec.is_global or spec.replicas
    return bool(scenario.workloads and runs and is_written and not (is_assumed or spec.consume))


def _find_unknown_worker_option(scenario: Scenario, name: str) -> str | None:
    """Return an option without whose value an application's preset sets no limit, if it has one."""
    options = scenario.services[name].software_options
    unknown = [key for key, value in options.items() if value == OPTION_VALUE_UNKNOWN]
    if not unknown:
        return None
    program = identify_endpoint(scenario, name)
    is_stated = any(
        scenario.get_input_at(("services", name, *key.split("."))) for key in WORKER_LIMIT_KEYS
    )
    if is_stated or program.role not in ("app", "worker"):
        return None
    known = {key: value for key, value in options.items() if key not in unknown}
    lost = program.compute_settings(known, 1).keys() - program.compute_settings(options, 1).keys()
    for key in filter(lost.__contains__, WORKER_LIMIT_KEYS):
        for word in re.findall(r"\w+", program.facts[key]["formula"]):
            if word in unknown:
                return str(word)
    return None
