"""A fuzzer that mutates real input files: `python -m tools.fuzz FILE... --seconds 60 --out DIR`.

Read the modules in this order: `schema_values` generates values that the scenario schema allows,
`mutations` changes a file, `harness` runs netsim on it in a child process and classifies the
outcome, and `shrinking` minimizes an input that causes a failure.
"""
