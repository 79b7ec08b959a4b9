"""Addresses and routes at which nothing answers in a swarm, and those that only look like it.

The expected effects follow from the documentation of Docker and Traefik, and for nginx and HAProxy
from validation/behavior/proxies-exit-without-a-name.sh.
"""

from __future__ import annotations

import json

import pytest

from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.results.findings import collect_findings
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from tests.importers.proxies.helpers import HAPROXY, SITE, format_settings, read_proxy
from tests.importers.stack.helpers import list_edges

FAILS, DOUBT = "fails", "prevents_pass"
OFF = {"deploy": {"replicas": 0}}
WAITS = {"depends_on": ["db"]}
APP = {"image": "example/app"}
AT_82 = {"environment": {"PORT": 82}}
POSTGRES = {"image": "postgres:17"}
NETWORKS = {"front": {}, "back": {}, "shared": {"external": True}}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock"
SWARM = ["--providers.swarm=true", "--entrypoints.web.address=:80"]
RULE = "traefik.http.routers.web.rule=Host(`example.com`)"
PORT = "traefik.http.services.web.loadbalancer.server.port=8000"
HIDDEN = [*SWARM, "--providers.swarm.exposedByDefault=false"]


@pytest.fixture
def load_services(tmp_path):
    def load_stack(services, nodes="3x4", **values):
        document = {"services": services, "networks": NETWORKS}
        document["configs"] = {"static": {"external": True}}
        (tmp_path / "stack.yml").write_text(json.dumps(document, indent=1))
        return load(tmp_path / "stack.yml", Overrides(values, load_rps=5, nodes=nodes))

    return load_stack


def list_effects(scenario):
    findings = collect_findings(build_model(scenario, audit=True))
    return {each.code: each.verdict_effect for each in findings if each.verdict_effect != "none"}


def site(networks=("default",), **variables):
    return {**APP, "ports": ["80:8000"], "environment": variables, "networks": list(networks)}


@pytest.mark.parametrize(
    ("web", "db", "effects"),
    [
        (site(DB_HOST="box"), {"container_name": "box"}, {"unknown-host": FAILS}),
        (site(DB_HOST="box") | {"links": ["db:box"]}, {}, {"unknown-host": FAILS}),
        (site(DB_HOST="box"), {}, {"unknown-host": DOUBT}),
        (site(DB_HOST="box"), {"hostname": "box"}, {}),
        (site(DB_HOST="shop_db"), {"container_name": "shop_db"}, {}),
        (site(["default", "shared"], DB_HOST="box"), {}, {"unknown-host": DOUBT}),
        (site(["default", "shared"], DB_HOST="db", OLD_DB_HOST="box"), {}, {}),
        (site(DB_HOST="box") | {"extra_hosts": ["box:192.0.2.1"]}, {}, {}),
        (site(DB_URL="postgres://db:5433"), {"ports": ["5433:5432"]}, {"wrong-port": FAILS}),
        (site(DB_HOST="db", DB_PORT=5433), {}, {"wrong-port": FAILS}),
        (site(DB_URL="Host=db;Port=5433;Database=shop"), {}, {"wrong-port": FAILS}),
        (site(DB_URL="Server=db,5433;Database=shop"), {}, {"wrong-port": FAILS}),
        (site(DB_URL="host=db port=5432"), {}, {}),
        (site(DB_URL="postgres://db:5433"), {"command": "-p 5433"}, {}),
        (site(DB_URL="postgres://db:5433"), {"environment": {"PGPORT": 5433}}, {}),
        (site(DB_URL="postgres://db:5432"), {"ports": ["5433:5432"]}, {}),
        (site(DB_URL="postgres://db:5432"), {"command": "-p 5433"}, {"wrong-port": FAILS}),
        (site(DB_URL="jdbc:postgresql://localhost/shop"), {}, {"loopback-store": DOUBT}),
        (site(DB_URL="Host=localhost;Database=shop"), {}, {"loopback-store": DOUBT}),
        (site(DB_HOST="localhost"), {}, {"loopback-store": DOUBT}),
        (site(DB_HOST="db", MYSQL_HOST="localhost"), {}, {}),
        (site(DB_HOST="db"), OFF, {"no-replicas": FAILS}),
        (site(["back"]), {}, {"no-common-network": DOUBT}),
        (site(["back"]), {"networks": ["shared"]}, {}),
        (site() | WAITS, OFF, {"no-replicas": DOUBT}),
        (site() | WAITS, {"networks": ["back"]}, {"no-common-network": DOUBT}),
        (site(DB_HOST="db.example.com") | WAITS, OFF, {}),
    ],
)
def test_address_of_a_database_must_lead_to_it(load_services, web, db, effects):
    assert list_effects(load_services({"web": web, "db": POSTGRES | db})) == effects


