"""Statements of Moby's specification of Swarm networking that no other test covers.

`validation/conformance/statements.yaml` lists all statements. `REAL` is what a real swarm did.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from functools import reduce
from ipaddress import ip_address
from pathlib import Path

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import load, loads
from netsim.importers.live.api_models import parse_networks_response
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_reply_packet_path, build_request_packet_path
from netsim.scenario import ScenarioError
from netsim.scenario.schema.targets import Target
from tests.helpers import REPO_ROOT, simulate_with_log
from tests.simulation.controlplane.loaded_swarms import failed_request_times_s, simulate_with_load

REAL = json.loads((REPO_ROOT / "tests/data/swarm_lab/statements.json").read_text(encoding="utf-8"))
MTU = "com.docker.network.driver.mtu"
VNI = "com.docker.network.driver.overlay.vxlanid_list"
SWARM = """netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager}, w: {count: 2}}
networks: {app: {attachable: true}, other: {attachable: true}}
services:
  web:
    networks: [app]
    ports: ["80:8000"]
    placement: {constraints: [node.hostname == w-1]}
    calls: [{to: api, connection: new}]
  api: {replicas: 3, networks: [app]}
containers:
  box: {node: w-1, networks: [other]}
load:
  users: {from: outside, to: "web:80", rate: {constant: 30/s}}
"""
STACK = """version: "3.13"
services:
  web:
    image: example/web
    environment: {API_URL: "http://api:8000"}
    ports: [%(port)s]
    networks: {app: %(attachment)s, other: {}}
  api: {image: example/api, networks: [app], deploy: {replicas: 3, %(deploy)s}}
