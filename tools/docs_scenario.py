"""Generates `docs/scenario.md`: `python -m tools.record pages`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from netsim.core.units import BIT_RATE_UNITS, DURATION_UNITS, SIZE_UNITS
from netsim.scenario.schema.distributions import DistributionForm, SizeForm
from netsim.scenario.schema.load import ArrivalsForm
from netsim.scenario.schema.root import Scenario

Schema = dict[str, Any]

INTRO = """<!-- Generated from the schema by `python -m tools.record pages`. Do not edit. -->

# Scenario reference

A scenario is a YAML file that describes a swarm, the load on it, and the thresholds that it must
meet. This page lists its keys. Each example is a complete scenario that you can pass to
`netsim check`. For completion in your editor, `netsim schema` prints the JSON Schema.

Most scenarios need only the [core keys](write-a-scenario.md). Keys that are marked as
[experimental](write-a-scenario.md#experimental-features) may still change. Keys that describe the
inside of one program or library are [set by presets](preset-keys.md).

Top-level keys that begin with `x-` are ignored, as in Compose, except for `x-netsim`. To share
settings, define `x-app: &app {replicas: 3}`, and write `web: {<<: *app}` under `services`.

Quantities always need a unit:

| Type | Examples |
|---|---|
| duration | `250us`, `5s`, `1m30s` |
| bit rate | `800Mbit`, `10Gbit` |
| size | `1500B`, `64KiB` (powers of 1024), `64kB` (powers of 1000) |
| memory | `512M`, `8GiB` (always powers of 1024, as in Docker) |
| rate | `1000/s`, `30/m` |
| fraction | `0.001`, `0.1%` |
| name | `web`, `db_1`: up to 63 letters, digits, hyphens and underscores |"""

_MANAGER = "nodes:\n  manager: {role: manager}\n"
_CLUSTER = f"{_MANAGER}  worker: {{count: 3}}\n"
_WEB = 'services:\n  web: {replicas: 3, ports: ["8080:80"]}\n'
_USERS = 'load:\n  users: {from: outside, to: "web:8080", rate: 100/s}\n'


class ReferenceSection(NamedTuple):
    """A section of the page.

    Attributes:
        title: The heading.
        example: A scenario without its first line, `netsim: 1`.
        tables: The heading of each table, by the name of the model that it documents.
    """

    title: str
    example: str
    tables: dict[str, str]


SECTIONS = (
    ReferenceSection(
        "Run settings",
        f"name: shop\nduration: 30s\nruns: 3\nprecision: 5%\n{_MANAGER}",
        {"Scenario": "Top-level keys"},
    ),
    ReferenceSection(
        "Assumed values",
        f"""\
{_MANAGER}services:
  web: {{work: {{cpu: 10ms}}}}
assumed:
  services.web.work.cpu: {{value: 10ms, range: [1ms, 100ms], reason: The program is unknown.}}
""",
        {"AssumedSpec": "Estimate"},
    ),
    ReferenceSection(
        "Nodes",
        """\
swarm: {engine: "28.5"}
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker:
    count: 4
    cores: 8
    memory: 16GiB
    nic: {rate: 25Gbit, mtu: 9000}
    labels: {zone: [a, b]}
  cloud: {count: 2, machine: aws/c5.xlarge}
""",
        {
            "NodeGroup": "Node group",
            "ResolverSpec": "Resolver",
            "FirewallSpec": "Firewall",
            "PublicNetworkSpec": "Public network",
            "NodeSysctls": "Node sysctls",
            "NicSpec": "NIC",
            "BondSpec": "Bond",
            "Burst": "Burst credit",
            "Hypervisor": "Hypervisor",
            "SwarmSpec": "Swarm settings",
            "ClusterStore": "Cluster store",
        },
    ),
    ReferenceSection(
        "Networks",
        f"""{_CLUSTER}\
networks:
  backend: {{driver: overlay, encrypted: true, subnet: 10.20.0.0/23}}
services:
  db:
    networks:
      backend: {{aliases: [database]}}
""",
        {"NetworkSpec": "Network"},
    ),
    ReferenceSection(
        "Services",
        f"""{_CLUSTER}\
services:
  web:
    image: {{name: "shop/web:2", startup_time: 2s, shutdown_time: 1s}}
    replicas: 4
    ports: ["8080:80"]
    placement: {{constraints: [node.role == worker]}}
    resources: {{limits: {{cpus: 0.5, memory: 512M}}}}
    healthcheck: {{interval: 5s}}
    update_config: {{parallelism: 2, order: start-first}}
containers:
  probe: {{node: worker-1}}
""",
        {
            "ServiceSpec": "Service",
            "Image": "Image",
            "PublishedPortSpec": "Port",
            "ContainerPortSpec": "Container port",
            "Placement": "Placement",
            "Resources": "Resources",
            "ResourceAmounts": "Resource amounts",
            "Ulimits": "Ulimits",
            "Sysctls": "Sysctls",
            "MemoryUse": "Memory use",
            "Healthcheck": "Health check",
            "RestartPolicy": "Restart policy",
            "UpdateConfig": "Update config",
            "Autoscale": "Autoscaling",
            "ScaleTarget": "Autoscaling target",
            "Ipvs": "IPVS",
            "ContainerSpec": "Container",
            "ExtensionSpec": "x-netsim",
        },
    ),
    ReferenceSection(
        "Work and calls",
        f"""{_CLUSTER}\
queues:
  orders: {{at: broker, size: 10000}}
services:
  web:
    work: {{cpu: {{lognormal: {{mean: 3ms, cv: 1}}}}, workers: 8}}
    calls:
      - {{to: db, share: 10%, timeout: 1s, retries: {{max: 2, backoff: 50ms}}}}
    routes:
      /browse: {{share: 90%}}
      /order: {{work: {{cpu: 8ms}}, calls: [{{to: db}}, {{publish: orders}}]}}
  db: {{work: {{cpu: 1ms, io_wait: 2ms}}}}
  broker: {{}}
  packer: {{consume: orders, work: {{cpu: 20ms}}}}
""",
        {
            "WorkSpec": "Work",
            "SpareWorkers": "Spare workers",
            "Recycling": "Recycling",
            "CallSpec": "Call",
            "RouteSpec": "Route",
            "RouteWork": "Route work",
            "ConnectionPolicy": "Connection",
            "KeepaliveSpec": "Keepalive",
            "ReconnectSpec": "Reconnection",
            "RetrySpec": "Retries",
            "ActiveCheck": "Active health check",
            "ConcurrencyLimit": "Concurrency limit",
            "RateLimit": "Rate limit",
            "PassiveCheck": "Passive health check",
            "DnsSpec": "DNS",
            "ReplicaSetSpec": "Replica set",
            "QueueSpec": "Queue",
            "RedeliverySpec": "Redelivery",
            "DistributionForm": "Distribution",
            "Exponential": "Exponential",
            "Lognormal": "Lognormal",
            "Uniform": "Uniform",
            "SizeForm": "Size distribution",
            "ExponentialSize": "Exponential size",
            "LognormalSize": "Lognormal size",
            "UniformSize": "Uniform size",
        },
    ),
    ReferenceSection(
        "Load",
        f"""{_CLUSTER}{_WEB}\
load:
  visitors:
    from: outside
    to: "web:8080"
    rate: {{poisson: [[0s, 100/s], [60s, 400/s]]}}
    response_size: 12KiB
    connection: {{pool: 50}}
    timeout: 2s
  staff: {{from: outside, to: "web:8080", users: 20, think_time: 5s}}
  backup: {{from: web, to: outside, bulk: 1GiB, flows: 4, start: 10s}}
""",
        {
            "WorkloadSpec": "Workload",
            "ArrivalsForm": "Rate",
            "LognormalGaps": "Lognormal arrivals",
            "SessionSpec": "Session",
            "MeasuredLoad": "Measured load",
            "MeasuredLatency": "Measured response times",
        },
    ),
    ReferenceSection(
        "Faults and operations",
        f"""{_CLUSTER}{_WEB}\
faults:
  - {{at: 10s, crash: worker-1, for: 30s}}
  - {{at: 20s, link: worker-2, loss: 1%, for: 5s}}
operations:
  - {{at: 30s, scale: {{web: 6}}}}
  - {{at: 40s, update: {{web: {{image: "web:2"}}}}}}
""",
        {"FaultSpec": "Fault", "OperationSpec": "Operation"},
    ),
    ReferenceSection(
        "Thresholds",
        f"""{_CLUSTER}{_WEB}{_USERS}\
faults: [{{at: 10s, crash: worker-1}}]
thresholds:
  - users.latency.p99 < 200ms     # Workload: latency, errors, throughput, outage, ...
  - users.errors < 5%
  - nodes.worker-*.cpu < 80%      # Node: cpu, nic_tx, nic_rx
  - bottleneck.utilization < 80%  # The busiest resource: utilization, headroom
  - failover.recovery_time < 30s  # Fault: node_down, replaced, recovery_time, ...
""",
        {},
    ),
    ReferenceSection(
        "Clients and load balancer",
        f"""{_CLUSTER}\
outside:
  clients: 500
  rtt: 40ms
  load_balancer:
    nodes: [worker-1, worker-2]
    healthcheck: {{interval: 2s, failures: 3}}
""",
        {
            "OutsideSpec": "Outside",
            "LoadBalancerSpec": "Load balancer",
            "LoadBalancerHealthcheck": "Load balancer health check",
            "VrrpSpec": "VRRP",
            "TrackScript": "Track script",
        },
    ),
    ReferenceSection(
        "External services",
        """\
nodes:
  node: {role: manager, resolver: {latency: 1ms, qps: 1024}}
external:
  payments: {rtt: 30ms, response_time: 200ms, addresses: 2}
services:
  web:
    calls: [{to: payments, share: 5%, timeout: 3s}]
""",
        {
            "ExternalSpec": "External service",
            "ExternalRateLimit": "External rate limit",
            "NatGatewaySpec": "NAT gateway",
            "TcpBuffers": "TCP buffers",
            "TrafficPrices": "Traffic prices",
        },
    ),
    ReferenceSection(
        "Availability",
        """\
nodes:
  node: {role: manager, count: 3}
services:
  web: {replicas: 3}
availability:
  node: {mtbf: 365d, mttr: 1h}
  update: {every: 7d}
""",
        {
            "AvailabilitySpec": "Rates of events",
            "FailureRate": "Failure rate",
            "OperationRate": "Operation rate",
        },
    ),
    ReferenceSection(
        "Physical network",
        """\
nodes:
  manager: {role: manager, labels: {rack: a}}
  worker: {count: 8, labels: {rack: [a, b]}}
fabric:
  leaf_spine: {spines: 2, uplink: 40Gbit}
""",
        {
            "FabricSpec": "Fabric",
            "LeafSpine": "Leaf-spine",
            "Wan": "WAN",
            "Vlan": "VLAN",
            "UnderlaySpec": "Underlay",
        },
    ),
)
HEADING_BY_MODEL = {model: title for section in SECTIONS for model, title in section.tables.items()}
#: The keys that describe the inside of one program or library, and have a separate page.
PRESET_KEYS = {
    "WorkSpec": ("reclaim_at",),
    "CallSpec": (
        "distinct_choices",
        "shared_counts",
        "approximates",
        "max_backends",
        "ignore_disconnect",
    ),
    "ConnectionPolicy": ("on_error", "detect_close", "on_timeout", "timeout_from"),
    "RedeliverySpec": ("sweep_chance",),
    "DnsSpec": ("min_interval", "aaaa"),
    "ReplicaSetSpec": ("failover_after_exit", "announcement", "resumes_after_update", "steps_down"),
    "SessionSpec": ("first_backoff", "stop_on"),
}

#: The name of each string type, by a fragment that occurs only in its pattern.
_TYPE_BY_PATTERN_FRAGMENT = {
    "(ps|ns|us": "duration",
    "KiB": "size",
    "kKmMgGtT": "memory",
    "bit(/s)": "bit rate",
    "*/ *(s|m|h)": "rate",
    "(h|month)": "price",
    "([GT]i?B)": "price per GB",
    "%$": "fraction",
    "{3}/[0-9]": "subnet",
    "{0,61}": "name",
    "[cC][sS][vV]": "CSV file",
}
_BINARY_UNITS = {unit: size for unit, size in SIZE_UNITS.items() if "i" in unit or unit == "B"}
_UNITS_BY_TYPE = {
    # Go, and therefore Docker, has no unit for days.
    "duration": {unit: ps for unit, ps in DURATION_UNITS.items() if unit.isascii() and unit != "d"},
    "bit rate": BIT_RATE_UNITS,
    "size": _BINARY_UNITS,
    "memory": _BINARY_UNITS,
}


def render_page() -> str:
    """Return the page as Markdown."""
    models = load_models()
    blocks = [INTRO]
    for section in SECTIONS:
        blocks += [f"## {section.title}", f"```yaml\nnetsim: 1\n{section.example}```"]
        for name, heading in section.tables.items():
            model = models[name]
            keys = [key for key in model["properties"] if key not in PRESET_KEYS.get(name, ())]
            blocks += [f"### {heading}", model["description"], format_table(model, keys)]
    return "\n\n".join(blocks) + "\n"


def load_models() -> dict[str, Schema]:
    """Return the schema of the long form of each model that has a table."""
    root = Scenario.model_json_schema(by_alias=True)
    models = {**root["$defs"], "Scenario": root}
    # These forms are inlined wherever they are used, so they have no definition.
    models |= {
        form.__name__: form.model_json_schema()
        for form in (ArrivalsForm, DistributionForm, SizeForm)
    }
    long_forms = {}
    for name in HEADING_BY_MODEL:
        forms = (models[name], *models[name].get("anyOf", ()))
        long_forms[name] = next(form for form in forms if form.get("properties"))
    return long_forms


def format_table(model: Schema, keys: Iterable[str]) -> str:
    """Return the Markdown table of some keys of a model."""
    lines = ["| Key | Type | Default | Description |", "|---|---|---|---|"]
    for key in keys:
        field = model["properties"][key]
        default = "**required**" if key in model.get("required", ()) else _format_default(field)
        description = field["description"].replace("|", "\\|")
        lines.append(f"| `{key}` | {_describe_type(field)} | {default} | {description} |")
    return "\n".join(lines)


def _describe_type(schema: Schema) -> str:
    if "$ref" in schema or ("properties" in schema and "title" in schema):
        heading = HEADING_BY_MODEL[schema.get("$ref", "").rpartition("/")[2] or schema["title"]]
        return f"[{heading}](#{heading.lower().replace(' ', '-')})"
    kind = schema.get("type")
    if "anyOf" in schema or isinstance(kind, list):
        forms = schema.get("anyOf") or [{**schema, "type": name} for name in schema["type"]]
        names = dict.fromkeys(_describe_type(form) for form in forms if form.get("type") != "null")
        return "fraction" if "fraction" in names else " or ".join(names)
    if "enum" in schema or "const" in schema:
        return ", ".join(f"`{value}`" for value in schema.get("enum") or [schema["const"]])
    if kind == "array":
        return f"list of {_describe_type(schema['items'])}"
    if kind == "object":
        values = [*schema.get("patternProperties", {}).values(), schema.get("additionalProperties")]
        if "properties" in schema or not isinstance(values[0], dict):
            return (
                f"`{{{', '.join(schema['properties'])}}}`" if "properties" in schema else "mapping"
            )
        return f"mapping of names to {_describe_type(values[0])}"
    if "minimum" in schema and schema["maximum"] < 10**9:
        return f"{kind} ({schema['minimum']:,} to {schema['maximum']:,.10g})"
    pattern = schema.get("pattern", "")
    return next(
        (name for part, name in _TYPE_BY_PATTERN_FRAGMENT.items() if part in pattern), f"{kind}"
    )


def _format_default(schema: Schema) -> str:
    """Format a default in scenario notation, or as a dash if it is empty or has its own table."""
    value = schema.get("default")
    units = _UNITS_BY_TYPE.get(_describe_type(schema))
    if isinstance(value, dict) and "kind" in value:
        units = _UNITS_BY_TYPE["size" if value["is_size"] else "duration"]
        value = value["mean"]
    if isinstance(value, dict) and "pool" in value:
        return f"`{{pool: {value['pool']}}}`" if value["pool"] else "`new`"
    if value in (None, []) or isinstance(value, dict):
        return "-"
    if isinstance(value, list):
        return f"`[{', '.join(value)}]`"
    if units is None:
        return f"`{value:g}`" if isinstance(value, float) else f"`{str(value).lower()}`"
    if value == 0:
        return "`0s`" if "s" in units else "`0B`"
    unit = max((unit for unit in units if value % units[unit] == 0), key=units.__getitem__)
    return f"`{value // units[unit]}{unit}`"


if __name__ == "__main__":
    print(render_page(), end="")