@pytest.mark.parametrize(
    ("variables", "other", "effects", "is_called"),
    [
        ({"API_URL": "http://other:81"}, APP | {"ports": ["81:80"]}, {"wrong-port": DOUBT}, True),
        ({"API_URL": "http://other:81"}, APP | AT_82, {"wrong-port": DOUBT}, True),
        ({"API_URL": "http://other:82"}, APP | AT_82, {}, True),
        ({"API_URL": "http://other:81"}, APP | AT_82 | {"expose": [81]}, {}, True),
        ({"API_ADDR": "dns://other:50051"}, APP, {"unknown-host": FAILS}, True),
        ({"API_ADDR": "dns:/other:9090"}, APP, {}, True),
        ({"MEMCACHED_HOST": "127.0.0.1", "REDIS_HOST": "other"}, {"image": "redis"}, {}, True),
        ({"TEST_DATABASE_URL": "postgres://other"}, POSTGRES | OFF, {}, False),
        ({"REPORTS_DB_URL": "postgres://other"}, POSTGRES | OFF, {"no-replicas": DOUBT}, False),
        ({"SCAN_URL": "http://other", "SCAN_ENABLED": "false"}, APP | OFF, {}, False),
        ({"SCAN_URL": "http://other", "SCAN_TLS_ENABLED": "false"}, APP, {}, True),
        ({"FRONTEND_URL": "http://other"}, APP | {"networks": ["front"]}, {}, False),
    ],
)
def test_further_address_counts_only_if_it_is_called(
    load_services, variables, other, effects, is_called
):
    web = site(DB_HOST="db", **variables)

    scenario = load_services({"web": web, "db": POSTGRES, "other": other})

    assert list_effects(scenario) == effects
    assert (("web", "other") in list_edges(scenario)) == is_called


@pytest.mark.parametrize(
    ("backend", "effects"), [("api", {}), ("worker", {"no-common-network": DOUBT})]
)
def test_shared_variables_are_meant_for_the_backend_of_their_holder(
    load_services, backend, effects
):
    variables = {"DB_HOST": "db", "API_URL": "http://api:8000"}
    services = {
        "web": site(["front"], **variables),
        backend: APP | {"environment": variables, "networks": ["front", "back"]},
        "db": POSTGRES | {"networks": ["back"]},
    }

    assert list_effects(load_services(services)) == effects


@pytest.mark.parametrize(
    ("mode", "effects"), [("slave", {}), ("master", {"unreplicated-data": DOUBT})]
)
def test_standbys_may_have_replicas(load_services, mode, effects):
    db = {"image": "bitnami/postgresql:16", "deploy": {"replicas": 2}}
    db["environment"] = {"POSTGRESQL_REPLICATION_MODE": mode}

    assert list_effects(load_services({"web": site(DB_HOST="db"), "db": db})) == effects


def checks(url, suffix=""):
    return {"healthcheck": {"test": f"curl -f {url}{suffix}"}}


@pytest.mark.parametrize(
    ("web", "effects"),
    [
        (site(PORT=8000) | checks("http://localhost/up"), {"wrong-port": DOUBT}),
        (site(PORT=8000) | checks("http://localhost/up", " || true"), {}),
        (site(PORT=8000) | checks("http://localhost:8000/up"), {}),
        (site(PORT=8000, ADMIN_PORT=9000) | checks("http://localhost:9000/up"), {}),
        (site() | checks("http://localhost:9000/up"), {}),
        (site() | {"command": "rails s -p 8000 -b 127.0.0.1"}, {"loopback-only": FAILS}),
        (site() | {"command": "rails s -p 3000 -b 0.0.0.0"}, {"wrong-port": FAILS}),
        (site() | {"command": "rails s"}, {}),
        (site(ASPNETCORE_URLS="http://localhost:8000"), {"loopback-only": DOUBT}),
        (site(ASPNETCORE_URLS="http://+:5000"), {"wrong-port": DOUBT}),
        (site(ASPNETCORE_URLS="https://*:5001;http://+:8000"), {}),
        (site() | {"image": "nginx:alpine"}, {"wrong-port": FAILS}),
        (site() | {"image": "nginx:alpine", "ports": ["8000:80"]}, {}),
    ],
)
def test_site_must_listen_where_it_is_asked(load_services, web, effects):
    assert list_effects(load_services({"web": web})) == effects


