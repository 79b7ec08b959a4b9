"""Input that netsim could not read, or that a scenario lacks, never passes."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

import netsim
from tests.cli.helpers import invoke, invoke_json

RUN = "--nodes 3x2 --load 30/s --cpu web=1ms --effort verdict --jobs 1 --set duration=2s"
IMPORT = "import stack.yml --nodes 3x2 -o s.yaml"


def write_stack(web="", others="", image="example/web"):
    Path("stack.yml").write_text(
        f"services:\n  web:\n    image: {image}\n    ports: ['80:8000']\n    {web}\n{others}"
    )


def list_blocking(file, overrides=None):
    findings = netsim.load(file, overrides).findings
    return [(x.code, x.detail.params) for x in findings if x.kind.lacks_input]


def edit(old, new):
    text = Path("s.yaml").read_text()
    assert old in text
    Path("s.yaml").write_text(text.replace(old, new, 1))


def read_scenario():
    return yaml.safe_load(Path("s.yaml").read_text())


@pytest.mark.parametrize(
    ("setting", "key"),
    [
        ("deploy: {resources: {limits: {cpus: '${UNSET}'}}}", "resources.limits.cpus"),
        ("deploy: {resources: {limits: {memory: '${UNSET}M'}}}", "resources.limits.memory"),
        ("deploy: {replicas: '${UNSET}'}", "replicas"),
        ("command: gunicorn app --workers ${UNSET}", "software_options.workers"),
        ("command: gunicorn\n    environment: ['WEB_CONCURRENCY=${UNSET}']",
         "software_options.workers"),
        ("deploy: {replicas: '${UNSET:-2}'}", None),
        ("environment: {GREETING: '${UNSET}'}", None),
    ],
)  # fmt: skip
def test_unset_variable_blocks_a_pass_only_if_it_can_decide(setting, key):
    write_stack(setting, image="example/web:${TAG}")

    expected = [("dropped-input", {"service": "web", "key": key, "variable": "UNSET"})]
    assert list_blocking("stack.yml") == (expected if key else [])


def test_option_supplies_what_a_variable_lacks():
    write_stack("deploy: {replicas: '${UNSET}'}")

    assert not list_blocking("stack.yml", {"services.web.replicas": 2})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "exit_code"),
    [("deploy: {resources: {limits: {cpus: '${UNSET}'}}}", 98), ("hostname: a${UNSET}", 0)],
)
def test_unset_variable_is_named_on_the_screen_and_in_the_summary(setting, exit_code):
    write_stack(setting)

    result = invoke(f"run stack.yml {RUN} --summary s.md")

    assert result.exit_code == exit_code
    assert "UNSET" in result.stdout
    assert "UNSET" in Path("s.md").read_text("utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("other", "is_blocked"),
    [("web 1798000000.5 /a 200 12ms", True), ("2026/12/20 07:30:01 [error] 7#7: no file", False)],
)
def test_log_with_unparsed_requests_blocks_a_pass(other, is_blocked):
    write_stack()
    lines = (
        f'10.0.0.1 - - [20/Dec/2026:07:30:{second:02} +0000] "GET / HTTP/1.1" 200 9 "-" "-"'
        f"\n{other}\n"
        for second in range(60)
    )
    Path("a.log").write_text("".join(lines))

    invoke(f"{IMPORT} --cpu web=1ms --requests a.log")

    assert bool(list_blocking("s.yaml")) == is_blocked
    result = invoke("run s.yaml --effort verdict --jobs 1")
    assert result.exit_code == (98 if is_blocked else 0)
    assert result.stdout.endswith("did not parse.\n") == is_blocked


OTHERS = "  api: {image: example/api, environment: {DB_HOST: db}}\n  db: {image: postgres}\n"


@pytest.mark.parametrize(
    ("variable", "added", "callee"),
    [("RECS_URL: 'http://recs'", "  recs: {image: example/recs}\n", "recs"),
     ("DB_HOST: db", "", "db")],
)  # fmt: skip
def test_scenario_is_stale_until_it_is_imported_again(variable, added, callee):
    write_stack("environment: {API_URL: 'http://api'}", OTHERS)
    invoke(IMPORT)
    edit("{to: api}", "{to: api, count: 2}")
    assert not list_blocking("s.yaml")

    write_stack(f"environment: {{API_URL: 'http://api', {variable}}}", OTHERS + added)
    assert list_blocking("s.yaml") == [("stale-scenario", {"caller": "web", "callee": callee})]

    assert invoke(IMPORT).exit_code == 0
    assert not list_blocking("s.yaml")
    assert read_scenario()["services"]["web"]["calls"] == [
        {"to": "api", "count": 2},
        {"to": callee},
    ]


def test_call_that_the_user_deleted_stays_away():
    write_stack("environment: {DB_HOST: db}", OTHERS)
    invoke(IMPORT)
    edit("    calls:\n      - {to: db}", "    #")

    assert invoke(f"{IMPORT} --cpu web=3ms").exit_code == 0
    assert read_scenario()["services"]["web"] == {"work": {"cpu": {"exponential": {"mean": "3ms"}}}}
    assert not list_blocking("s.yaml")


def test_assumed_share_stays_with_its_call_when_another_is_deleted():
    others = "  api: {image: example/api}\n  auth: {image: example/auth}\n"
    write_stack("environment: {API_URL: 'http://api', AUTH_URL: 'http://auth'}", others)
    invoke(IMPORT)
    edit("- {to: api}", "#")

    shares = [each.path for each in netsim.load("s.yaml").assumptions if each.is_share]
    assert shares == [("services", "web", "calls", 0, "share")]

    edit('  "services.web.calls[to=auth]', "  #")
    assert not any(each.is_share for each in netsim.load("s.yaml").assumptions)


def test_scenario_with_a_service_that_the_stack_has_lost_is_stale():
    write_stack("environment: {DB_HOST: db}", OTHERS)
    invoke(IMPORT)
    write_stack()

    assert list_blocking("s.yaml") == [("stale-scenario", {"name": "db"})]


@pytest.mark.slow
def test_stale_scenario_leaves_the_gate_undecided():
    write_stack()
    invoke(f"{IMPORT} --load 30/s --cpu web=1ms")
    invoke("run s.yaml --effort verdict --jobs 1 -o old")
    api = "  api: {image: example/api, healthcheck: {test: curl a}, deploy: {replicas: 2}}"
    write_stack("environment: {API_URL: 'http://api'}", api)

    assert invoke("compare old s.yaml --fail-on regression --jobs 1").exit_code == 98


def test_second_import_changes_the_keys_that_were_not_edited():
    write_stack()
    invoke(f"{IMPORT} --load 20/s")
    edit("timeout: 10s}", "timeout: 5s}  # Mine")

    assert invoke(f"{IMPORT} --load 150/s").exit_code == 0

    users = read_scenario()["load"]["users"]
    assert (users["rate"], users["timeout"]) == ("150/s", "5s")
    assert "# Mine" in Path("s.yaml").read_text()


def test_second_import_refuses_to_choose_between_an_edit_and_a_new_value():
    write_stack()
    invoke(f"{IMPORT} --load 20/s")
    edit("rate: 20/s", "rate: 30/s")
    before = Path("s.yaml").read_text()

    result = invoke(f"{IMPORT} --load 150/s")

    assert (result.exit_code, Path("s.yaml").read_text()) == (3, before)
    assert "load.users.rate" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("is_other_build", "is_regression"), [(True, False), (False, True)])
def test_finding_that_only_a_new_build_sees_is_no_regression(is_other_build, is_regression):
    write_stack()
    invoke(f"run stack.yml {RUN} -o new")
    old = json.loads(Path("new/result.json").read_text("utf-8"))
    old["findings"] = []
    if is_other_build:
        del old["manifest"]["build"], old["manifest"]["finding_codes"]
    Path("old.json").write_text(json.dumps(old))

    comparison = invoke_json("compare old.json new")

    assert comparison["regression"] == is_regression
    assert bool(comparison["inputs"]) == is_other_build


def test_default_network_of_traefik_counts_for_all_stacks():
    Path("proxy.yml").write_text(
        "services: {traefik: {image: 'traefik:v3', networks: [a], ports: ['80:80'], command: "
        "[--providers.swarm.network=a]}}\nnetworks: {a: {external: true}}"
    )
    labels = "deploy: {labels: ['traefik.http.routers.w.rule=Host(`w`)']}"
    write_stack(f"networks: [a, default]\n    {labels}", "networks: {a: {external: true}}")

    def list_codes(*files):
        return {each.code for each in netsim.load(files).findings}

    assert "traefik-network" in list_codes("stack.yml")
    assert "traefik-network" not in list_codes("proxy=proxy.yml", "app=stack.yml")


@pytest.mark.parametrize(("count", "is_pinned"), [(1, True), (6, False)])
def test_label_pins_a_service_only_if_one_node_has_it(count, is_pinned):
    write_stack("deploy: {placement: {constraints: [node.labels.tier == app]}}")

    findings = invoke_json(f"check stack.yml --nodes app={count}x2")["findings"]

    assert ("pinned-service" in {each["code"] for each in findings}) == is_pinned
