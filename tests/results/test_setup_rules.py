"""What a result says about its scenario: setup, assumptions, releases, findings and costs."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from types import SimpleNamespace
from typing import Any

from netsim.analysis.inputs.loading import loads
from netsim.core.messages import Message, message
from netsim.network.build import build_model
from netsim.network.limits.base import Limit
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.assumptions import list_assumptions
from netsim.results.cost import compute_monthly_cost, estimate_price
from netsim.results.docker_releases import USAGE_CHECK_BY_DOCKER_FEATURE
from netsim.results.findings import collect_findings, convert_limit_to_finding
from netsim.results.impact.health_checks import explain_health_check_timeouts, is_health_check_cause
from netsim.results.measured_load import (
    contradicts_latency,
    explain_possible_overload,
    get_client_network_time_s,
)
from netsim.results.metrics.request_path import trace_request_paths
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import EndpointRecord, RunRecord, TaskRecord
from netsim.results.scenario_summary import describe_setup
from netsim.results.schema.setup import ExternalSetup, Setup
from netsim.results.schema.summary import MonthlyCost
from tests.results.made_up import (
    S,
    make_busy_run,
    make_cause,
    make_metrics,
    make_model,
    near,
)

SHOP = """netsim: 1
description: A shop
duration: 100s
warmup: 3s
swarm: {engine: "27.5"}
nodes:
  node:
    role: manager
    count: 2
    cores: 4
    smt: 0.6
    nic: {mtu: 9000}
    price: 73 EUR/month
    labels: {rack: [a, b], site: x}
  spare:
    cores: 4
    sockets: 2
    cpu_baseline: 20%
    price: 1 USD/h
    labels: {rack: c, site: y}
    nic: {rate: 1Gbit, mtu: 9000, burst: {baseline: 8Mbit, credit: 1GB}}
fabric:
  latency: 2ms
  leaf_spine: {label: rack, spines: 2, uplink: 1Gbit}
  wan: {label: site, latency: 5ms, rate: 2Gbit}
underlay: {vpn: wireguard}
outside:
  rtt: 30ms
  clients: 7
  nat_gateway: aws
  load_balancer: {nodes: [node-1], healthcheck: {interval: 2s, failures: 4}}
external: {pay: {rtt: 40ms, response_time: 250ms, addresses: 3}}
networks: {back: {}}
queues: {mail: {at: broker}}
services:
  web:
    replicas: 2
    networks: [back]
    ports: ["80:80"]
    ipvs: {persistence: 1m}
    placement: {constraints: [node.role == manager]}
    work: {cpu: 2ms, io_wait: {uniform: {low: 1ms, high: 3ms}}, workers: 9}
    calls: [{publish: mail}, {to: pay, count: 2, wait: false}]
  broker: {networks: [back], placement: {constraints: [node.role == manager]}}
  worker: {networks: [back], consume: mail, placement: {constraints: [node.role == manager]}}
load:
  users:
    from: outside
    to: "web:80"
    rate: {poisson: [[0s, 1/s], [5s, 9/s]]}
    timeout: 2s
    request_size: 10B
    response_size: 20B
    connection: {pool: 5, tls: true}
  staff: {from: outside, to: "web:80", users: 3, think_time: 2s}
  copy: {from: web, to: broker, bulk: 1MB, flows: 2, start: 4s}
  logs: {from: web, to: broker, rate: 5/s, datagram: 300B}
  chat: {from: outside, to: "web:80", sessions: 8}
