"""Names the options of a running service that can matter, but that its recording does not hold."""

from __future__ import annotations

from collections.abc import Mapping

from netsim.importers.command_line import CommandLine, ProgramOptions
from netsim.importers.given_options import list_given_options, select_unmodeled_options
from netsim.importers.live.redact import select_routing_labels
from netsim.importers.proxies.traefik import list_effective_labels
from netsim.importers.stack.not_modeled import is_runtime_variable
from netsim.scenario.programs import Program


def list_dropped_options(
    command: CommandLine, program: Program, options: ProgramOptions, labels: Mapping[str, str]
) -> list[str]:
    """Return the names of such flags, variables and labels. Their values can be secrets."""
    names = list(options.unreadable)
    if program.has_option_list:
        given = list_given_options(command, program)
        names += [
            each.spelling for each in select_unmodeled_options(program, given, options.values)
        ]
    for name, value in command.environment.items():
        if is_runtime_variable(name, value) and name not in options.spellings:
            names.append(name)
    recorded = select_routing_labels(labels)
    names += list_effective_labels({key: labels[key] for key in labels if key not in recorded})
    return list(dict.fromkeys(names))