networks: {app: {%(app)s}, other: {%(other)s}}
"""
STACK_DEFAULTS = {"port": "'80:8000'", "attachment": "{}", "deploy": "", "app": "", "other": ""}
HOST_PORT = {"services.web.ports": "[{published: 80, target: 8000, mode: host}]"}


def vary(overrides):
    """Return `SWARM` with some keys set or added. A string is YAML."""
    tree = yaml.load(SWARM, yaml.CSafeLoader)
    for path, value in overrides.items():
        *parents, key = path.split(".")
        parent = reduce(lambda node, name: node.setdefault(name, {}), parents, tree)
        parent[key] = yaml.load(value, yaml.CSafeLoader) if isinstance(value, str) else value
    return loads(json.dumps(tree))


def build(overrides=None):
    return build_model(vary(overrides or {}))


def refusals(overrides):
    try:
        build(overrides)
    except ScenarioError as error:
        return {problem.code for problem in error.problems}
    return set()


def write_stack(folder: Path, **parts):
    path = folder / "stack.yml"
    path.write_text(STACK % (STACK_DEFAULTS | parts), encoding="utf-8")
    return path


def list_errors(folder: Path, **parts):
    """Return the problems of a stack, and the findings that keep it from passing."""
    report = netsim.check(write_stack(folder, **parts))
    findings = {each.code for each in report.findings if each.harm == "cannot_serve"}
    return {each.code for each in report.problems} | findings


def reach(model, source, *target, **keys):
    return determine_how_target_is_reached(model, source, Target(*target, **keys))


def stages(model, source, target, *, is_reply=False):
    way = determine_how_target_is_reached(model, source, target)
    entry = way.entry_nodes[0] if way.entry_nodes else None
    build_path = build_reply_packet_path if is_reply else build_request_packet_path
    path = build_path(model, way, source, way.candidates[0], entry)
    return [each.stage for each in path.stages]


def inner_mtu(model):
    network = model.networks["app"]
    return network.driver.mtu(network.spec, 1500)


def test_each_statement_has_a_test_or_a_reason_and_the_scores_count_them():
    folder = REPO_ROOT / "validation"
    table = yaml.load((folder / "conformance/statements.yaml").read_bytes(), yaml.CSafeLoader)
    rows = [row for section in table["sections"].values() for row in section]
    tested = [row for row in rows if row["status"] in ("simulated", "reported")]

    assert all(row["status"] == "out of scope" and row["why"] for row in rows if row not in tested)
    for file, name in (row["test"].split("::") for row in tested):
        assert f"def {name}(" in (REPO_ROOT / "tests" / file).read_text(encoding="utf-8")
    scores = yaml.load((folder / "scores.yaml").read_bytes(), yaml.CSafeLoader)["scores"]
    first, now = (x for x in scores if x["kind"] == "conformance")
    wrong = Counter(row.get("wrong_at_first", False) for row in tested)
    assert (first["agree"], first["cases"]) == (wrong[False], len(tested))
    assert (now["agree"], now["cases"]) == (len(tested), len(tested))


def test_data_path_port_must_be_in_dockers_range():
    assert not refusals({"swarm.data_path_port": 1024})
    assert refusals({"swarm.data_path_port": 1023}) == {"OUT_OF_RANGE"}
    assert refusals({"swarm.data_path_port": 49152}) == {"OUT_OF_RANGE"}


def test_firewalls_must_allow_the_data_path_port_gossip_and_esp():
    overrides = {"swarm.data_path_port": 7789, "networks.app.encrypted": True}

    ports = netsim.check(vary(overrides)).required_ports

    expected = {"control": 2377, "gossip": 7946, "vxlan": 7789, "esp": None}
    assert {each.traffic: each.port for each in ports} == expected


def test_mask_of_the_address_pool_has_at_most_29_bits():
    for length, error in REAL["mask_length"].items():
        codes = refusals({"swarm.default_addr_pool_mask_length": int(length)})
        assert ("OUT_OF_RANGE" in codes) == bool(error)


def test_mask_must_fit_into_the_address_pool():
    assert refusals({"swarm.default_addr_pool": "[10.9.0.0/25]"}) == {"SUBNET_SMALL"}


def test_encryption_ignores_the_value_of_its_option(tmp_path):
    model = build_model(load(write_stack(tmp_path, app="driver_opts: {encrypted: 'false'}")))

    assert inner_mtu(model) == 1424


def test_direct_return_ignores_the_value_of_its_option(tmp_path):
    stack = build_model(load(write_stack(tmp_path, app="driver_opts: {dsr: 'false'}")))

    for model in (build({"networks.app.options": "{dsr: 'false'}"}), stack):
        is_direct = "ipvs.hit" not in stages(model, "web.1", Target("api"), is_reply=True)
        assert is_direct == REAL["direct_return"]["task_has_vip"]


def test_direct_return_skips_nat_and_the_load_balancer_on_the_way_back():
    model = build({"networks.app.options": "{dsr: ''}"})

    assert "nat.snat" not in stages(model, "web.1", Target("api"))
    assert "ipvs.hit" not in stages(model, "web.1", Target("api"), is_reply=True)
    assert "nat.snat" in stages(model, "outside", Target("web", port=80))


def test_task_answers_itself_at_its_own_vip_with_direct_return():
    own = {"load.users": "{from: api, to: api, rate: 300/s}", "services.api.work.cpu": "1ms"}
    scenario = vary(own | {"networks.app.options": "{dsr: ''}"})
    model = build_model(scenario)

    record = simulate_with_log(scenario)

    assert REAL["direct_return"]["own_answers"] == REAL["direct_return"]["requests"]
    assert [reach(model, x, "api").candidates for x in ("api.1", "api.2")] == [
        ("api.1",),
        ("api.2",),
    ]
    assert all(task.cpu_ps for task in record.endpoints["api"].tasks.values())
    assert not record.failures


def test_vip_balances_over_all_tasks_including_the_caller():
    assert set(reach(build(), "api.1", "api").candidates) == {"api.1", "api.2", "api.3"}


def test_container_needs_an_attachable_overlay():
    assert refusals({"networks.other.attachable": False}) == {"NOT_ATTACHABLE"}


@pytest.mark.parametrize("availability", ["active", "pause"])
def test_container_cannot_join_an_overlay_on_a_node_that_takes_no_tasks(availability):
    group = {"nodes.m.availability": availability, "containers.box.node": "m-1"}

    assert bool(refusals(group)) == bool(REAL["paused_node"][availability])


def test_static_address_must_be_free_and_in_the_subnet():
    def attach(*addresses):
        own = "{node: w-1, networks: {other: {ipv4_address: %s}}}"
        boxes = {f"containers.c{n}": own % address for n, address in enumerate(addresses)}
        return refusals({"networks.other.subnet": "10.9.0.0/24", **boxes})

    assert not attach("10.9.0.7", "10.9.0.8")
    assert attach("10.9.0.7", "10.9.0.7") == attach("10.8.0.7") == {"STATIC_ADDRESS"}


def test_host_network_excludes_overlays_and_the_routing_mesh():
    assert "EXCLUSIVE_NETWORK" in refusals({"services.api.networks": "[host, app]"})
    assert "HOST_INGRESS" in refusals({"services.web.networks": "[host]"})


def test_task_fails_with_an_interface_name_that_linux_refuses(tmp_path):
    attachment = "{driver_opts: {com.docker.network.endpoint.ifname: %s}}"

    assert list_errors(tmp_path, attachment=attachment % "sixteen-letters0") == {"no-task-starts"}
    assert not list_errors(tmp_path, attachment=attachment % "fifteen-letters")


def test_second_overlay_with_one_vxlan_id_stays_unallocated(tmp_path):
    option = f"driver_opts: {{{VNI}: '%s'}}"

    assert REAL["shared_vni"] == {"first": ["running"], "second": ["new"]}
    assert list_errors(tmp_path, app=option % 777, other=option % 777) == {"unallocated-network"}
    assert not list_errors(tmp_path, app=option % "777,778", other=option % 778)


def test_overlay_with_an_ipv6_subnet_stays_unallocated(tmp_path):
    app = "ipam: {config: [{subnet: 10.20.0.0/24}, {subnet: 'fd00:20::/64'}]}"

    assert REAL["ipv6_subnet"] == ["new"]
    assert list_errors(tmp_path, app=app) == {"unallocated-network"}
    assert not refusals({"networks.app.ipv6_subnet": "'fd00::/64'", "swarm.engine": "'26.1'"})


def test_overlay_with_ipv6_but_no_such_subnet_works():
    assert not refusals({"networks.app.ipv6": True})


def test_overlapping_overlay_stays_unallocated(tmp_path):
    subnet = "ipam: {config: [{subnet: 10.20.0.0/%d}]}"

    assert list_errors(tmp_path, app=subnet % 24, other=subnet % 16) == {"subnet-overlap"}


def test_addresses_come_only_from_the_ip_range(tmp_path):
    ipam = {"Config": [{"Subnet": "10.23.0.0/16", "IPRange": "10.23.5.0/28"}]}
    item = {"Id": "a", "Name": "a", "Driver": "overlay", "Scope": "swarm", "IPAM": ipam}
    settings = json.dumps(parse_networks_response([item])["a"][1])[1:-1]

    network = build_model(load(write_stack(tmp_path, app=settings))).networks["app"]

    real = REAL["ip_range"]
    pool = network.pools[""]
    assert min(network.vips.values()) == real["vip"].partition("/")[0]
    assert pool.last == int(ip_address(real["last"]))
    assert pool.size == real["tasks"] + 2  # The gateway and the VIP.


def test_vip_does_not_work_across_subnets_but_task_addresses_do(tmp_path):
    def find(**parts):
        model = build_model(load(write_stack(tmp_path, **parts)))
        return [x.where for x in check_limits(model) if x.id == "split-subnets"]

    app = "ipam: {config: [{subnet: 10.20.0.0/24}, {subnet: 10.20.1.0/24}]}"

    for path in REAL["two_subnets"]:
        assert path["answers_at_vip"] == (path["balancer"] == path["vip"] == path["task"])
        assert path["answers_at_address"]
    assert len(REAL["subnet_order"]) == 2  # So even a small stack is at risk.
    assert find(app=app) == ["app"]
    assert find(app=app, deploy="endpoint_mode: dnsrr") == find(other=app) == []


def test_tasks_get_addresses_in_each_subnet_of_an_overlay(tmp_path):
    app = "ipam: {config: [{subnet: 10.20.0.0/29}, {subnet: 10.30.0.0/29}]}"

    model = build_model(load(write_stack(tmp_path, app=app, deploy="endpoint_mode: dnsrr")))

    addresses = [task.addresses["app"] for task in model.tasks.values()]
    assert all(re.fullmatch(r"10\.[23]0\.0\.[2-6]", each) for each in addresses)
    assert len(set(addresses)) == 4
    assert any(each.startswith("10.30.") for each in addresses)


def test_ingress_network_is_single_and_takes_no_attachments():
    door = {"networks.door": "{ingress: true}"}

    assert not refusals(door)
    assert refusals(door | {"networks.gate": "{ingress: true}"}) == {"INGRESS_TWICE"}
    assert refusals({"networks.door": "{ingress: true, attachable: true}"}) == {"BAD_VALUE"}
    assert "NETWORK_SCOPE" in refusals(door | {"services.api.networks": "[app, door]"})


def test_own_ingress_network_carries_the_routing_mesh():
    model = build({"networks.door": "{ingress: true, subnet: 10.77.0.0/24}"})

    assert reach(model, "outside", "web", port=80).network == "door"
    assert model.tasks["web.1"].addresses["door"].startswith("10.77.0.")


@pytest.mark.parametrize(
    ("options", "mtu_bytes"),
    [
        ("", 1450),
        (f"{MTU}: 1400", 1350),
        ("encrypted: ''", 1424),
        (f"encrypted: '', {MTU}: 1450", 1372),
    ],
)
def test_inner_mtu_leaves_room_for_the_tunnel(options, mtu_bytes, tmp_path):
    model = build_model(load(write_stack(tmp_path, app=f"driver_opts: {{{options}}}")))

    network = model.networks["app"]
    base_bytes = int(options.rpartition(" ")[2]) if MTU in options else 1500
    assert inner_mtu(model) == mtu_bytes
    assert base_bytes - 4 < network.driver.underlay_mtu(network.spec, 1500) <= base_bytes


def test_mtu_of_zero_is_the_default(tmp_path):
    stack = load(write_stack(tmp_path, app=f"driver_opts: {{{MTU}: '0'}}"))

    assert inner_mtu(build_model(stack)) == REAL["mtu_option"]["0"]
    assert inner_mtu(build({"networks.app.options": f"{{{MTU}: 0}}"})) == REAL["mtu_option"]["0"]


def test_mtu_that_is_no_number_rejects_every_task(tmp_path):
    assert REAL["mtu_option"]["1400b"] == ["rejected"]
    assert list_errors(tmp_path, app=f"driver_opts: {{{MTU}: 1400b}}") == {"no-task-starts"}


def test_datagram_above_the_inner_mtu_is_refused():
    def send(size_bytes):
        return refusals(
            {"load.users": f"{{from: web, to: api, rate: 1/s, datagram: {size_bytes}B}}"}
        )

    assert not send(1450 - 28)
    assert send(1450 - 27)


def test_tasks_and_containers_of_an_overlay_reach_each_other_on_any_node():
    model = build(
        {"containers.box.networks": "[app]", "containers.far": "{node: m-1, networks: [app]}"}
    )

    for source, target in (("box", "far"), ("web.1", "far"), ("far", "web.1"), ("box", "web.1")):
        is_remote = model.tasks[source].node is not model.tasks[target].node
        assert ("vxlan.encap" in stages(model, source, Target(target))) == is_remote


def test_neither_gwbridge_nor_ingress_connects_containers_without_a_common_overlay():
    model = build({"services.shop": "{networks: [other], ports: ['81:80']}"})

    for source in ("box", "shop.1"):
        with pytest.raises(UnreachableError):
            reach(model, source, "web")


def test_dnsrr_name_stands_for_the_tasks():
    model = build({"services.api.endpoint_mode": "dnsrr"})

    way = reach(model, "web.1", "api")
    assert (way.balancer, len(way.candidates)) == (None, 3)
    assert "api" not in model.networks["app"].vips


def test_name_resolves_on_the_overlay_before_a_bridge():
    both = "{node: w-1, networks: [a-bridge, other]}"
    overrides = {
        "networks.a-bridge": "{driver: bridge}",
        "containers.box": both,
        "containers.b": both,
    }

    assert reach(build(overrides), "box", "b").network == "other"


def test_service_has_no_name_on_a_node_local_network():
    def find(target):
        lan = {"networks.app": "{driver: macvlan, parent: eth0}", "load.users.to": "web"}
        overrides = lan | {"services.web.ports": "[]", "services.web.calls": [{"to": target}]}
        return [x.where for x in check_limits(build(overrides)) if x.id == "service-name"]

    assert REAL["local_network_names"] == {"service": False, "tasks": False, "container": True}
    assert find("api") == find("tasks.api") == ["api"]
    assert find("api.1") == []


def test_published_port_belongs_to_one_service_for_each_protocol():
    def publish(port):
        return refusals({"services.api.ports": f"[{port}]"})

    assert not publish("80:80/udp")
    assert publish("'80:80'")
    assert publish("{published: 80, target: 80, mode: host}")
    assert publish("'81:80', '81:90'")
    assert refusals({"containers.box.ports": "['80:80']"})


def test_dnsrr_service_can_publish_only_in_host_mode():
    dnsrr = {"services.web.endpoint_mode": "dnsrr"}

    assert refusals(dnsrr)
    assert not refusals(dnsrr | HOST_PORT)


def test_port_above_65535_is_reported_at_its_line(tmp_path):
    def find(port):
        findings = netsim.check(write_stack(tmp_path, port=f"'80:8000', {port}")).findings
        return [(x.code, x.line) for x in findings if x.detail.code == "stack.port_too_high"]

    assert find("{published: 80800, target: 8000}") == [("no-task-starts", 6)]
    assert find("{published: 81, target: 80800, mode: host}") == [("ignored-setting", 6)]
    assert find("{published: 65535, target: 8000}") == []


def test_unknown_protocol_and_mode_are_refused_at_their_line(tmp_path):
    stack = write_stack(tmp_path, port="{published: 80, target: 8000, protocol: x, mode: y}")

    assert [(x.code, x.line) for x in netsim.check(stack).problems] == [("BAD_VALUE", 6)] * 2


def test_routing_mesh_answers_on_every_node_and_hides_the_client():
    model = build()

    assert set(reach(model, "outside", "web", port=80).entry_nodes) == set(model.nodes)
    assert "nat.snat" in stages(model, "outside", Target("web", port=80))
    assert model.tasks["web.1"].gateway_network == "docker_gwbridge"


def test_host_mode_port_is_only_on_the_tasks_node_and_shows_the_client():
    model = build(HOST_PORT)

    assert "nat.snat" not in stages(model, "outside", Target("web", port=80, node="w-1"))
    with pytest.raises(UnreachableError):
        reach(model, "outside", "web", port=80, node="w-2")


def test_tasks_with_one_host_mode_port_never_share_a_node():
    port = {"services.api.ports": "[{published: 81, target: 80, mode: host}]"}

    assert len(set(build(port).placement["api"])) == 3
    assert refusals(port | {"services.api.replicas": 4})


@pytest.mark.parametrize("ports", [{}, HOST_PORT])
def test_published_port_is_reachable_from_its_own_node(ports):
    model = build(ports | {"containers.plain": "{node: w-1}"})

    assert reach(model, "w-1", "localhost", port=80).failure is None
    for source in ("w-1", "plain", "box", "web.1"):
        assert reach(model, source, "web", port=80, node="w-1").failure is None


def test_published_port_is_reachable_from_its_own_node_without_the_proxy():
    def list_failures(engine):
        model = build(HOST_PORT | {"nodes.w.userland_proxy": False, "swarm.engine": engine})
        return {reach(model, x, "web", port=80, node="w-1").failure for x in ("box", "web.1")}

    assert list_failures("'29.9'") == {None}
    assert list_failures("'29.8'") == {"timeout"}  # Before 30d5aee166.


def test_docker_proxy_relays_a_containers_connections_to_its_own_node():
    def is_relayed(source, name, port, engine=REAL["engine"][:4]):
        overrides = {
            "swarm.engine": f"'{engine}'",
            "networks.lan": "{driver: bridge}",
            "containers.store": "{node: w-1, ports: ['8001:80']}",
            "containers.plain": "{node: w-1}",
            "containers.box.networks": "[lan]",
            "services.web.ports": "['80:8000', {published: 8002, target: 80, mode: host}]",
        }
        return "proxy" in stages(build(overrides), source, Target(name, port=port, node="w-1"))

    assert REAL["hairpin"] == {
        "same_bridge": is_relayed("plain", "store", 8001),
        "other_bridge": is_relayed("box", "store", 8001),
        "task_to_host_mode": is_relayed("web.1", "web", 8002),
        "task_to_routing_mesh": is_relayed("web.1", "web", 80),
    }
    assert not is_relayed("box", "store", 8001, "29.0")  # Since 1ad9599da7.


def test_egress_is_masqueraded_and_needs_an_overlay_that_is_not_internal():
    internal = {"networks.other.internal": True}

    assert "nat.snat" in stages(build(), "box", Target("outside"))
    both = build(internal | {"containers.box.networks": "[other, app]"})
    assert reach(both, "box", "outside").network == "docker_gwbridge"
    with pytest.raises(UnreachableError):
        reach(build(internal), "box", "outside")


def test_external_host_reaches_only_published_ports():
    model = build()

    for name, port in (("api", None), ("box", None), ("web", 8000)):
        with pytest.raises(UnreachableError):
            reach(model, "outside", name, port=port)


def test_only_the_encrypted_overlay_has_its_vxlan_packets_in_esp():
    model = build(
        {"networks.app.encrypted": True, "containers.far": "{node: m-1, networks: [other]}"}
    )
    remote = next(task.name for task in model.services["api"] if task.node.name != "w-1")

    secret = stages(model, "web.1", Target(remote))

    assert secret.index("vxlan.encap") < secret.index("esp.encrypt")
    assert "esp.encrypt" not in stages(model, "box", Target("far"))


def test_busy_pair_of_nodes_runs_out_of_sequence_numbers():
    def find(rate):
        overrides = {
            "networks.app.encrypted": True,
            "services.api": "{networks: [app], placement: {constraints: [node.role == manager]}}",
            "services.web.calls": "[{to: api, response_size: 400kB}]",
            "load.users.rate.constant": f"{rate}/s",
        }
        return [(x.where, x.status) for x in check_limits(build(overrides)) if "ipsec" in x.id]

    # A response has 292 packets, and 2^32 of them last 12 hours at 340.5 req/s.
    assert find(341) == [("m-1 -> w-1", "risk")]
    assert find(340) == [("m-1 -> w-1", "near")]
    assert find(270) == [("m-1 -> w-1", "ok")]
    assert REAL["sequence_numbers"]["answers_of_5_before"] == 5
    assert REAL["sequence_numbers"]["answers_of_3_afterward"] == 0


def test_nodes_of_neighboring_releases_exchange_traffic():
    overrides = {"nodes.m.engine": "'29.7'", "nodes.w.engine": "'29.6'"}

    record = simulate_with_log(vary(overrides | {"networks.app.encrypted": True}))

    assert not record.failures


def test_hundred_overlays_get_addresses():
    services = {f"services.s{n}": f"{{replicas: 2, networks: [n{n}]}}" for n in range(100)}

    model = build({f"networks.n{n}": "{}" for n in range(100)} | services)

    assert len({model.networks[f"n{n}"].subnet for n in range(100)}) == 100


@pytest.mark.slow
def test_restart_of_a_daemon_spares_the_flows_of_other_nodes_and_its_ports_return(tmp_path):
    text = """netsim: 1
