"""Tells scenarios from stack files, and both from common files that users pass by mistake."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Literal

from netsim.scenario.file_scope import COMMAND_LINE, FileScope
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.text_files import read_text
from netsim.scenario.yaml_tree import parse_yaml

_HELP_FOR_CI_CONFIG_FILE = "see docs/ci.md for how to run netsim in a pipeline"
K6_SCRIPT_PATTERN = r"""(\bfrom\s+|\brequire\()["']k6[/"']"""
K6_SCRIPT_HELP = (
    'netsim reads the results of a test: run "k6 run --out json=k6.json SCRIPT", then '
    '"netsim import STACK_FILE --requests k6.json"'
)
#: The top-level keys that mark a scenario or a stack file.
_OWN_KEY_PATTERN = re.compile(r"""^["']?(netsim|extends|services|nodes)["']?\s*:""", re.MULTILINE)
#: How much of an oversized file is searched for signatures.
_MAX_SIGNATURE_CHARS = 2**16
#: The patterns that must all occur in the file, its description, and the help line.
_NON_SCENARIO_FILE_SIGNATURES: tuple[tuple[tuple[str, ...], str, str], ...] = (
    (
        (r"(?i)\A\s*<(!doctype html|html)",),
        "an HTML page",
        "open it in a browser, and pass the YAML file that describes your swarm",
    ),
    (
        (r"\A\s*\{", r'"netsim-recording": '),
        "part of a recording",
        'pass its directory to "netsim import"',
    ),
    (
        (r"\A.{1,200}\[\d\d/\w{3}/\d{4}:",),
        "an access log",
        'pass it to "netsim import STACK_FILE --requests"',
    ),
    (
        (r"\A\w+(,\w+)+\r?$",),
        "a CSV table",
        "pass the YAML file that describes your swarm",
    ),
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


def detect_file_kind(text: str) -> Literal["scenario", "stack"] | None:
    """Return the kind of input that the top-level keys of a text indicate, if any.

    Keys at the start of a line count even if the YAML is invalid, so that the right parser reports
    the error. Only JSON, flow style and indented documents have to be parsed.
    """
    keys = set(_OWN_KEY_PATTERN.findall(text))
    if not keys:
        with suppress(ScenarioError):
            root = parse_yaml(text.expandtabs(), "", []).value
            # A result has `netsim` and `services` too.
            keys = set(root) if isinstance(root, dict) and "schema" not in root else keys
    if "netsim" in keys or "extends" in keys:
        return "scenario"
    return "stack" if "services" in keys and "nodes" not in keys else None


def reject_non_scenario_file(text: str, file: str) -> None:
    """Raise `ScenarioError` if the text looks like a well-known file of another kind."""
    for patterns, description, help in _NON_SCENARIO_FILE_SIGNATURES:
        if all(re.search(pattern, text, re.MULTILINE) for pattern in patterns):
            reason = f"this looks like {description}, not a scenario or a stack file"
            raise ScenarioError([Problem(file, 1, 1, "WRONG_FILE_TYPE", "", reason, help)])


def read_scenario_or_stack_file(path: str, scope: FileScope = COMMAND_LINE) -> str:
    """Return the text of a file that should be a scenario or a stack file.

    Raises:
        ScenarioError: The file cannot be read. If it is too large and of a well-known other kind,
            such as an HTML report, the problem names the kind instead of the size.
    """
    return read_text(path, scope, on_too_large=_reject_large_file_of_other_kind)


def _reject_large_file_of_other_kind(text: str, file: str) -> None:
    if not _OWN_KEY_PATTERN.search(text):
        reject_non_scenario_file(text[:_MAX_SIGNATURE_CHARS], file)