@pytest.mark.parametrize(("web", "effect"), [({"build": "."}, FAILS), ({}, DOUBT)])
def test_assumed_dockerfile_fails_no_run(load_services, tmp_path, web, effect):
    (tmp_path / ".git").mkdir()
    (tmp_path / ".git" / "HEAD").touch()
    (tmp_path / "Dockerfile").write_text("FROM python\nCMD uvicorn app:app --host 0.0.0.0 --port 9")

    assert list_effects(load_services({"web": site() | web})) == {"wrong-port": effect}


def test_backend_that_never_starts_prevents_a_pass_without_a_known_call(load_services):
    constraints = ["node.role == manager", "node.role == worker"]
    backend = APP | {"deploy": {"placement": {"constraints": constraints}}}

    assert list_effects(load_services({"web": site(), "backend": backend})) == {
        "impossible-constraint": DOUBT
    }


def test_only_site_without_replicas_cannot_serve(load_services):
    assert list_effects(load_services({"web": site() | OFF})) == {"no-replicas": FAILS}


def test_call_that_an_alias_turns_into_a_cycle_is_left_out(load_services):
    blog = {"image": "wordpress:6", "networks": {"default": {"aliases": ["mysql"]}}}

    assert list_edges(load_services({"blog": blog, "mysql": {"image": "mysql:8"}})) == {
        ("outer-proxy", "blog")
    }


def test_load_for_a_stack_of_tools_names_the_role(load_services):
    with pytest.raises(ScenarioError) as error:
        load_services({"prometheus": {"image": "prom/prometheus", "ports": ["9090:9090"]}})

    assert "x-netsim" in error.value.problems[0].help


NGINX = "upstream pool { server a; %s } server { location / { proxy_pass http://pool; } %s }"
VARIABLE = "location /b { %s set $b b; proxy_pass http://$b; }"
BACKENDS = "frontend f\n bind :80\n default_backend a\nbackend a\n server a a:80\nbackend b\n %s"
UNMET = {"unmet-need": FAILS}
CHECKS_PROXY = {"healthcheck": {"test": "curl -f http://proxy/"}}


@pytest.mark.parametrize(
    ("image", "text", "b", "effects"),
    [
        ("nginx", NGINX % ("server b backup;", ""), OFF, UNMET),
        ("nginx", NGINX % ("server b down;", ""), OFF, UNMET),
        ("nginx", NGINX % ("", "") + "upstream unused { server b; }", OFF, UNMET),
        ("nginx", NGINX % ("server b backup resolve;", ""), OFF, {}),
        ("nginx", NGINX % ("", VARIABLE % "resolver 127.0.0.11;"), OFF, {}),
        ("nginx", NGINX % ("", VARIABLE % ""), {}, {"unknown-host": DOUBT}),
        ("nginx", NGINX % ("server b;", ""), {}, {}),
        ("nginx", NGINX % ("server b;", ""), CHECKS_PROXY, UNMET),
        (
            "nginx",
            NGINX % ("server box;", ""),
            {"container_name": "box"},
            {"proxy-cannot-start": FAILS},
        ),
        ("nginx", NGINX % ("server box;", ""), {}, {"proxy-cannot-start": DOUBT}),
        ("nginx", NGINX % ("server box.example.com;", ""), {}, {}),
        (
            "nginx",
            NGINX % ("server b down;", ""),
            {"networks": ["back"]},
            {"proxy-cannot-start": FAILS},
        ),
        ("haproxy", BACKENDS % "server b b:80", OFF, UNMET),
        ("haproxy", BACKENDS % "server b b:80 init-addr last,libc", OFF, UNMET),
        ("haproxy", BACKENDS % "server b b:80 resolvers docker", OFF, {}),
        ("haproxy", BACKENDS % "default-server init-addr libc,none\n server b b:80", OFF, {}),
    ],
)
def test_proxy_needs_each_name_that_it_looks_up_at_its_start(
    load_services, tmp_path, image, text, b, effects
):
    (tmp_path / "proxy.conf").write_text(text)
    mount = f"./proxy.conf:{SITE if image == 'nginx' else HAPROXY}"
    proxy = {"image": image, "ports": ["80:80"], "volumes": [mount]}

    assert list_effects(load_services({"proxy": proxy, "a": APP, "b": APP | b})) == effects


