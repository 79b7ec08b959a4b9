"""What a file looks like that is neither a scenario nor a stack file, and what to do with it."""

from __future__ import annotations

import re

from netsim.scenario.problems import Problem, ScenarioError, describe_mismatch

_BEGIN = "netsim init writes a first scenario"
#: All patterns have to be somewhere in the file.
_KINDS: tuple[tuple[tuple[str, ...], str, str], ...] = (
    (
        (r"^\s*\{", r'"schema": ', r'"workloads": '),
        "a result of netsim",
        "netsim report and netsim compare read results",
    ),
    ((r"^sweep\s*:",), "a sweep", "write netsim sweep FILE"),
    (
        (r"^apiVersion\s*:", r"^kind\s*:"),
        "a manifest of Kubernetes",
        f"netsim simulates Docker Swarm; {_BEGIN}",
    ),
    (
        (r"^\s*[\[{]", r'"(Spec|Endpoint|ServiceStatus)": '),
        "what docker inspect prints",
        "give the stack file that was deployed",
    ),
    (
        (r"^FROM\s+\S+", r"^(RUN|CMD|COPY|ENTRYPOINT)\s"),
        "a Dockerfile",
        "give the stack file that runs the image",
    ),
    ((r"^scrape_configs\s*:",), "settings of Prometheus", "give the stack file"),
    (
        (r"^(stages|\.?[\w-]+)\s*:", r"^  script\s*:"),
        "a pipeline of GitLab",
        f"docs/ci.md says how to run netsim in it; {_BEGIN}",
    ),
    (
        (r"^jobs\s*:", r"^(on|true)\s*:"),
        "a workflow of GitHub",
        f"docs/ci.md says how to run netsim in it; {_BEGIN}",
    ),
    (
        (r"^[\w-]+\s*:\s*$", r"^\s+(image|build)\s*:"),
        "a compose file of the first form",
        "put services: above, and everything under it two blanks in",
    ),
    (
        (r"\A(\s*(#.*)?\n)*\s*(export )?[A-Za-z_]\w*=",),
        "a file of variables",
        "write env_file: FILE in a scenario beside stack: docker-stack.yml",
    ),
)


def reject_foreign_file(text: str, file: str) -> None:
    """Raises `ScenarioError` if a file is something else that is well known."""
    for patterns, what, help in _KINDS:
        if all(re.search(pattern, text, re.MULTILINE) for pattern in patterns):
            raise ScenarioError(
                [
                    Problem(
                        file,
                        1,
                        1,
                        "ANOTHER_KIND",
                        "",
                        describe_mismatch("a scenario or a stack file", what),
                        help,
                    )
                ]
            )
