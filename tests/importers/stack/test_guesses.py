"""What a stack does not say is listed as a guess, and cannot by itself verify a patch."""

from __future__ import annotations

import http.server
import shutil
import subprocess
import threading
from itertools import combinations, product
from pathlib import Path
from typing import get_args

import pytest

import netsim
from netsim.importers.stack.call_graph import infer_calls
from netsim.importers.stack.health_probes import find_health_probe
from netsim.scenario.assumptions import CALL_GUESS_KINDS, GuessKind
from netsim.scenario.guesses import list_choices
from netsim.scenario.overrides import Overrides
from tests.importers.repository.helpers import read_repository

ROUTED = """\
services:
  site:
    image: nginx:1.27
    networks: [public]
    deploy:
      labels:
        - traefik.enable=true
        - traefik.swarm.network=public
        - traefik.http.routers.site.rule=Host(`example.com`)
        - traefik.http.services.site.loadbalancer.server.port=8080
networks: {public: {external: true}}
"""
PINNED = """\
services:
  gateway:
    image: acme/shop
    command: java -jar a.jar
    environment: {DB_HOST: db}
  db: {image: postgres, deploy: &pin {placement: {constraints: [node.labels.has.db == yes]}}}
  dump: {image: acme/dump, deploy: *pin}
"""
SMALL = {"nodes": "1x2", "load_rps": 10}


def write(folder: Path, text: str) -> Path:
    (folder / "stack.yml").write_text(text)
    return folder / "stack.yml"


@pytest.mark.slow
def test_each_value_of_each_guess_can_be_confirmed(tmp_path: Path) -> None:
    checked = (
        "  api: {image: acme/api, healthcheck: {test: ./check.sh}}\n"
        "  cart: {image: acme/cart, environment: {DB_HOST: db},\n"
        "    healthcheck: {test: curl localhost}, deploy: {restart_policy: {max_attempts: 3}}}"
    )
    stack = write(
        tmp_path,
        PINNED.replace("DB_HOST: db", "DB_HOST: db, API_HOST: api, CART_HOST: cart") + checked,
    )
    guesses = netsim.load(stack).guesses

    assert {x.kind for x in guesses} == set(get_args(GuessKind)) - {*CALL_GUESS_KINDS}
    for guess in guesses:
        for value in guess.values:
            left = netsim.load(stack, guess.to_overrides(value)).guesses
            assert [x.paths for x in left] == [x.paths for x in guesses if x != guess]


@pytest.mark.sample(every=6)
@pytest.mark.parametrize(
    ("entrypoint", "test", "kinds"),
    [
        ("tini --", "curl -f localhost", set()),
        ("docker-entrypoint.sh", "probe 127.0.0.1:80", set()),
        ("/opt/with-secrets", "curl -f localhost", {"stop"}),
        ("/entrypoint.sh", "curl -f localhost", {"stop"}),
        ("sh start.sh", "curl -f localhost", {"stop"}),
        ("tini --", "python manage.py check", {"check"}),
    ],
)
def test_command_that_cannot_be_read_is_a_guess(
    tmp_path: Path, entrypoint: str, test: str, kinds: set[str]
) -> None:
    stack = read_repository(
        tmp_path, {}, entrypoint=entrypoint, command="gunicorn a:app", healthcheck={"test": test}
    )

    assert {each.kind for each in netsim.load(stack.files[0]).guesses} == {"client", *kinds}


@pytest.mark.slow
def test_label_of_a_database_is_on_one_node_and_a_name_sets_no_cost(tmp_path: Path) -> None:
    named = netsim.load(write(tmp_path, PINNED))
    plain = netsim.load(write(tmp_path, PINNED.replace("gateway", "web")))

    assert named.nodes["node"].labels["has.db"].count("yes") == 1
    assert named.services["gateway"].work.cpu == plain.services["web"].work.cpu


