"""Combines a proxy, servers, data stores and workers into the stack file of a seed."""

from __future__ import annotations

import itertools
import json
import posixpath
import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import yaml

from netsim.scenario.programs import DATA_STORE_ROLES
from tools.stacks.deployment import deploy, publish, store_data
from tools.stacks.presets import (
    Service,
    Setting,
    build_service,
    draw_setting,
    get_role,
    list_options,
    load_catalog,
    render,
)

STACK_FILE = "stack.yml"
MAX_REPLICAS = 12
_SERVER_ROLES = ("app", "pages")
#: The options that make the services of a data store a cluster.
_MEMBERSHIP_OPTIONS = ("primary", "replica_set")
_CLUSTER_SIZE = 3


@dataclass(frozen=True, slots=True)
class GeneratedStack:
    """A stack file with the files that it names.

    Attributes:
        files: The texts by relative path. `STACK_FILE` is the stack file.
        presets: The software preset that each service runs. The main server is `web`.
    """

    files: Mapping[str, str]
    presets: Mapping[str, str]

    def write(self, folder: Path) -> Path:
        """Write the files into a directory, and return the path of the stack file."""
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in self.files.items():
            (folder / name).write_text(text, encoding="utf-8")
        return folder / STACK_FILE


def generate_stack(seed: int) -> GeneratedStack:
    """Return the stack of a seed. It is valid, but it need not be well designed.

    The same seed gives the same files, until a preset or the catalog changes.
    """
    rng = random.Random(seed)
    proxy, server = choose_proxy_and_server(seed)
    services = {"web": _draw_service(rng, server, rng.randint(1, MAX_REPLICAS))}
    if rng.random() < 0.15:
        store_data(rng, services["web"], "web")
    if proxy:
        _add_proxy(rng, services, proxy)
    publish(rng, services["proxy" if proxy else "web"], 80)
    stores = dict.fromkeys(rng.choices(_list_presets(DATA_STORE_ROLES), k=rng.choice([0, 1, 1, 2])))
    addresses: dict[str, str] = {}
    for store in stores:
        addresses |= _add_store(rng, services, store)
    if rng.random() < 0.3:
        addresses |= _add_store(rng, services, rng.choice(["redis", "rabbitmq"]), is_broker=True)
        worker = rng.choice(_list_presets(("worker",)))
        services["worker"] = _draw_service(rng, worker, rng.randint(1, MAX_REPLICAS))
        services["worker"].keys["environment"] |= addresses
    if rng.random() < 0.15:
        api = rng.choice(_list_presets(("app",)))
        services["api"] = _draw_service(rng, api, rng.randint(1, MAX_REPLICAS))
        services["api"].keys["environment"] |= addresses
        addresses = {"API_URL": f"http://api:{load_catalog()[api]['port']}"}
    services["web"].keys["environment"] |= addresses
    if rng.random() < 0.25:
        _add_bystander(rng, services)
    _connect(rng, services)
    return assemble_stack(rng, services)


def choose_proxy_and_server(seed: int) -> tuple[str | None, str]:
    """Return the proxy, if any, and the main server. Consecutive seeds go through every pair."""
    pairs = _list_pairs()
    return pairs[seed % len(pairs)]


@cache
def _list_pairs() -> list[tuple[str | None, str]]:
    proxies = [None, None, *_list_presets(("proxy",))]
    pairs = list(itertools.product(proxies, _list_presets(_SERVER_ROLES)))
    random.Random(0).shuffle(pairs)
    return pairs


@cache
def _list_presets(roles: tuple[str, ...]) -> list[str]:
    """Return the presets with one of these roles, each as many times as its weight says."""
    catalog = load_catalog()
    names = [name for name in catalog if get_role(name) in roles]
    return [name for name in names for _ in range(catalog[name]["weight"])]


def _draw_settings(rng: random.Random, preset: str) -> list[Setting]:
    options = [name for name in list_options(preset) if name not in _MEMBERSHIP_OPTIONS]
    share = rng.choice([0.2, 0.6])
    return [draw_setting(rng, preset, name) for name in options if rng.random() < share]


def _draw_service(rng: random.Random, preset: str, replicas: int | None, **context: Any) -> Service:
    service = build_service(rng, preset, _draw_settings(rng, preset), **context)
    deploy(rng, service, replicas)
    return service


def _add_proxy(rng: random.Random, services: dict[str, Service], preset: str) -> None:
    web = services["web"]
    context = {
        "backend": "web",
        "backend_port": load_catalog()[web.preset]["port"],
        "is_fastcgi": web.preset == "php-fpm",
    }
    proxy = _draw_service(rng, preset, rng.choice([1, 1, 2, 3, None]), **context)
    if labels := load_catalog()[preset].get("backend_labels"):
        web.keys["deploy"]["labels"] = render(rng, labels, **context).splitlines()
        # Only a manager can list the services.
        proxy.keys["deploy"]["placement"] = {"constraints": ["node.role == manager"]}
    else:
        proxy.keys["depends_on"] = ["web"]
    services["proxy"] = proxy


