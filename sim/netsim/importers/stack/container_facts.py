"""Collects what was learned about a service's container, with the file and line of each fact."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import NamedTuple

from netsim.core.messages import message
from netsim.core.portability import make_relative_path
from netsim.importers.command_line import match_command
from netsim.importers.repository.dockerfile import Setting
from netsim.importers.repository.files import Location
from netsim.importers.repository.stopping import (
    StopBehavior,
    find_exit_code,
    find_stop_behavior,
    name_signal,
)
from netsim.importers.stack.conventions import is_one_shot
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_base_software,
    identify_service,
    read_config_files,
    read_service_options,
)
from netsim.importers.stack.service import StackService
from netsim.scenario.assumptions import Guess
from netsim.scenario.findings import FINDING_DROPPED_INPUT, Finding, make_finding
from netsim.scenario.guesses import STOP_VALUES
from netsim.scenario.health_commands import is_health_command_unknown
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.missing_inputs import WORKER_LIMIT_KEYS
from netsim.scenario.problems import format_key_path
from netsim.scenario.programs import (
    OPTION_VALUE_UNKNOWN,
    identify_program,
    list_program_and_ancestors,
)


class ContainerFact(NamedTuple):
    """A fact such as the "program" or its "workers". A value is never free text from a file."""

    name: str
    value: int | str
    file: str
    line: int


def infer_stop_behavior(service: StackService) -> StopBehavior | None:
    """Return how a service's container stops, or None if its program's preset says it."""
    program = identify_service(service)
    built = service.built_image
    signal = service.stop_signal
    if built and not signal and "stop_signals" in program.facts:
        # Only the program's own image sets the signal that it needs.
        is_own = identify_base_software(service)[0] in list_program_and_ancestors(program.name)
        signal = None if is_own else Setting(["TERM"], built.location)
    if not signal and not service.process.parents:
        return None
    settings = program.compute_settings(read_service_options(service).values, cores=1)
    is_custom = program.role == "app" and program.product in ("", "python")
    shutdown = settings.get("image.shutdown_time", "never" if is_custom else "")
    return find_stop_behavior(service.process, program, signal, has_handler=shutdown != "never")


def infer_stop_exit_code(service: StackService) -> int | None:
    """Return a container's exit code after the stop signal, or None if its preset says it."""
    if not service.stop_signal and not service.process.parents:
        return None
    program = identify_service(service)
    options = read_service_options(service).values

    def compute_own_code(*, has_parent: bool) -> int:
        settings = program.compute_settings(options, cores=1, has_parent=has_parent)
        return int(settings.get("image.stop_exit_code", 0))

    stop = infer_stop_behavior(service)
    if stop and stop.outcome == "ignores":
        return None
    own_code = compute_own_code(has_parent=any(each.forwards for each in service.process.parents))
    code = find_exit_code(service.process, stop, service.stop_signal, own_code)
    if code and stop and stop.outcome == "cuts":
        return code  # The code of a preset can depend on its way of stopping.
    return None if code == compute_own_code(has_parent=False) else code


def iter_container_guesses(service: StackService, name: str) -> Iterator[Guess]:
    """Yield the guesses about commands that could not be read. `name` is that in the scenario."""
    if value := _guess_stop_below_parent(service):
        yield Guess("stop", (("services", name, "image", "shutdown_time"),), STOP_VALUES[value])
    # The checks of databases and proxies are their own tools.
    role = identify_program(service.image or "", software=identify_service(service).name).role
    if role == "app" and is_health_command_unknown(service.health_test):
        path = ("services", name, "healthcheck")
        passes = format_key_path((*path, "test")), "exit 0"
        yield Guess("check", ((*path, "calls_service"),), ("true", "false"), (passes,))


def _guess_stop_below_parent(service: StackService) -> str | None:
    """Return the guessed `shutdown_time`, if a parent process or a signal leaves it uncertain."""
    stop = infer_stop_behavior(service)
    options = read_service_options(service).values
    if stop and stop.cause == "no_handler" and identify_service(service).is_stop_guessed(options):
        return "0s"
    return "drain" if stop and stop.outcome == "unknown" else None