@pytest.mark.slow
@pytest.mark.parametrize(("init", "value"), [(False, "never"), (True, "0s")])
def test_source_code_is_no_evidence_of_a_handler(tmp_path: Path, value: str, *, init: bool) -> None:
    files = {"Dockerfile": "FROM node\nCOPY . .", "a.js": 'process.on("SIGTERM", close)'}
    stack = read_repository(tmp_path, files, command="node a.js", init=init)

    guesses = netsim.load(stack.files[0]).guesses

    assert [each.values[0] for each in guesses if each.kind == "stop"] == [value]


@pytest.mark.slow
@pytest.mark.parametrize(("rate_per_s", "kept"), [(20, 40), (400, 800)])
def test_default_client_is_that_of_the_lab(tmp_path: Path, rate_per_s: int, kept: int) -> None:
    scenario = netsim.load(write(tmp_path, ROUTED), Overrides(load_rps=rate_per_s))

    assert scenario.load["users"].connection.max_kept_connections == kept


@pytest.mark.slow
def test_half_of_the_default_clients_pay_for_a_handshake(tmp_path: Path) -> None:
    result = netsim.run(write(tmp_path, ROUTED), runs=1, effort="verdict", failure_matrix=False)

    # A round trip takes 20 ms.
    assert result.workload_metrics["users"].latency_s["mean"].value == pytest.approx(
        0.03, abs=0.003
    )


def test_env_template_does_not_reach_an_image_that_copies_a_subfolder(tmp_path: Path) -> None:
    text = "services: {site: {image: a/b, build: ., ports: ['80:80']}, db: {image: postgres}}"
    files = {"stack.yml": text, ".env.example": "DB_HOST=db", "site/a.js": ""}
    evidence = []
    for source in (".", "site"):
        stack = read_repository(tmp_path, files | {"Dockerfile": f"FROM node\nCOPY {source} ."})
        evidence.append(any(".env" in call.file for call in infer_calls(stack)))

    assert evidence == [True, False]


@pytest.mark.slow
@pytest.mark.parametrize("image", ["python:3.13-slim", "node:22-alpine", "debian"])
def test_health_probe_passes_only_while_a_server_listens(tmp_path: Path, image: str) -> None:
    with http.server.HTTPServer(("", 0), http.server.BaseHTTPRequestHandler) as server:
        stack = read_repository(tmp_path, {}, image=image, ports=[f"80:{server.server_port}"])
        _, *command = find_health_probe(stack, stack.services["web"])
        if not shutil.which(command[0]):
            pytest.skip(f"needs {command[0]}")
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        listening = subprocess.run(command, capture_output=True, check=False)
        server.shutdown()

    assert listening.returncode == 0
    assert subprocess.run(command, capture_output=True, check=False).returncode == 1


@pytest.mark.parametrize("settings", [{"image": "acme/node"}, {"image": "node", "ports": []}])
def test_no_probe_without_a_known_image_and_port(tmp_path: Path, settings: dict) -> None:
    stack = read_repository(tmp_path, {}, **settings)

    assert find_health_probe(stack, stack.services["web"]) is None


@pytest.mark.full
def test_patch_works_behind_any_proxy_and_with_a_slow_start(tmp_path: Path) -> None:
    stack = write(tmp_path, ROUTED.replace("8080", "80"))  # The port on which nginx listens.

    fix = netsim.fix(stack, zero_downtime=True, overrides=Overrides(**SMALL))

    assert (fix.status, fix.manual_steps) == ("pass", ())
    assert all(x in fix.patch for x in ("traefik.swarm.lbswarm", "start-first", "127.0.0.1/80"))


@pytest.mark.full
def test_goal_that_rests_on_a_guess_passes_only_once_that_is_confirmed(tmp_path: Path) -> None:
    """Requests outlast the 2 s before SIGTERM, so a program that exits at once cuts them off."""
    stack = read_repository(tmp_path, {}, command="node a.js").files[0]
    given = Overrides(
        {
            "services.web.work.io_wait": "3s",
            "services.web.work.workers": 99,
            "load.users.connection": "new",
        },
        **SMALL,
    )

    fix = netsim.fix(stack, zero_downtime=True, overrides=given)
    (deciding,) = fix.goals[1].deciding
    ((index, value),) = deciding.values.items()
    fact = fix.guesses[index]
    confirmed = netsim.fix(
        stack, zero_downtime=True, overrides=given.with_values(fact.values[0].set)
    )

    assert (fix.status, value, confirmed.status) == ("inconclusive", "0s", "pass")


