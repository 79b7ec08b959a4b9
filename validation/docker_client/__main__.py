"""Deploys generated stacks to a mock engine, and lists those that netsim reads differently.

python -m validation.docker_client 0 500
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml

from netsim.analysis.inputs.loading import loads
from netsim.api.check import check
from netsim.importers.live.api_models import build_swarm
from netsim.importers.live.as_stack import convert_swarm_to_stack
from netsim.importers.stack.importer import ImportedStack, import_parsed_stack, import_stack
from netsim.scenario.findings import FINDING_WILL_NOT_DEPLOY
from netsim.scenario.programs import identify_endpoint
from validation.docker_client.engine import MockEngine, serve_engine
from validation.docker_client.stacks import write_stack

_STACK = "shop"


def compare_with_client(engine: MockEngine, files: list[Path]) -> list[str]:
    """Return how netsim's reading of stack files differs from what the client deploys."""
    engine.reset()
    command = ["docker", "-H", engine.url, "stack", "deploy", "--detach", "--resolve-image=never"]
    command += [*(f"--compose-file={file}" for file in files), _STACK]
    environment = {"PATH": os.environ["PATH"], "DOCKER_CONFIG": str(files[0].parent)}
    client = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    report = check(files)
    refusals = [x.detail.params for x in report.findings if x.code == FINDING_WILL_NOT_DEPLOY]
    # The client does not schedule, so it cannot show whether every task finds a node.
    problems = [each for each in report.problems if each.code != "NO_SUITABLE_NODE"]
    if client.returncode:
        is_refused = refusals or problems
        return [] if is_refused else [f"only Docker rejects it: {client.stderr.strip()[-200:]}"]
    if refusals or problems:
        return [f"only netsim rejects it: {refusals or problems}"]
    sides = import_stack(*files), _import_specs(engine)
    return list(_iter_differences("", *map(_describe, sides)))


def _import_specs(engine: MockEngine) -> ImportedStack:
    swarm = build_swarm((), engine.services, engine.networks.values(), lambda key: (key, {}))
    return import_parsed_stack(convert_swarm_to_stack(swarm))


def _describe(imported: ImportedStack) -> dict[str, Any]:
    """Return the validated services and networks of an import, with all defaults filled in."""
    document = {
        "netsim": 1,
        "nodes": imported.draft.nodes,
        "networks": imported.networks,
        "services": imported.services,
    }
    for name, service in imported.services.items():
        service["image"]["name"] = service["image"]["name"].removesuffix(":latest")
        for key, attachment in service["networks"].items():  # The client adds the service's name.
            aliases = sorted(set((attachment or {}).get("aliases", ())) - {name})
            service["networks"][key] = {"aliases": aliases}
    scenario = loads(yaml.safe_dump(document))
    data = {
        key: {name: dict(spec) for name, spec in getattr(scenario, key).items()}
        for key in ("services", "networks")
    }
    for name, service in data["services"].items():  # A recording names each program.
        service["software"] = identify_endpoint(scenario, name).name
    stopped = {each.subjects for each in imported.findings if each.code == "healthcheck-invalid"}
    return data | {"stopped": stopped}


def _iter_differences(path: str, file: Any, spec: Any) -> Iterator[str]:
    if hasattr(file, "model_fields_set") and type(file) is type(spec):
        yield from _iter_differences(path, dict(file), dict(spec))
    elif isinstance(file, dict) and isinstance(spec, dict):
        for key in file | spec:
            yield from _iter_differences(f"{path}.{key}", file.get(key), spec.get(key))
    elif file != spec:
        yield f"{path}: {file!r} from the file, {spec!r} from the spec"


def compare_seed(engine: MockEngine, seed: int) -> list[str]:
    """Return the differences for one generated stack."""
    with TemporaryDirectory() as folder:
        return compare_with_client(engine, write_stack(seed, Path(folder)))


def main(first: int, end: int) -> int:
    """Print the differences for a range of seeds, and return 1 if there are any."""
    misses = 0
    with serve_engine() as engine:
        for seed in range(first, end):
            differences = compare_seed(engine, seed)
            misses += bool(differences)
            print("".join(f"{seed} {each}\n" for each in differences), end="")
    print(f"{end - first - misses} of {end - first} stacks agree with the client")
    return int(misses > 0)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
