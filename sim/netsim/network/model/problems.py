"""Problems of a valid scenario that appear only when its model is built."""

from __future__ import annotations

from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    format_key_path,
)
from netsim.scenario.schema.root import Scenario


class ModelError(ScenarioError):
    """The scenario is valid but cannot be deployed, for example because a subnet is full."""


class ModelProblems:
    """Collects the problems found while building a model, with their positions in the file."""

    def __init__(self, scenario: Scenario) -> None:
        """Start with an empty list of problems. `scenario` provides their file positions."""
        self.scenario = scenario
        self.problems: list[Problem] = []

    def report(self, path: PathTuple, code: str, message: str, help: str | None = None) -> None:
        """Record a problem.

        Args:
            path: The key path of the offending value.
            code: A stable identifier, such as `SUBNET_FULL`.
            message: What is wrong, in lower case and without a final period.
            help: What to do about it.
        """
        file, line, col = self.scenario.locate(path)
        self.problems.append(Problem(file, line, col, code, format_key_path(path), message, help))

    def raise_if_any(self) -> None:
        """Raise a `ModelError` with the recorded problems in file order, if there are any."""
        if self.problems:
            raise ModelError(sorted(self.problems, key=lambda problem: (problem.line, problem.col)))
