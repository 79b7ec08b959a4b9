"""The sizes of single experiments. They do not depend on the effort, or on the work spent."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache

from netsim.core.data_files import load_data_table


@dataclass(frozen=True, kw_only=True)
class Allowances:
    """How many runs an experiment of some size gets. Times are work.

    Attributes:
        experiment_s: The most for the runs of one peak, or for longer runs of an undecided load.
        search_experiment_s: The same in `fix` and `plan`.
        cheap_step_s: A refinement with at most this work does not wait for `--effort full`.
        cheap_runs_s: The runs of an experiment with at most this work are all repeated.
        load_s: A load in the search for the max load gets further runs within this work.
        bracket_s: Once its loads have taken this work, a wide bracket is enough for the time being.
        rows_s: The rows of the failure matrix get light and shared runs if they would take more.
        rare_cases_s: The work to find a run in which callers make the choices of the worst sample.
        large_scenario_events: A scenario whose runs have more events in total gets fewer or
            shorter ones. Only events count here, because no shorter run saves its setup.
        lossless_events: If the runs of an update would have more events, each batch counts as one.
        screened_tasks: Screening calculates surviving swarms until they have had this many tasks.
        ranked_tasks: The same for the ranking of limits, where nodes count too.
    """

    experiment_s: float
    search_experiment_s: float
    cheap_step_s: float
    cheap_runs_s: float
    load_s: float
    bracket_s: float
    rows_s: float
    rare_cases_s: float
    large_scenario_events: float
    lossless_events: float
    screened_tasks: int
    ranked_tasks: int

    @property
    def hold_s(self) -> float:
        """The most work for the first run of a load in the search for the max load."""
        return max(self.load_s / 2, self.cheap_step_s)

    def for_search(self) -> Allowances:
        """Return those of a command that searches until it has an answer."""
        return replace(self, experiment_s=self.search_experiment_s)


@cache
def load_allowances() -> Allowances:
    """Return the values in `data/allowances.yaml`."""
    return Allowances(
        **{name: x["value"] for name, x in load_data_table("allowances.yaml").items()}
    )
