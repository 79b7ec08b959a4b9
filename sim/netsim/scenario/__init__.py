"""What the user wrote: the scenario language, read with a place for every problem.

`load` takes a file through these, in their order:

1. `yaml_marks` makes a tree in which every value knows its line; `paths` puts the values of ``--set`` in, `series` recorded load, and
   `hostnames` the own names of nodes.
2. The classes of ``schema*`` give every word its type and unit (`units`). Where some value is wrong, `mended` goes on without it.
3. `queues`, `aliases`, `default_network` and `calls` say who is meant by a name, and `check` with ``check_*`` what no single value shows.
4. `software` fills in the habits of known programs, and `load_factor` multiplies the load.
"""

from netsim.scenario.loader import load, loads
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.root import Scenario

__all__ = ["Problem", "Scenario", "ScenarioError", "load", "loads"]