@pytest.mark.full
def test_outage_gets_the_setting_of_its_longest_phase(tmp_path: Path) -> None:
    """Redis starts at once, but its first check comes after 30 s, or 300 requests."""
    text = "services: {db: {image: redis, ports: ['80:6379'], healthcheck: {test: redis-cli}}}"

    fix = netsim.fix(write(tmp_path, text), zero_downtime=True, overrides=Overrides(**SMALL))

    assert [each.title.code for each in fix.changes] == ["change.start_interval"]
    assert fix.goals[1].after.failed_requests < 60 < 250 < fix.goals[1].before.failed_requests


@pytest.mark.full
def test_missed_goal_gets_the_patch_and_the_fact_that_would_meet_it(tmp_path: Path) -> None:
    """A task that ignores SIGTERM is killed with the requests on Traefik's connections."""
    stack = write(tmp_path, ROUTED.replace("nginx:1.27", "node:22"))
    # Each kill then fails about 20 requests. A few could also disappear by chance.
    given = Overrides({"services.site.work.io_wait": "2s"}, **SMALL)

    fix = netsim.fix(stack, zero_downtime=True, overrides=given)

    assert fix.status == "fail"
    assert ["drain"] in [[*each.values.values()] for each in fix.goals[1].deciding]


def test_any_two_values_of_different_kinds_are_tried_together(tmp_path: Path) -> None:
    guesses = dict(enumerate(netsim.load(write(tmp_path, PINNED)).guesses))

    choices = list_choices(guesses)

    rows = [{i: x.values[0] for i, x in guesses.items()} | dict(each) for each in choices]
    assert sum(len(each) > 1 for each in choices) <= 4
    for (i, one), (j, other) in combinations(guesses.items(), 2):
        if one.kind != other.kind:
            assert {(x[i], x[j]) for x in rows} == set(product(one.values, other.values))


@pytest.mark.full
def test_patch_also_holds_if_two_guesses_are_wrong(tmp_path: Path) -> None:
    """The restarts fail 12% of the requests, and each slow start 10% more."""
    service = "{image: acme/a, command: gunicorn a:app, ports: ['%d:8000']}"
    write(tmp_path, f"services: {{a: {service % 80}, b: {service % 81}}}")
    (path := tmp_path / "s.yaml").write_text("""
netsim: 1
stack: stack.yml
duration: 100s
nodes: {n: {role: manager}}
services: {a: {calls: [{to: b}]}}
load: {u: {from: outside, to: "a:80", rate: {constant: 5/s}, connection: new, timeout: 1s}}
faults: [{at: 10s, kill_task: a}, {at: 50s, kill_task: b}]
thresholds: [u.errors < 30%]
""")

    fix = netsim.fix(path, zero_downtime=True, accept=["a", "b"])

    assert (fix.status, len(fix.changes)) == ("pass", 1)
    assert [len(each.values) for each in fix.goals[0].alternatives] == [1, 1, 2]


@pytest.mark.full
def test_check_that_only_finds_the_process_verifies_no_update(tmp_path: Path) -> None:
    """It passes after 2 s, and nothing else serves for most of the other 10 s of the start."""
    stack = read_repository(
        tmp_path,
        {},
        command="gunicorn a:app",
        healthcheck={"test": "pgrep gunicorn", "interval": "2s", "retries": 30},
        deploy={"update_config": {"order": "start-first"}},
    )
    image = {"services.web.image.startup_time": "12s", "services.web.image.listens_after": 1}
    given = Overrides(image | {"load.users.connection": "new"}, **SMALL)

    fix = netsim.fix(stack.files[0], zero_downtime=True, overrides=given)

    assert fix.goals[1].after.failed_requests == pytest.approx(100, rel=0.2)
    assert [x.after.failed_requests for x in fix.manual_steps] == [0]