def _add_store(
    rng: random.Random, services: dict[str, Service], preset: str, *, is_broker: bool = False
) -> dict[str, str]:
    """Add a data store, unless it is there, and return the variables that its clients have."""
    entry = load_catalog()[preset]
    if "needs" in entry:
        _add_store(rng, services, entry["needs"])
    if f"{preset}1" not in services:
        services |= _draw_members(rng, preset)
    hosts = [name for name, service in services.items() if service.preset == preset]
    variable = preset.upper().replace("-", "_")
    client = entry.get("client", {f"{variable}_ADDRESS": f"{hosts[0]}:{entry['port']}"})
    addresses = {key: render(rng, text, host=hosts[0], hosts=hosts) for key, text in client.items()}
    if is_broker:
        # Further tasks would be separate brokers, which `netsim check` rightly reports as an error.
        services[hosts[0]].keys["deploy"]["replicas"] = 1
        return {"BROKER_URL": next(iter(addresses.values()))}
    return addresses


def _draw_members(rng: random.Random, preset: str) -> dict[str, Service]:
    """Return the services of a data store: a single one, or the members of a cluster."""
    entry = load_catalog()[preset]
    settings = _draw_settings(rng, preset)
    membership = [name for name in list_options(preset) if name in _MEMBERSHIP_OPTIONS]
    is_cluster = bool(membership) and rng.random() < 0.5
    if is_cluster:
        settings += [draw_setting(rng, preset, name) for name in membership]
    members = {}
    for number in range(1, _CLUSTER_SIZE + 1 if is_cluster else 2):
        skipped = entry.get("followers", ()) if number == 1 else ()
        name = f"{preset}{number}"
        service = build_service(rng, preset, [x for x in settings if x.option not in skipped])
        deploy(rng, service, 1 if is_cluster else rng.choice([1, 1, 1, 1, 2, 3]))
        store_data(rng, service, name)
        members[name] = service
    if rng.random() < 0.1:
        publish(rng, members[f"{preset}1"], rng.randrange(10_000, 30_000))
    return members


def _add_bystander(rng: random.Random, services: dict[str, Service]) -> None:
    """Add a service with any other role, such as a dashboard or an exporter."""
    placed = {"proxy", "worker", *_SERVER_ROLES, *DATA_STORE_ROLES}
    roles = sorted({get_role(name) for name in load_catalog()} - placed)
    preset = rng.choice(_list_presets(tuple(roles)))
    services[preset] = _draw_service(rng, preset, rng.choice([1, None]))
    if rng.random() < 0.5:
        publish(rng, services[preset], 9999)


def _connect(rng: random.Random, services: Mapping[str, Service]) -> None:
    """Put all services on one network, or separate the proxy from what is behind the server."""
    is_split = rng.random() < 0.4
    for name, service in services.items():
        networks = {"proxy": ["front"], "web": ["front", "back"]}.get(name, ["back"])
        service.keys["networks"] = networks if is_split else ["front"]


def assemble_stack(rng: random.Random, services: Mapping[str, Service]) -> GeneratedStack:
    """Write services as a stack file that declares their networks, volumes and configs."""
    files = {}
    document: dict[str, Any] = {"services": {}, "networks": {}, "volumes": {}, "configs": {}}
    for name, service in services.items():
        keys = service.keys | {"configs": [], "volumes": list(service.keys["volumes"])}
        for target, text in service.files.items():
            file = f"{name}-{posixpath.basename(target)}"
            files[file] = text
            if rng.random() < 0.7:
                keys["configs"].append({"source": file, "target": target})
                document["configs"][file] = {"file": f"./{file}"}
            else:
                keys["volumes"].append(f"./{file}:{target}:ro")
        document["volumes"] |= {volume: {} for volume in _list_named_volumes(keys["volumes"])}
        document["networks"] |= {each: {"driver": "overlay"} for each in keys.get("networks", ())}
        document["services"][name] = _without_empty(keys)
    # The way through JSON copies shared values, which YAML would write as aliases.
    plain = json.loads(json.dumps(_without_empty(document)))
    files[STACK_FILE] = yaml.safe_dump(plain, sort_keys=False, default_flow_style=None, width=200)
    return GeneratedStack(files, {name: service.preset for name, service in services.items()})


def _list_named_volumes(mounts: Sequence[str]) -> list[str]:
    return [mount.partition(":")[0] for mount in mounts if not mount.startswith(("/", "."))]


def _without_empty(keys: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in keys.items() if value}