duration: 60s
warmup: 0s
nodes: {m: {role: manager}, w: {count: 2}}
services:
  web: {ports: ["80:80"], placement: {constraints: [node.hostname == w-1]}}
  own: {ports: ["81:80"], placement: {constraints: [node.hostname == w-2]}}
load:
  others: {from: outside, to: "m-1:80", rate: {constant: 2/s}, timeout: 1s}
  own: {from: outside, to: "w-2:81", rate: {constant: 2/s}, timeout: 1s, connection: new}
faults: [{at: 2s, restart_daemon: w-2}]
"""

    workloads = simulate_with_load(text, tmp_path).workloads

    assert failed_request_times_s(workloads["others"].log) == []
    assert 2 < max(failed_request_times_s(workloads["own"].log)) < 50


@pytest.mark.slow
def test_vip_reaches_running_tasks_after_rapid_scaling(tmp_path):
    steps = [f"{{at: {1 + n / 10}s, scale: {{api: {5 if n % 2 else 1}}}}}" for n in range(10)]
    text = SWARM.replace("duration: 1s", "duration: 30s") + f"operations: [{', '.join(steps)}]"

    log = simulate_with_load(text.replace("30/s", "5/s"), tmp_path).workloads["users"].log

    assert len(log.outcome) > 140
    assert max(failed_request_times_s(log), default=0) < 20
