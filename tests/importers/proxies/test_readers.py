"""From configuration text to a scenario's calls. Expected values follow each proxy's manual."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.importers.stack.importer import ImportedStack, import_parsed_stack, import_stack
from tests.importers.proxies.helpers import (
    CADDYFILE,
    HAPROXY,
    INI,
    MAIN,
    SITE,
    TOML,
    format_settings,
    list_unmodeled,
    read_proxy,
)
from tests.importers.stack.helpers import read_services_with_files

ZONE = "limit_req_zone $binary_remote_addr zone=z:1m rate=20r/s;\n"


def import_proxy(
    folder: Path, image: str, files: dict[str, str], labels: Any = (), **keys: Any
) -> ImportedStack:
    """Import a proxy with files at container paths, and the services a and b."""
    for target, text in files.items():
        (folder / Path(target).name).write_text(text)
    mounts = [f"./{Path(target).name}:{target}" for target in files]
    services = {
        "proxy": {"image": image, "ports": ["80:80"], "volumes": mounts, **keys},
        "a": {"image": "example/a", "deploy": {"replicas": 3, "labels": list(labels)}},
        "b": {"image": "example/b"},
    }
    (folder / "stack.yml").write_text(yaml.safe_dump({"services": services}))
    return import_stack(folder / "stack.yml")


def get_settings(imported: ImportedStack, field: str = "value") -> dict[str, dict[str, Any]]:
    """Return the keys of each call, by its pool. `test_limits` has those that limit sizes."""
    return {
        " ".join(call["pool"]): {
            key: each[field] for key, each in call["settings"].items() if key != "max_request_size"
        }
        for call in imported.to_dict()["services"]["proxy"]["calls"]
    }


def list_omitted(imported: ImportedStack) -> set[Any]:
    return {each.detail.params.get("setting") for each in imported.split_findings()[1]}


@pytest.mark.slow
def test_upstream_block_is_one_call_with_failover(tmp_path: Path) -> None:
    text = "upstream u { server a:1; server b:1; }\nserver { location / { proxy_pass http://u; } }"
    import_proxy(tmp_path, "nginx", {SITE: text})

    proxy = netsim.load(tmp_path / "stack.yml").services["proxy"]

    (call,) = proxy.calls
    assert [each.name for each in call.to.members] == ["a", "b"]
    assert call.retries.try_all_backends
    assert not proxy.routes


@pytest.mark.slow
def test_scenario_follows_the_configuration_unless_it_sets_the_key(tmp_path: Path) -> None:
    text = "proxy_connect_timeout 1s;\nproxy_read_timeout 2s;\nlocation / { proxy_pass http://a; }"
    written = import_proxy(tmp_path, "nginx", {SITE: text}).to_yaml(str(tmp_path))[0]
    path = tmp_path / "swarm.yaml"
    path.write_text(written.replace("{to: a", "{to: a, connect_timeout: 7s"))
    before = netsim.load(path)
    (tmp_path / "default.conf").write_text(text.replace("2s", "1m30s"))

    after = netsim.load(path)

    (call,) = after.services["proxy"].calls
    assert (call.connect_timeout, call.timeout) == (7 * 10**12, 90 * 10**12)
    file, line = after.get_location(("services", "proxy", "calls", 0, "timeout"))
    assert (Path(file).name, line) == ("default.conf", 2)
    assert after.sha256 != before.sha256


def test_nginx_includes_templates_and_inheritance(tmp_path: Path) -> None:
    files = {
        MAIN: "http { proxy_read_timeout 9; resolver 127.0.0.11 valid=5s; include conf.d/*.conf; }",
        "/etc/nginx/templates/x.conf.template": """server {
            location / { set $to tasks.${APP}; proxy_pass http://$to$request_uri; }
            location /b { include short; fastcgi_pass b:9000; } }""",
        "/etc/nginx/short": "fastcgi_connect_timeout 500ms;",
    }

    assert get_settings(import_proxy(tmp_path, "nginx", files, environment={"APP": "a"})) == {
        "a": {"timeout": "9s", "discovery": "5s", "passive_check": None},
        "b": {"connect_timeout": "500ms"},
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tag", "pool", "location", "idle"),
    [
        ("1.27", "", "", None),
        ("1.27", "keepalive 8;", "proxy_http_version 1.1;", None),
        ("1.27", "keepalive 8;", "proxy_http_version 1.1; proxy_set_header Connection '';", 8),
        ("1.31", "", "", 32),
        ("1.31", "keepalive 0;", "", None),
        ("1.31", "", "proxy_set_header Connection $c;", None),
    ],
)
def test_nginx_keep_alive(tag: str, pool: str, location: str, idle: Any, tmp_path: Path) -> None:
    text = f"""map $http_upgrade $c {{ default upgrade; '' close; }}
        upstream u {{ server a; {pool} }} location / {{ proxy_pass http://u; {location} }}"""

    settings = get_settings(import_proxy(tmp_path, f"nginx:{tag}", {SITE: text}))

    assert settings["a"].get("connection.max_idle") == idle


@pytest.mark.parametrize(
    ("options", "burst", "delay"),
    [("burst=10", 1, "500ms"), ("burst=10 nodelay", 11, "0s"), ("burst=10 delay=4", 5, "300ms")],
)
def test_nginx_burst(options: str, burst: int, delay: str, tmp_path: Path) -> None:
    text = f"{ZONE} limit_req zone=z {options}; location / {{ proxy_pass http://a; }}"

    settings = format_settings(read_proxy(tmp_path, "nginx", {SITE: text}))

    assert settings >= {f"rate_limit.burst={burst}", f"rate_limit.max_delay={delay}"}


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("text", "name"),
    [
        (ZONE + "location /login { limit_req zone=z; proxy_pass http://a; }", "limit_req"),
        (ZONE + "location /files { limit_req zone=z; }", "limit_req"),
        (ZONE.replace("binary_remote_addr", "http_key") + "limit_req zone=z;", "limit_req"),
        ("proxy_read_timeout ${UNSET};", "proxy_read_timeout"),
        ("proxy_read_timeout {{ slow }};", "proxy_read_timeout"),
        ("proxy_cache pages;", "proxy_cache"),
        ("feature_of_next_year on;", "feature_of_next_year"),
    ],
)
def test_directive_that_is_not_applied_is_listed(text: str, name: str, tmp_path: Path) -> None:
    text += "gzip on; add_header X http://b:80; location /api/shop { proxy_pass http://a; }"

    imported = import_proxy(tmp_path, "nginx", {SITE: text}, depends_on=["b"])

    assert (get_settings(imported), list_omitted(imported)) == ({"a": {}}, {name})


def test_strictest_nginx_limit_is_applied(tmp_path: Path) -> None:
    text = f"""{ZONE} limit_req_zone $host zone=all:1m rate=600r/m;
        location / {{ limit_req zone=all burst=5; limit_req zone=z; proxy_pass http://a; }}"""

    imported = import_proxy(tmp_path, "nginx", {SITE: text})

    assert list(get_settings(imported)["a"].values()) == ["600/m", 1, "500ms", "task", "all"]
    assert list_omitted(imported) == {"limit_req"}


@pytest.mark.parametrize(
    ("image", "path", "text", "expected"),
    [
        (
            "nginx",
            SITE,
            "upstream u { server tasks.a fail_timeout=3; keepalive_timeout 5s; }"
            "keepalive_timeout 65; proxy_next_upstream error; proxy_next_upstream_tries 2;"
            "location / { proxy_pass http://u; }",
            "passive_check.fail_timeout=3s connection.idle=5s retries.max=1 "
            "retries.retry_on=connection-error",
        ),
        ("nginx", MAIN, "stream { server { proxy_pass a:1; proxy_timeout 1h; } }", "timeout=3600s"),
        (
            "caddy",
            CADDYFILE,
            ":80\nreverse_proxy a {\nhealth_uri /\nhealth_fails 3\ntransport http {\n"
            "keepalive 1m\nkeepalive_idle_conns_per_host 4\n}\n}",
            "active_check.failures=3 connection.idle=60s connection.max_idle=4",
        ),
        (
            "haproxy",
            HAPROXY,
            "resolvers d\ntimeout resolve 5s\nlisten x\nretries 1\noption httpclose\n"
            "server-template s 1-3 tasks.a:80 resolvers d",
            "discovery=5s retries.max=1 connection=new",
        ),
        (
            "x/pgbouncer",
            INI,
            "[databases]\n* = host=a\n[pgbouncer]\nquery_wait_timeout=0\nserver_lifetime=60\n"
            "min_pool_size=2\ntcp_user_timeout=1500\nquery_timeout=2.5",
            "limit.queue_timeout=None connection.max_age=60s connection.min_size=2 "
            "connection.user_timeout=1500ms timeout=2500ms",
        ),
    ],
)
def test_directives_become_keys(
    image: str, path: str, text: str, expected: str, tmp_path: Path
) -> None:

    assert set(expected.split()) <= format_settings(read_proxy(tmp_path, image, {path: text}))


def test_caddy_snippets_variables_and_matchers(tmp_path: Path) -> None:
    text = """(pool) {
        reverse_proxy /api/* {args[0]} {$OTHER:b}:80 {  # a comment {
            lb_policy round_robin
            transport http {
                dial_timeout 1.5s
            }
        }
    }
    shop.example {
        respond /x "}"
        route {
            import pool a:80
        }
    }"""

    imported = import_proxy(tmp_path, "caddy", {CADDYFILE: text})

    assert get_settings(imported) == {"a b": {"connect_timeout": "1500ms"}}
    assert get_settings(imported, "line") == {"a b": {"connect_timeout": 5}}
    assert not list_omitted(imported)


def test_haproxy_defaults_and_backup(tmp_path: Path) -> None:
    text = """defaults first
      mode http
      timeout connect 4000
      default-server inter 500 fall 5
    defaults second
      timeout server 9s
    listen web from first
      default-server maxconn 7
      server one a:80 check fall 2
      server two b:80 check backup"""

    imported = import_proxy(tmp_path, "haproxy", {HAPROXY: text})

    expected = {
        "timeout": None,
        "active_check.interval": "500ms",
        "active_check.failures": 2,
        "limit.concurrency": 7,
        "limit.queue_timeout": "4s",
    }
    assert expected.items() <= get_settings(imported)["a b"].items()
    assert list_omitted(imported) == {"server backup"}


def test_traefik_combines_flags_labels_and_files(tmp_path: Path) -> None:
    text = """[http.middlewares.all.chain]
        middlewares = ["few", "all"]
        [http.middlewares.few.inFlightReq]
        amount = 6"""
    flags = [
        "--providers.swarm",
        "--providers.file.directory=/rules",
        "--entryPoints.web.http.middlewares=all@file",
        "--serversTransport.forwardingTimeouts.dialTimeout=2",
    ]
    labels = [
        "traefik.http.routers.a.middlewares=trip",
        "traefik.http.middlewares.trip.circuitBreaker.expression=NetworkErrorRatio() > 0.1",
    ]

    imported = import_proxy(tmp_path, "traefik", {"/rules/x.toml": text}, labels, command=flags)

    assert get_settings(imported) == {"a": {"connect_timeout": "2s", "limit.concurrency": 6}}
    assert get_settings(imported, "line")["a"]["limit.concurrency"] == 4
    assert list_omitted(imported) == {"circuitbreaker.expression"}


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("files", "environment"),
    [
        ({}, "DATABASE_URL=postgres://u:s3cr3t@a/x POOL_MODE=transaction DEFAULT_POOL_SIZE=5"),
        ({}, "POSTGRESQL_HOST=a PGBOUNCER_POOL_MODE=transaction PGBOUNCER_MAX_DB_CONNECTIONS=5"),
        (
            {
                INI: "[databases]\nx = host=a password=s3cr3t pool_size=5\n%include /more.ini",
                "/more.ini": "[pgbouncer]\ndefault_pool_size = 9\n  pool_mode = transaction",
            },
            "",
        ),
    ],
)
def test_pgbouncer_pool(files: dict[str, str], environment: str, tmp_path: Path) -> None:
    imported = import_proxy(tmp_path, "x/pgbouncer", files, environment=environment.split())

    settings = get_settings(imported)["a"]
    assert (settings["limit.concurrency"], settings["limit.hold"]) == (5, "request")
    assert "s3cr3t" not in json.dumps([imported.to_dict(), imported.to_yaml()])


@pytest.mark.parametrize(
    ("image", "path", "text"),
    [
        ("nginx", SITE, "gzip on;\n} s3cr3t"),
        ("nginx", SITE, "gzip on;\n" + "location / {" * 30 + "}" * 30),
        ("caddy", CADDYFILE, ':80\nrespond "s3cr3t'),
        ("caddy", CADDYFILE, "(x) {\nimport x\n}\nimport x"),
        ("caddy", CADDYFILE, "\n:80 {\nrespond s3cr3t"),
        ("caddy", CADDYFILE, ":80\nimport s3cr3t"),
        ("haproxy", HAPROXY, "defaults\nstats auth 's3cr3t"),
        ("traefik", TOML, "[api]\ns3cr3t\n"),
        ("x/pgbouncer", INI, "[pgbouncer]\ns3cr3t"),
    ],
)
def test_unparsable_file_gives_a_note(image: str, path: str, text: str, tmp_path: Path) -> None:
    mounted = f"proxy: {{image: {image}, volumes: ['./file:{path}']}}"
    imported = import_parsed_stack(read_services_with_files(tmp_path, {"file": text}, mounted))

    (note,) = (each for each in imported.findings if each.code == "unread-file")
    assert (Path(note.file).name, note.line) == ("file", 2)
    assert "s3cr3t" not in json.dumps(imported.to_dict())


def test_includes_are_bounded_and_never_read_the_host(tmp_path: Path) -> None:
    (outside := tmp_path / "host.conf").write_text("proxy_connect_timeout 1s;")
    files = {f"/{n}": f"include /{n + 1};" for n in range(12)} | {"/12": "proxy_read_timeout 1s;"}
    files[SITE] = f"include /0; include {outside}; location / {{ proxy_pass http://a; }}"

    imported = import_proxy(tmp_path, "nginx", files)

    assert get_settings(imported) == {"a": {}}
    assert {"unread-file", "proxy-setting"} <= {each.code for each in imported.findings}


@pytest.mark.parametrize("image", ["envoyproxy/envoy", "nginx"])
def test_configuration_that_is_not_read_is_listed(image: str, tmp_path: Path) -> None:
    imported = import_proxy(tmp_path, image, {}, volumes=[f"/srv/nginx.conf:{MAIN}"])

    assert [each.code for each in imported.split_findings()[1]] == ["proxy-setting"]


@pytest.mark.parametrize(
    ("handler", "is_listed"), [("respond x", False), ("reverse_proxy b", True)]
)
def test_caddy_fallback_is_not_modeled(handler: str, tmp_path: Path, *, is_listed: bool) -> None:
    text = f":80 {{\nreverse_proxy a\nhandle_errors {{\n{handler}\n}}\n}}"

    proxy = read_proxy(tmp_path, "caddy", {CADDYFILE: text})

    assert ("handle_errors" in list_unmodeled(proxy)) == is_listed


@pytest.mark.parametrize(
    ("image", "files", "pools"),
    [
        (
            "nginx",
            {SITE: "map $host $to { default a; x b; } server { proxy_pass http://$to; }"},
            ["a", "b"],
        ),
        ("caddy", {CADDYFILE: ":80\nreverse_proxy a:80 b:80\n"}, ["a b"]),
        ("caddy", {CADDYFILE: ":80 {\nreverse_proxy {\ndynamic a b 80\n}\n}\n"}, ["b"]),
        (
            "caddy",
            {CADDYFILE: ":80 {\nimport to x b\n}\n", "/etc/caddy/to": "reverse_proxy {args[1:]}\n"},
            ["b"],
        ),
        (
            "caddy",
            {CADDYFILE: ":80 {\nreverse_proxy a\nhandle_errors {\nreverse_proxy b\n}\n}\n"},
            ["a"],
        ),
    ],
    ids=["map", "no-braces", "dynamic", "imported-file", "error-page"],
)
def test_servers_that_get_the_usual_requests(
    tmp_path: Path, image: str, files: dict[str, str], pools: list[str]
) -> None:
    assert [" ".join(x.servers) for x in read_proxy(tmp_path, image, files).calls] == pools


@pytest.mark.parametrize(
    ("parameters", "pool"),
    [("max_fails=2", "a b"), ("down", "a"), ("max_fails=2 down", "a")],
)
def test_server_that_is_down_gets_no_requests(parameters: str, pool: str, tmp_path: Path) -> None:
    upstream = f"upstream u {{ server a:1; server b:1 {parameters}; }}\n"
    text = upstream + "server { location / { proxy_pass http://u; } }"

    (call,) = read_proxy(tmp_path, "nginx", {SITE: text}).calls
    assert " ".join(call.servers) == pool


@pytest.mark.parametrize(
    ("call", "targets", "discovery_ps"),
    [
        ("to: a", ["tasks.a"], 5 * 10**12),
        ("to: [tasks.a, b]", ["tasks.a", "b"], 5 * 10**12),
        ("to: tasks.a, discovery: 9s", ["tasks.a"], 9 * 10**12),
    ],
)
def test_written_call_gets_the_keys_that_it_omits(
    call: str, targets: list[str], discovery_ps: int, tmp_path: Path
) -> None:
    text = "resolver 127.0.0.11 valid=5s; proxy_read_timeout 7; set $to tasks.a; proxy_pass $to;"
    read_proxy(tmp_path, "nginx", {SITE: text})
    (path := tmp_path / "swarm.yaml").write_text(
        "netsim: 1\nstack: stack.yml\nnodes: {node: {role: manager}}\n"
        f"services: {{proxy: {{calls: [{{{call}}}]}}}}"
    )
    (found,) = netsim.load(path).services["proxy"].calls
    assert list(map(str, found.to.members)) == targets
    assert (found.discovery, found.timeout) == (discovery_ps, 7 * 10**12)


def test_call_to_one_vip_of_a_pool_discovers_no_tasks(tmp_path: Path) -> None:
    pool = "upstream u { server tasks.a resolve; server b; }"
    read_proxy(
        tmp_path, "nginx", {SITE: pool + "resolver 127.0.0.11 valid=5s; proxy_pass http://u;"}
    )
    (path := tmp_path / "swarm.yaml").write_text(
        "netsim: 1\nstack: stack.yml\nnodes: {node: {role: manager}}\n"
        "services: {proxy: {calls: [{to: b}]}}"
    )
    (call,) = netsim.load(path).services["proxy"].calls
    assert (str(call.to), call.discovery) == ("b", None)
