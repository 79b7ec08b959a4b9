"""Reads stack files as `docker stack` does, so that the deployed file is the simulated one.

Read the modules in this order:

1. `loader` builds a `Stack`. It uses `scalars` and `interpolation` to read values, `compose_schema`
   to validate them, `normalize` to convert short syntax, and `merge` to combine files.
2. `programs` and `proxies` find out what each service runs and how it is configured. `translate`
   converts the stack to scenario keys, with `overlay_options` and `needs`, and `include` merges
   them into a scenario.
3. `call_graph` infers which services call each other, with help from `host_names`.
   `deploy_checks`, `lint` and `lint_storage`
   produce findings, and `not_modeled` lists the settings that the simulation leaves out.
   They draw on `conventions`, `storage`, `routing_labels` and `env_templates`.
   `health_cycles` and `closed_ports`, with `listeners`, find the services that cannot serve.
4. `importer` implements `netsim import`: `draft` estimates the missing inputs, using
   `request_path`, `entry_points`, `nodes` and `assumed_load`, and `writer` formats the scenario
   with its `assumed_entries`.

`edits` goes the other way and writes changes back into the stack files.
"""
