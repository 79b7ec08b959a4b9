"""Builds a scenario from a running swarm, alone or together with its stack files."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from netsim.core.messages import Renderer
from netsim.importers.live.api_models import Swarm
from netsim.importers.live.as_stack import as_stack, short_names
from netsim.importers.live.costs import put_costs
from netsim.importers.live.load import put_traffic
from netsim.importers.live.nodes import engine_of, is_known, machines_of
from netsim.importers.live.service_times import put_times
from netsim.importers.live.usage import Use, use_of_nodes, use_of_services
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.importer import Imported, import_read
from netsim.importers.stack.include import read_beside


@dataclass(slots=True)
class ImportedSwarm(Imported):
    """An imported swarm with its measurements.

    Attributes:
        usages: The resource usage by service and by node.
        missing: A sentence about each part of the data that could not be collected.
    """

    uses: tuple[dict[str, Use], dict[str, Use]] = ({}, {})
    missing: tuple[str, ...] = ()

    def to_dict(self, render: Renderer | None = None) -> dict[str, Any]:
        """Return what `netsim import --format json` prints. `render` adds the text of findings."""
        services, nodes = (
            {name: use.to_dict() for name, use in uses.items()} for uses in self.uses
        )
        measured = {"services": services, "nodes": nodes, "missing": list(self.missing)}
        return {**Imported.to_dict(self, render), "measured": measured}


def import_swarm(
    swarm: Swarm,
    *sources: str | os.PathLike[str],
    load: float | None = None,
    env_files: Sequence[str | os.PathLike[str]] = (),
    traffic: Traffic | None = None,
) -> ImportedSwarm:
    """Build a scenario from the recorded state of a swarm.

    Args:
        swarm: The recorded swarm.
        *sources: The stack files that the swarm was deployed from. The scenario then refers to
            them.
        load: The total load during the recording, in req/s.
        env_files: Files with values for the variables in the stack files.
        traffic: The requests in an access log, which give the load and response times.

    Raises:
        ScenarioError: One of the sources is not a stack file.
    """
    known = load or (traffic.busiest()[0] if traffic is not None else 0.0) or None
    files = [os.fspath(one) for one in env_files]
    stack = read_beside([os.fspath(one) for one in sources], files) if sources else as_stack(swarm)
    plain = import_read(stack, load=known, env_files=files)
    sketch = plain.sketch
    sketch.nodes, remarks = machines_of(swarm)
    sketch.guesses = [guess for guess in sketch.guesses if guess.path[0] != "nodes"]
    # The labels of the nodes are known.
    plain.notes = [note for note in plain.notes if note.code != "NEEDS_LABEL"]
    sketch.remarks = [*swarm.missing, *remarks, *sketch.remarks]
    engine = engine_of(swarm)
    if is_known(engine):
        sketch.swarm = {"engine": engine}
    else:
        sketch.remarks.append(
            f"The swarm runs Docker Engine {engine}, which netsim has no data for"
        )
    names = {
        full: plain.names.get(short, short)
        for full, short in short_names(swarm, list(swarm.services)).items()
    }
    uses = {
        names[full]: (full, use) for full, use in use_of_services(swarm).items() if full in names
    }
    if traffic is not None:
        put_traffic(sketch, traffic, load)
    put_costs(sketch, swarm, uses, traffic, known_load=load is not None)
    if traffic is not None:
        put_times(
            sketch,
            traffic,
            {names[full]: cores for full, cores in _limits(swarm).items() if full in names},
        )
    for full, count in swarm.running_tasks.items():
        deployed = swarm.services[full].get("deploy", {}).get("replicas")
        if not count and deployed and names[full] in sketch.services:
            sketch.services[names[full]]["replicas"] = 0
            sketch.remarks.append(f"{names[full]} has 0 replicas here, because none was running")
    if not sources:
        sketch.services = {
            name: {**plain.services[name], **sketch.services.get(name, {})}
            for name in plain.services
        } | {name: words for name, words in sketch.services.items() if name not in plain.services}
        sketch.networks = dict(plain.networks)
        sketch.calls = {
            name: [replace(one, line=0) for one in calls] for name, calls in sketch.calls.items()
        }
        plain.notes = [note.model_copy(update={"line": 0}) for note in plain.notes]
    return ImportedSwarm(
        stack,
        plain.graph,
        sketch,
        plain.notes,
        tuple(files),
        plain.names,
        plain.services,
        plain.networks,
        not sources,
        ({name: use for name, (_, use) in uses.items()}, use_of_nodes(swarm)),
        tuple(swarm.missing),
    )


def _limits(swarm: Swarm) -> dict[str, float]:
    """Return the CPU limit of each service that has one."""
    limits = {}
    for full, words in swarm.services.items():
        cores = words.get("deploy", {}).get("resources", {}).get("limits", {}).get("cpus")
        if cores:
            limits[full] = float(cores)
    return limits
