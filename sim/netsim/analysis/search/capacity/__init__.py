"""Searches for the max load: the highest load that passes all checks at each of its peaks.

All loads are multiples of the current load.

- `search` has the steps of the search. Start there.
- `bound` calculates the load that must fail, so that no higher one is simulated.
- `tester` simulates a load and keeps its evidence.
- `low_precision` brackets the max load with fewer runs, if each of them is expensive.
- `crossing` estimates where the verdict changes inside a bracket.
- `interval` turns the bracket into a confidence interval.
- `result` is what the search returns, and `caveats` are the notes that qualify it.
"""

from netsim.analysis.search.capacity.bound import MAX_LOAD_FACTOR
from netsim.analysis.search.capacity.caveats import list_capacity_caveats
from netsim.analysis.search.capacity.result import MaxLoad
from netsim.analysis.search.capacity.search import MIN_FRACTION_OF_GUESS, TOLERANCE, LoadSearch

__all__ = [
    "MAX_LOAD_FACTOR",
    "MIN_FRACTION_OF_GUESS",
    "TOLERANCE",
    "LoadSearch",
    "MaxLoad",
    "list_capacity_caveats",
]
