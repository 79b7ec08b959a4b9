"""Recognition of common files that users pass by mistake instead of a scenario or stack file."""

from __future__ import annotations

import re

from netsim.scenario.problems import Problem, ScenarioError

_HELP_FOR_CI_CONFIG_FILE = "see docs/howto/ci.md for how to run netsim in a pipeline"
K6_SCRIPT_PATTERN = r"""(\bfrom\s+|\brequire\()["']k6[/"']"""
K6_SCRIPT_HELP = (
    'netsim reads the results of a test: run "k6 run --out json=k6.json SCRIPT", then '
    '"netsim import STACK_FILE --requests k6.json"'
)
#: The patterns that must all occur in the file, its description, and the help line.
_NON_SCENARIO_FILE_SIGNATURES: tuple[tuple[tuple[str, ...], str, str], ...] = (
    (
        (r"^\s*\{", r'"schema": ', r'"workloads": '),
        "a netsim result",
        'pass it to "netsim report" or "netsim compare"',
    ),
    ((r"^sweep\s*:",), "a sweep file", 'pass it to "netsim sweep"'),
    (
        (r"^apiVersion\s*:", r"^kind\s*:"),
        "a Kubernetes manifest",
        'netsim simulates Docker Swarm; run "netsim init" to create a scenario',
    ),
    (
        (r"^\s*[\[{]", r'"(Spec|Endpoint|ServiceStatus)": '),
        "the output of docker inspect",
        'pass the JSON from "docker service inspect" and "docker node inspect" to "netsim import"',
    ),
    (
        (r"\A\s*ID:\s+\w+$", r"^(Service Mode|Hostname):\s"),
        "the output of docker inspect --pretty",
        'save it without --pretty and pass it to "netsim import"',
    ),
    ((K6_SCRIPT_PATTERN,), "a k6 script", K6_SCRIPT_HELP),
    (
        (r"\A\s*[\[{]", r'"(resourceSpans|traceI[dD])"\s*:'),
        "a file with traces",
        'pass it to "netsim import --traces"',
    ),
    (
        (r"^FROM\s+\S+", r"^(RUN|CMD|COPY|ENTRYPOINT)\s"),
        "a Dockerfile",
        "pass the stack file that runs the image",
    ),
    ((r"^scrape_configs\s*:",), "a Prometheus configuration", "pass your stack file"),
    ((r"^(stages|\.?[\w-]+)\s*:", r"^  script\s*:"), "a GitLab pipeline", _HELP_FOR_CI_CONFIG_FILE),
    ((r"^jobs\s*:", r"^(on|true)\s*:"), "a GitHub workflow", _HELP_FOR_CI_CONFIG_FILE),
    (
        (r"^[\w-]+\s*:\s*$", r"^\s+(image|build)\s*:"),
        "a version 1 Compose file",
        'add a top-level "services:" key and indent the services under it',
    ),
    (
        (r"\A(\s*(#.*)?\n)*\s*(export )?[A-Za-z_]\w*=",),
        "an environment file",
        'name it as "env_file" in a scenario that includes your stack file with "stack"',
    ),
)


def reject_non_scenario_file(text: str, file: str) -> None:
    """Raise `ScenarioError` if the text looks like a well-known file of another kind."""
    for patterns, description, help in _NON_SCENARIO_FILE_SIGNATURES:
        if all(re.search(pattern, text, re.MULTILINE) for pattern in patterns):
            reason = f"this looks like {description}, not a scenario or a stack file"
            raise ScenarioError([Problem(file, 1, 1, "WRONG_FILE_TYPE", "", reason, help)])
