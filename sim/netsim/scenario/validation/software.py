"""Checks that the options given to a program are ones that its data file describes."""

from __future__ import annotations

from netsim.scenario.problems import suggest_valid_names
from netsim.scenario.programs import (
    OPTION_VALUE_ONE_PER_CORE,
    OPTION_VALUE_UNKNOWN,
    identify_endpoint,
    load_program_files,
)
from netsim.scenario.validation.collector import ProblemCollector


def check_software_options(collector: ProblemCollector) -> None:
    """Report unknown names and invalid values in `software_options` and `proxy_options`."""
    scenario = collector.scenario
    tree = collector.tree
    for name, spec in scenario.endpoints.items():
        base = scenario.get_endpoint_path(name)
        for key in getattr(spec, "proxy_options", ()):
            known = load_program_files()["traefik"]["labels"]
            if key not in known:
                path = (*base, "proxy_options", key)
                help = suggest_valid_names(key, known, "options")
                collector.report(path, "UNKNOWN_KEY", f'unknown option "{key}"', help, of_key=True)
        for key, text in spec.software_options.items():
            program = identify_endpoint(scenario, name)
            path = (*base, "software_options", key)
            known = program.facts["options"]
            # The options in a stack file are void if the scenario names another program.
            own = (tree.file, "--", tree.get_position((*base, "software"))[0])
            is_replaced = spec.software and not tree.get_position(path)[0].startswith(own)
            if key not in known and not is_replaced:
                help = suggest_valid_names(key, known, "options") if known else 'set "software"'
                problem = f'{program.name or "the program"} has no option "{key}"'
                collector.report(path, "UNKNOWN_KEY", problem, help, of_key=True)
            elif (
                key in known
                and text not in (OPTION_VALUE_ONE_PER_CORE, OPTION_VALUE_UNKNOWN)
                and program.parse_option(key, text) is None
            ):
                collector.report_mismatch(path, "BAD_VALUE", f"a valid value for {key}", text)