@pytest.mark.parametrize(
    ("servers", "ejects"),
    [
        ("b; server 127.0.0.1 down", True),
        ("b max_fails=0; server 127.0.0.1 down", False),
        ("b", False),
    ],
)
def test_server_that_is_marked_down_lets_nginx_eject_the_other(tmp_path, servers, ejects):
    text = NGINX.replace("server a;", f"server {servers};") % ("", "")

    settings = format_settings(read_proxy(tmp_path, "nginx", {SITE: text}))

    assert ("passive_check.eject_single=True" in settings) == ejects


def place(role):
    return {"deploy": {"placement": {"constraints": [f"node.role == {role}"]}}}


NO_ROUTE = {"traefik-route": FAILS}
STATIC_FILE = {"configs": [{"source": "static", "target": "/etc/traefik/traefik.yml"}]}


@pytest.mark.parametrize(
    ("traefik", "labels", "effects"),
    [
        ({}, [RULE, PORT], {}),
        ({"command": HIDDEN}, [RULE, PORT, "traefik.enable=true"], {}),
        ({"command": HIDDEN}, [RULE, PORT], NO_ROUTE),
        (
            {"command": [*HIDDEN, "--providers.file.directory=/d"]},
            [RULE, PORT],
            {"traefik-route": DOUBT},
        ),
        ({"command": SWARM[1:]}, [RULE, PORT], NO_ROUTE),
        ({"volumes": []}, [RULE, PORT], NO_ROUTE),
        ({"networks": ["front"]}, [RULE, PORT], NO_ROUTE),
        ({}, [RULE], NO_ROUTE),
        ({}, [RULE, PORT, "traefik.http.routers.web.entrypoints=https"], NO_ROUTE),
        ({}, [RULE, PORT, "traefik.http.routers.web.entrypoints=web,https"], {}),
        (place("worker"), [RULE, PORT], {"swarm-api-on-worker": FAILS}),
        ({"deploy": {}}, [RULE, PORT], {"swarm-api-on-worker": DOUBT}),
        ({"command": ["--providers.docker=true"], **STATIC_FILE}, [RULE, PORT], {}),
    ],
)
def test_traefik_needs_a_route(load_services, traefik, labels, effects):
    usual = {"image": "traefik:v3.1", "command": SWARM, "ports": ["80:80"], "volumes": [SOCKET]}
    services = {
        "traefik": usual | place("manager") | traefik,
        "web": APP | {"deploy": {"labels": labels}},
    }

    assert list_effects(load_services(services, "manager=1x4 worker=2x4")) == effects


@pytest.mark.parametrize(
    ("labels", "effects"), [([RULE, PORT], {}), ([RULE], {"traefik-route": DOUBT})]
)
def test_traefik_of_another_stack_needs_a_port_too(load_services, labels, effects):
    web = APP | {"deploy": {"labels": labels}, "networks": ["shared"]}

    assert list_effects(load_services({"web": web})) == effects


@pytest.mark.parametrize(("provider", "is_off"), [(".exposedByDefault", False), ("", True)])
def test_any_setting_of_a_provider_turns_it_on(load_services, provider, is_off):
    command = [f"--providers.swarm{provider}=false", "--entrypoints.web.address=:80"]
    traefik = {"image": "traefik:v3.3", "command": command, "ports": ["80:80"], "volumes": [SOCKET]}
    traefik["deploy"] = {"placement": {"constraints": ["node.role == manager"]}}
    web = APP | {"deploy": {"labels": [RULE, PORT, "traefik.enable=true"]}}

    assert bool(list_effects(load_services({"traefik": traefik, "web": web}))) == is_off