def list_container_facts(service: StackService) -> list[ContainerFact]:
    """Return what is known about a service's container. Paths start at the stack file."""
    folder = service.files.repository.folder
    return [
        ContainerFact(name, value, make_relative_path(file, folder), line)
        for name, value, (file, line) in _iter_facts(service)
    ]


def _iter_facts(service: StackService) -> Iterator[tuple[str, int | str, Location]]:
    process = service.process
    folder = service.files.repository.folder
    if service.build:
        dockerfile = make_relative_path(service.build.dockerfile, folder)
        yield "dockerfile", dockerfile, service.build.location
    name = identify_service(service).name
    if name not in ("", "tool"):  # The client of a data store has no preset.
        named = service.get_yaml_node_at_path(NETSIM_EXTENSION_KEY, "software")
        found = (
            process.location if match_command(process.text) else identify_base_software(service)[1]
        )
        yield "program", name, named.location if named else found
    options = read_service_options(service)
    for option, location in options.locations.items():
        yield option, options.values[option], location
    if process.parents and process.parents[0].forwards is not None:
        yield "pid_1", process.parents[0].name, process.parents[0].location
    signal = service.stop_signal
    if signal and name_signal(signal) != "SIGOTHER":
        yield "stop_signal", signal.words[0], signal.location
    if check := service.healthcheck:
        yield "healthcheck", "on" if service.has_healthcheck else "off", check.location
    for path, _ in read_config_files(service):
        yield "config", os.path.basename(path), (path, 0)


def find_container_notes(stack: Stack) -> Iterator[Finding]:
    """Yield notes on what the repository shows, and on the files that could not be read."""
    for name, service in stack.services.items():
        process = service.process
        if service.build or process.location[0] not in stack.files:
            facts = [
                message("repository.fact", name=f.name, value=f.value, file=f.file, line=f.line)
                for f in list_container_facts(service)
            ]
            evidence = service.build.evidence if service.build else None
            detail = message("repository.facts", service=name, facts=facts, evidence=evidence)
            yield from [make_finding("image-contents", service.location, detail)] if facts else []
        if process.others:
            detail = message("repository.other_programs", service=name, programs=process.others)
            yield make_finding("runtime-setting", process.location, detail)
        if not service.has_tasks or is_one_shot(service):
            continue  # It has no requests to finish.
        yield from _find_unread_worker_limit(service)
        stop = infer_stop_behavior(service)
        has_preset = "image.shutdown_time" in identify_service(service).facts
        if stop and (stop.outcome != "unknown" or stop.cause == "signal" or has_preset):
            detail = message(
                "repository.stop",
                service=name,
                outcome=stop.outcome,
                cause=stop.cause,
                name=stop.name,
            )
            is_modeled = stop.outcome != "unknown" or stop.cause != "signal"
            yield make_finding(
                "stop-signal" if is_modeled else "other-setting", stop.location, detail
            )
    yield from stack.repository.notes


def _find_unread_worker_limit(service: StackService) -> Iterator[Finding]:
    """Yield a finding if an application has no limit, but would have with a possible Dockerfile."""
    if not service.possible_builds or _limits_workers(service):
        return
    for each in filter(_limits_workers, service.possible_builds):
        assert each.build is not None
        file = make_relative_path(each.build.dockerfile, service.files.repository.folder)
        detail = message(
            "imported.unread_workers", service=service.name, file=file, key="work.workers"
        )
        fix = message("imported.fix_unread_workers", service=service.name)
        yield make_finding(FINDING_DROPPED_INPUT, service.location, detail, fix)
        return


def _limits_workers(service: StackService) -> bool:
    program = identify_service(service)
    options = read_service_options(service).values
    known = {key: value for key, value in options.items() if value != OPTION_VALUE_UNKNOWN}
    settings = program.compute_settings(known, cores=1)
    return program.role in ("app", "worker") and not settings.keys().isdisjoint(WORKER_LIMIT_KEYS)