faults: [{at: 20s, steal: node-2, share: 100%, for: 3s}]
"""


@cache
def describe_shop() -> Setup:
    return describe_setup(build_model(loads(SHOP)), "fast")


def by_code(messages: Iterable[Message]) -> dict[str, dict[str, Any]]:
    return {each.code.partition(".")[2]: each.params for each in messages}


def list_features(**sections: str) -> set[str]:
    model = make_model(**sections)
    return {name for name, is_used in USAGE_CHECK_BY_DOCKER_FEATURE.items() if is_used(model)}


def test_setup_repeats_the_scenario_in_base_units() -> None:
    setup = describe_shop()

    node, spare = setup.nodes
    web, broker, _ = setup.services
    (back,) = (each for each in setup.networks if each.name == "back")
    assert (setup.description, setup.duration_s, setup.warmup_s) == ("A shop", 100, 3)
    assert (node.count, node.cores, node.smt, node.price_per_h, node.currency) == (
        2,
        4,
        0.6,
        0.1,
        "EUR",
    )
    assert (spare.role, spare.nic_bps, spare.mtu) == ("worker", 10**9, 9000)
    assert setup.external == {
        "pay": ExternalSetup(rtt_s=0.04, response_time_s=0.25, addresses=3, uses_nat_gateway=True)
    }
    assert (back.endpoints, back.groups) == (["broker", "web", "worker"], ["node"])
    assert (web.tasks, web.workers, web.callees, broker.callees) == (
        2,
        9,
        ["broker", "pay"],
        ["worker"],
    )
    assert web.cpu.params["routes"][0][1].params["mean_s"] == 0.002
    assert web.wait.params["routes"][0][1].params == {"low_s": 0.001, "high_s": 0.003}
    assert [tuple(each.params.values()) for each in web.calls] == [
        ("mail", None, 1, 1, True, False),
        (None, "pay", 2, 1, False, False),
    ]
    assert by_code(setup.fabric.params["layers"]) == {
        "leaf_spine": {"racks": 3, "spines": 2, "uplink_bps": 10**9},
        "wan": {"sites": 2, "rate_bps": 2 * 10**9, "latency_s": 0.005},
    }


def test_each_kind_of_workload_is_described() -> None:
    found = {each.name: each.description for each in describe_shop().loads}

    users, staff, copy, logs, chat = (
        found[x].params for x in ("users", "staff", "copy", "logs", "chat")
    )
    assert [users[x] for x in ("request_bytes", "response_bytes", "pool", "tls", "timeout_s")] == [
        10,
        20,
        5,
        True,
        2,
    ]
    assert users["arrivals"].params == {"process": "poisson", "points": ((0, 1), (5, 9))}
    assert (staff["arrivals"].params["users"], staff["tls"]) == (3, False)
    assert [copy[x] for x in ("source", "size_bytes", "flows", "start_s")] == ["web", 10**6, 2, 4]
    assert (logs["size_bytes"], chat["count"]) == (300, 8)


def test_plain_scenario_has_only_the_general_assumptions() -> None:
    setup = describe_setup(make_model(), "flow")

    found = by_code(setup.assumptions)

    assert found.keys() - {"unmeasured_release"} == {
        "load_balancer",
        "external_clients",
        "single_switch",
        "host_profile",
        "docker_release",
        "no_faults",
        "warmup",
        "latency",
    }
    assert (found["load_balancer"]["nodes"], found["load_balancer"]["is_default"]) == (None, True)
    assert by_code(setup.validity).keys() & {"flow_engine", "bulk", "failover"} == {"flow_engine"}
    assert (setup.external, setup.nodes[0].price_per_h) == ({}, None)


def test_each_optional_part_adds_its_assumption() -> None:
    setup = describe_shop()
    expected = {
        "load_balancer": {
            "nodes": ("node-1",),
            "check_interval_s": 2,
            "check_failures": 4,
            "is_default": False,
        },
        "external_clients": {"clients": 7, "rtt_s": 0.03},
        "external_service": {"service": "pay", "addresses": 3, "rtt_s": 0.04, "response_s": 0.25},
        "nat_gateway": {"preset": "aws", "per_node": False, "idle_s": 350},
        "several_switches": {"latency_s": 0.002},
        "vpn": {"name": "wireguard"},
        "currencies": {"currencies": ("EUR", "USD")},
        "smt": {"group": "node", "speed": 0.6},
        "cpu_credits": {"group": "spare", "baseline": 0.2},
        "numa": {"group": "spare", "sockets": 2},
        "burst_credit": {"group": "spare", "credit_bytes": 10**9, "baseline_bps": 8 * 10**6},
        "unmeasured_release": {"releases": ("27.5",)},
        "persistence": {"services": ("web",)},
        "warmup": {"warmup_s": 3},
        "control_traffic": {},
    }

    found = by_code(setup.assumptions)

    assert {
        code: {x: found[code][x] for x in params} for code, params in expected.items()
    } == expected
    assert 0.5 < found["standstill"]["stolen_fraction"] < 1
    assert found["container_cpu"]["stop_s"] == near(load_swarm_constants().stop_work_ps / S)
    assert found["gossip"]["low_bps"] <= found["gossip"]["high_bps"]
    assert by_code(setup.validity).keys() & {"flow_engine", "bulk", "failover"} == {
        "bulk",
        "failover",
    }


def test_floating_address_and_estimated_inputs_add_their_assumptions() -> None:
    model = make_model(
        outside="{load_balancer: {vrrp: {advert_int: 2s}}}",
        nodes="{node: {role: manager, count: 2, machine: aws/t3.medium}}",
        load=(
            "{users: {from: outside, to: 'web:80', rate: 9/s, timeout: 3s, connection: {pool: 5}}}"
        ),
        assumed="{services.web.work.cpu: {value: 1ms, range: [1ms, 4ms]}}",
        faults="[{at: 20s, steal: node-2, share: 50%}]",
    )

    found = by_code(list_assumptions(model, "fast"))

    assert (found["vrrp"]["advert_interval_s"], found["vrrp"]["preempts"]) == (2, True)
    assert [found["client"][x] for x in ("workloads", "pool", "timeout_s")] == [("users",), 5, 3]
    assert found["machine"]["machine"] == "aws/t3.medium"
    assert "standstill" not in found


def test_plain_scenario_uses_few_features_of_docker() -> None:
    assert list_features() == {"starts", "the routing mesh", "several managers"}
    assert list_features(
        nodes="{node: {role: manager}}",
        load="",
        operations="[{at: 1s, scale: {web: 2}}]",
        networks="{a: {encrypted: true}, b: {}}",
        services="{web: {networks: [a, b], ports: [{published: 80, target: 80, mode: host}]}}",
    ) == {"starts"}


def test_features_of_docker_are_found_where_they_are_used() -> None:
    web = (
        "{replicas: 2, ports: ['80:80'], networks: [a, b], healthcheck: {start_period: 5s},"
        " image: {name: 'traefik:3'}, placement: {preferences: [{spread: node.labels.zone}]},"
        " update_config: {failure_action: rollback, delay: 5s, monitor: 5s}}"
    )

    found = list_features(
        services=f"{{web: {web}}}",
        networks="{a: {encrypted: true}, b: {encrypted: true, internal: true}, c: {driver: bridge},"
        " d: {driver: macvlan, parent: eth0}, e: {driver: macvlan, parent: eth0}}",
        faults="[{at: 20s, link_down: node-2}]",
        operations="[{at: 1s, scale: {web: 1}}]",
    )

    assert found - list_features() == {
        "unreachable nodes",
        "stops behind the mesh",
        "health checks with a start period",
        "nodes that join",
        "several overlays",
        "tools that ask dockerd",
        "names without an answer",
        "networks that share a parent",
        "encrypted overlays",
        "several encrypted overlays",
        "user-defined bridges",
        "bridges on swarm nodes",
        "rollbacks with a long delay",
        "placement preferences",
    }


def test_features_of_docker_are_not_found_just_short_of_their_conditions() -> None:
    web = (
        "{ports: ['80:80'], networks: [a], healthcheck: {start_period: 0s},"
        " update_config: {failure_action: rollback, delay: 4s, monitor: 5s}}"
    )

    found = list_features(
        services=f"{{web: {web}}}",
        networks=(
            "{a: {}, c: {subnet: 10.9.0.0/24}, d: {driver: macvlan, parent: eth0},"
            " e: {driver: macvlan, parent: eth0.5}}"
        ),
        faults="[{at: 20s, crash: node-2}]",
    )

    assert found - list_features() == {"several overlays"}


def test_swarm_is_large_from_100_nodes_or_1000_tasks() -> None:
    def is_large(feature: str, count: int) -> bool:
        parts = dict.fromkeys(map(str, range(count)))
        return USAGE_CHECK_BY_DOCKER_FEATURE[f"many {feature}"](SimpleNamespace(**{feature: parts}))

    assert [is_large("nodes", 99), is_large("nodes", 100)] == [False, True]
    assert [is_large("tasks", 999), is_large("tasks", 1000)] == [False, True]


def test_limit_is_exceeded_only_if_its_count_is_certain_and_above_the_maximum() -> None:
    def convert(used: int, status: str = "risk", **fields: Any) -> tuple[Any, ...]:
        defaults = {"key_path": ("services", "web", "calls"), "max": 10}
        limit = Limit(
            id="conntrack",
            where="node-1",
            used=used,
            status=status,
            detail=message("impact.unexplained"),
            fix=None,
            path="",
            allows_start=True,
            **defaults | fields,
        )
        finding = convert_limit_to_finding(limit, make_model().scenario)
        return finding.severity, finding.subjects, finding.is_exceeded_limit

    assert convert(11) == ("warning", ("web",), True)
    assert (
        convert(10)
        == convert(11, is_assumed=True)
        == convert(11, max=None)
        == ("warning", ("web",), False)
    )
    assert convert(11, "exceeded", key_path=("outside", "clients")) == ("error", (), True)


def test_notes_on_firewalls_and_public_addresses_need_their_conditions() -> None:
    def list_notes(machine: str, **sections: str) -> set[str]:
        model = make_model(
            nodes=f"{{node: {{role: manager, count: 2, {machine}}}}}",
            networks="{a: {encrypted: true}}",
            external="{pay: {}}",
            services="{web: {replicas: 2, networks: [a], ports: ['80:80'], calls: [{to: pay}]}}",
            **sections,
        )
        return {x.code for x in collect_findings(model)} & {
            "needs-esp",
            "assumed-public-addresses",
            "single-point.switch",
        }

    cloud = "machine: aws/t3.medium"
    assert list_notes(cloud) == {"needs-esp", "assumed-public-addresses"}
    assert list_notes("cores: 2") == {"needs-esp"}
    assert list_notes(cloud, outside="{nat_gateway: aws}", underlay="{vpn: wireguard}") == set()


def test_traffic_to_the_internet_costs_its_packets_at_each_price() -> None:
    """A packet has room for 1,448 bytes after 52 bytes of headers."""
    model = make_model(
        nodes="{node: {role: manager, price: 1 EUR/h}}",
        outside="{nat_gateway: aws}",
        external="{pay: {}}",
        traffic_prices="{outbound: 2 EUR/GB, nat_gateway: 3 EUR/GB}",
        services=(
            "{web: {ports: ['80:80'], calls: [{to: pay, request_size: 1448B,"
            " response_size: 1449B}]}}"
        ),
        load="{users: {from: outside, to: 'web:80', rate: 5/s, response_size: 48B}}",
    )
    gb_per_byte = 10 * 730 * 3600 / 1e9

    cost = compute_monthly_cost(model, {"users": 2})

    assert [(x.caller, x.callee, x.kind, x.gb / gb_per_byte) for x in cost.calls] == [
        ("web", "pay", "nat_gateway", near(3053)),
        ("web", "pay", "outbound", near(1500)),
        ("users", "web", "outbound", near(100)),
    ]
    assert (cost.nodes, cost.traffic, cost.currency) == (
        730,
        near(gb_per_byte * (3 * 3053 + 2 * 1600)),
        "EUR",
    )
    price = estimate_price(model.scenario)
    assert (price.per_h, price.currency) == (near(1 + cost.traffic / 2 / 730), "EUR")
    assert compute_monthly_cost(make_model()) == MonthlyCost()
    assert estimate_price(make_model().scenario) is None


def measure_against_reality(measured: str, *runs: RunRecord, **sections: str) -> RunMetrics:
    load = (
        f"{{users: {{from: outside, to: 'web:80', rate: 200/s, connection: {{pool: 5}},"
        f" measured: {{{measured}}}}}}}"
    )
    return make_metrics(*runs, load=load, outside="{rtt: 50ms}", **sections)


def test_new_connections_add_round_trips_for_handshakes_and_slow_start() -> None:
    clients = [
        "connection: {pool: 5}",
        "connection: new, response_size: 14480B",
        "connection: new, response_size: 14481B",
        "connection: {requests: 1, tls: true}, response_size: 43440B",
    ]
    load = ", ".join(
        f"u{n}: {{from: outside, to: 'web:80', rate: 1/s, {each}}}"
        for n, each in enumerate(clients)
    )
    scenario = make_model(load=f"{{{load}}}", outside="{rtt: 500ms}").scenario

    assert [get_client_network_time_s(scenario, name) for name in scenario.load] == [0.5, 1, 1.5, 2]


def test_latency_contradicts_a_measurement_by_a_factor_of_two() -> None:
    def contradicts(p50_s: float, network_s: float = 0) -> bool:
        return contradicts_latency({"p50": 0.2}, {"p50": p50_s}, network_s)

    assert [contradicts(x) for x in (0.098, 0.1, 0.4, 0.402)] == [True, False, False, True]
    assert not contradicts(0.05, network_s=0.05)
    assert contradicts_latency({"p50": 0.2}, {}, 0)
    assert not contradicts_latency({"p50": 0.2, "mean": 1}, {"p50": 0.01, "mean": 1}, 0)


def test_estimated_cpu_time_may_hide_an_overload_beyond_the_measured_load() -> None:
    """Two tasks may use a CPU each for 100 s. At 4 ms, their 20,000 requests need 60 s more."""

    def explain(cpu_s: int, rps: int) -> Any:
        run = make_busy_run(
            endpoints={"web": EndpointRecord(0, {}, {"web.1": TaskRecord(20_000, cpu_s * S, 1, 0)})}
        )
        metrics = measure_against_reality(
            f"rate: {rps}/s",
            run,
            run,
            assumed="{services.web.work.cpu: {value: 1ms, range: [1ms, 4ms]}}",
            services=(
                "{web: {replicas: 2, ports: ['80:80'], work: {cpu: 1ms},"
                " resources: {limits: {cpus: 1}}}}"
            ),
        )
        found = explain_possible_overload(metrics)
        return found and found.params

    assert explain(121, 100) == {"service": "web", "cpu_s": 0.004, "utilization": 0.905, "ratio": 2}
    assert explain(181, 190)["cpu_s"] == 0.001
    assert [explain(120, 100), explain(180, 190)] == [None, None]
    assert explain_possible_overload(make_metrics(make_busy_run())) is None


def test_health_check_cause_states_its_settings() -> None:
    spec = make_model(
        services="{web: {ports: ['80:80'], healthcheck: {timeout: 2s, retries: 4}}}"
    ).scenario.services["web"]

    cause = explain_health_check_timeouts("web", spec)

    assert (cause.where, cause.message.params["timeout_s"], cause.message.params["retries"]) == (
        "web",
        2,
        4,
    )
    assert [is_health_check_cause(x) for x in (cause, make_cause("cpu"), None)] == [
        True,
        False,
        False,
    ]


def test_software_settings_add_their_assumptions() -> None:
    web = "{ports: ['80:80'], work: {background_threads: 1}, sysctls: {tcp_keepalive_time: 60}}"
    batch = "{mode: replicated-job, image: {job_duration: 5s}, work: {background_threads: 1}}"
    model = make_model(
        hypervisors="{host: {cores: 8, nodes: [node-*], nic: {rate: 1Gbit}}}",
        fabric="{alpha: 2, latency: 3ms}",
        services=f"{{web: {web}, batch: {batch}}}",
    )

    found = by_code(list_assumptions(model, "fast"))

    assert (found["shared_nic"], found["shared_buffer"]) == ({"hypervisor": "host"}, {"alpha": 2})
    assert (found["socket_keepalive"], found["cpu_bound_jobs"]) == (
        {"services": ("web",)},
        {"services": ("batch",)},
    )
    assert found["single_switch"]["latency_s"] == 0.003


def test_at_most_eight_paths_are_traced() -> None:
    calls = ", ".join(f"{{to: s{n}, request_size: {n + 1}B}}" for n in range(9))
    callees = ", ".join(f"s{n}: {{}}" for n in range(9))

    paths = trace_request_paths(
        make_model(services=f"{{web: {{ports: ['80:80'], calls: [{calls}]}}, {callees}}}")
    )

    assert [(each.backend, each.payload_bytes) for each in paths[1:]] == [
        (f"s{n}.1", n + 1) for n in range(7)
    ]


def test_single_replica_is_reported_unless_a_rule_ignores_it() -> None:
    def list_services(ignored: str = "") -> set[str]:
        model = make_model(
            services="{web: {ports: ['80:80'], calls: [{to: api}]}, api: {}}",
            **{"x-netsim": ignored},
        )
        return {
            x
            for each in collect_findings(model)
            if each.code == "single-point.service"
            for x in each.subjects
        }

    assert list_services() == {"web", "api"}
    assert list_services("{ignore: [single-replica]}") == set()


def test_estimate_of_another_setting_hides_no_overload() -> None:
    run = make_busy_run(
        endpoints={"web": EndpointRecord(0, {}, {"web.1": TaskRecord(1, 999 * S, 1, 0)})}
    )

    metrics = measure_against_reality(
        "rate: 100/s", run, assumed="{services.web.replicas: {value: 2, range: [1, 4]}}"
    )

    assert explain_possible_overload(metrics) is None


def test_task_calls_the_mesh_at_its_own_node_only_through_a_published_port() -> None:
    def calls_own_node(target: str) -> bool:
        services = (
            f"{{web: {{ports: ['80:80']}}, cron: {{mode: global, ports: ['81:80'],"
            f" calls: [{{to: '{target}'}}]}}}}"
        )
        return "the mesh at the own node" in list_features(services=services)

    assert [calls_own_node("node-1:80"), calls_own_node("web")] == [True, False]


def test_traffic_between_zones_includes_the_headers_of_the_tunnel() -> None:
    """Half of the requests enter in the other zone. Each packet has 52 + 50 bytes of headers."""
    model = make_model(
        nodes="{node: {role: manager, count: 2, labels: {zone: [a, b]}}}",
        traffic_prices="{between_zones: 1/GB}",
        load=(
            "{users: {from: outside, to: 'web:80', rate: 2/s, request_size: 98B,"
            " response_size: 198B}}"
        ),
    )

    assert compute_monthly_cost(model).traffic == near(500 * 730 * 3600 / 1e9)
