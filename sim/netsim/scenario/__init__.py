"""The scenario language: its schema, loading and validation.

Read a file with `analysis.inputs.loading.load` (public as `netsim.load`). To learn this package,
start with `schema.root.Scenario`, then follow `loader.parse_scenario` through its steps:

1. `text_files` reads the file, and `yaml_tree` parses it into a tree in which every value knows its
   line and column.
2. `key_paths`, `load_series` and `hostnames` edit the tree: they apply overrides, read CSV files
   and resolve hostnames. `version_text` keeps 29.10 from becoming 29.1. `assumed_values` reads
   which of the resulting values are estimates.
3. The models in `schema` check the type, unit and range of each value.
4. `queues`, `aliases`, `node_selectors`, `target_names` and `default_network` resolve names, and
   `validation` checks the values against each other. Every error is a `problems.Problem`.
5. `programs` identifies what each service runs, `software_presets` fills in the defaults of known
   programs, `server_timeouts` applies their timeouts, `proxy_sizes` passes sizes through proxies,
   and `load_factor` scales the load. They rewrite the scenario with `calls`.

`call_graph` resolves each call once, and `fan_out` follows a request through that graph.
`variants` lets the copies of a scenario share their results: it gives each a reduction without the
keys in which they differ, and a function that reads a missing key is called again with more.
Each of the other modules answers one question about a scenario, which its first line names.
"""

from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.schema.root import Scenario

__all__ = ["Problem", "Scenario", "ScenarioError"]
