"""A verdict that another plausible value of a guess would change is inconclusive."""

from __future__ import annotations

import re

import pytest

import netsim
from netsim.analysis.experiment.judging import judge_guess
from netsim.analysis.experiment.needs import OutOfBudget
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CHANGE
from netsim.analysis.inputs.loading import loads
from netsim.core.messages import message
from netsim.report.html.run_page import render_run
from netsim.report.text.sweep import list_blocking_guesses
from tests.analysis.capacity.trials import judge, make_check, make_trial, make_web
from tests.importers.stack.helpers import write_services

WEB = "web: {image: example/web, ports: ['80:80'], environment: {API_ADDR: '%s'}}"
API = "api: {image: example/%s, deploy: {replicas: %d, resources: {limits: {cpus: '1'}}}}"
SHORT = {"duration": "3s", "warmup": "1s", "runs": 2, "load.users.timeout": "1s"}
# Four tasks of one CPU suffice for 1.6 CPUs of work, but the one task of a channel does not.
BUSY = {"services.web.work.cpu": "1ms", "services.api.work.cpu": "32ms"}
BUSY |= {"services.web.calls[0].share": "100%"}
CLIENT = "`--set services.web.calls[0].client=VALUE`"


@pytest.mark.parametrize(
    ("margin", "other", "status"),
    [
        (0.5, "fail", "inconclusive"),
        (-0.5, "pass", "inconclusive"),
        (-0.5, "inconclusive", "inconclusive"),
        (0.5, "pass", None),
        (0.5, "inconclusive", None),
        (-0.5, "fail", None),
    ],
)
def test_verdict_is_withheld_in_both_directions(margin, other, status):
    evidence = judge(make_trial(make_web("replicas: 1")), make_check(margin))

    verdict = judge_guess([evidence], other, message("implicit.feasible"))

    assert (verdict and verdict[0].status) == status


def list_named_options(result):
    reasons = [each.reason for each in result.thresholds if each.reason]
    return {
        x
        for each in reasons
        if each.code == "implicit.rests_on_guess"
        for x in each.params["options"]
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("address", "image", "replicas", "values", "status", "options"),
    [
        ("api:9000", "api", 4, BUSY, "inconclusive", {CLIENT}),
        ("api:9000", "api-grpc", 4, BUSY, "inconclusive", {CLIENT}),
        ("api:9000", "api", 4, BUSY | {"services.api.work.cpu": "2ms"}, "pass", set()),
        ("api:9000", "api", 4, BUSY | {"services.web.calls[0].client": None}, "pass", set()),
        ("tasks.api:50051", "api", 4, BUSY, "fail", set()),
        ("http://api", "api", 0, {}, "inconclusive", {"`--load api=N/s`"}),
        ("http://api", "api", 0, {"services.web.calls[0].share": "100%"}, "fail", set()),
    ],
)
def test_guessed_call_decides_no_verdict(
    tmp_path, address, image, replicas, values, status, options
):
    stack = write_services(tmp_path, WEB % address, API % (image, replicas))
    scenario = netsim.load(stack, netsim.Overrides(SHORT | values, load_rps=50, nodes="3x4"))

    result = netsim.run(scenario, effort="verdict")

    assert (result.status, list_named_options(result)) == (status, options)


@pytest.mark.slow
@pytest.mark.parametrize("cpu", ["2ms", "200ms"])
def test_guess_that_cannot_be_tried_withholds_the_verdict(tmp_path, monkeypatch, cpu):
    decide = Runner.decide

    def refuse_changes(runner, experiment, rule=None):
        if rule is CHANGE:
            raise OutOfBudget
        return decide(runner, experiment, rule)

    monkeypatch.setattr(Runner, "decide", refuse_changes)
    stack = write_services(tmp_path, WEB % "api:9000", API % ("api-grpc", 4))
    values = SHORT | BUSY | {"services.api.work.cpu": cpu}
    scenario = netsim.load(stack, netsim.Overrides(values, load_rps=50, nodes="3x4"))

    assert netsim.run(scenario, effort="verdict").status == "inconclusive"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "values", "status"),
    [
        ("15ms", {}, "inconclusive"),
        ("50ms", {}, "inconclusive"),
        ("200ms", {}, "pass"),
        ("15ms", {"outside.rtt": "20ms"}, "fail"),
        ("50ms", {"outside.rtt": "20ms"}, "pass"),
    ],
)
def test_assumed_round_trip_decides_no_latency(tmp_path, limit, values, status):
    """A new connection takes two round trips, which is 40 ms by the guess."""
    stack = write_services(tmp_path, "web: {image: example/web, ports: ['80:80']}")
    values = {
        "services.web.work.cpu": "1ms",
        "thresholds": [f"users.latency.p90 < {limit}"],
        **values,
    }
    scenario = netsim.load(stack, netsim.Overrides(SHORT | values, load_rps=50, nodes="3x4"))

    assert netsim.run(scenario, effort="verdict").status == status


def run_stack(tmp_path, services, values, nodes="3x4", load_rps=50):
    stack = write_services(tmp_path, *services)
    overrides = netsim.Overrides(SHORT | values, load_rps=load_rps, nodes=nodes)
    result = netsim.run(netsim.load(stack, overrides), effort="verdict")
    assert not result.summary.missing_parts
    return result


def name_keys(result):
    return {each.removeprefix("`--set ").partition("=")[0] for each in list_named_options(result)}


PINNED = (
    "web: {image: example/web, ports: ['80:80'], "
    "deploy: {replicas: 3, placement: {constraints: [node.labels.tier == front]}}}"
)
LABEL = "nodes.node.labels.tier"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cpu", "values", "status", "keys"),
    [
        ("2ms", {}, "pass", set()),
        ("32ms", {}, "inconclusive", {LABEL}),
        ("32ms", {LABEL: "[front, back, back]"}, "fail", set()),
        ("200ms", {}, "fail", set()),
    ],
)
def test_guessed_label_decides_no_verdict(tmp_path, cpu, values, status, keys):
    """1.6 CPUs of work fit on three nodes, but not on the one that is guessed to have the label."""
    result = run_stack(tmp_path, [PINNED], {"services.web.work.cpu": cpu, **values}, nodes="3x1")

    assert (result.status, name_keys(result)) == (status, keys)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cpus", "values", "status", "keys"),
    [
        (2, {}, "pass", set()),
        (0.25, {}, "inconclusive", {"services.redis.role"}),
        (0.25, {"services.redis.role": "cache"}, "pass", set()),
    ],
)
def test_guessed_role_decides_no_verdict(tmp_path, cpus, values, status, keys):
    """Only its name makes it a cache. As an application, it would need half a CPU."""
    limits = f"deploy: {{resources: {{limits: {{cpus: '{cpus}'}}}}}}"
    services = WEB % "redis:6379", f"redis: {{image: example/thing, volumes: [/data], {limits}}}"
    values = {"services.web.work.cpu": "1ms", "services.web.calls[0].count": 1, **values}

    result = run_stack(tmp_path, services, values)

    assert (result.status, name_keys(result)) == (status, keys)


@pytest.mark.slow
@pytest.mark.parametrize(("share", "status"), [(None, "inconclusive"), ("50%", "fail")])
def test_guessed_connections_of_clients_decide_no_latency(tmp_path, share, status):
    """A new connection takes two round trips of 20 ms, and an open one takes one."""
    values = {"services.web.work.cpu": "1ms", "outside.rtt": "20ms"}
    values |= {"thresholds": ["users.latency.mean < 27ms"], "load.users.connection.pool": 4}
    values |= {"load.users.connection.new_share": share} if share else {}

    result = run_stack(tmp_path, ["web: {image: example/web, ports: ['80:80']}"], values)

    assert result.status == status


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "status"), [("25%", "inconclusive"), ("60%", "pass")])
def test_guessed_cpu_time_decides_no_limit_on_a_node(tmp_path, limit, status):
    """By the guess of 10 ms, the requests need an eighth of the node."""
    values = {"thresholds": [f"nodes.node-1.cpu < {limit}"]}

    result = run_stack(tmp_path, ["web: {image: example/web, ports: ['80:80']}"], values, "1x4")

    assert result.status == status


@pytest.mark.slow
def test_page_marks_the_guessed_parts_of_the_latency(tmp_path):
    stack = write_services(tmp_path, WEB % "http://api", API % ("api", 2))
    values = SHORT | {"services.web.work.cpu": "1ms"}
    scenario = netsim.load(stack, netsim.Overrides(values, load_rps=5, nodes="3x4"))

    page = render_run(netsim.run(scenario, effort="verdict"))

    options = re.findall(r'class="muted guessed">.*<code>(.*)</code>', page)
    assert sorted(options) == ["--cpu api=TIME", "--set outside.rtt=VALUE"]


#: 600 Mbit/s between two nodes, for which the catalog guesses 400.
TRANSFERS = """netsim: 1
duration: 2s
warmup: 1s
runs: 2
nodes: {node: {role: manager, count: 2, machine: hetzner/ccx23}}
networks: {app: {mtu: 1400}}
services:
  web: {networks: [app], placement: {constraints: [node.hostname == node-1]}}
  cache: {networks: [app], placement: {constraints: [node.hostname == node-2]}}
load: {reads: {from: web, to: cache, rate: 150/s, response_size: 500kB, timeout: 1s}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "status"), [({}, "inconclusive"), ({"nodes.node.nic.rate": "400Mbit"}, "fail")]
)
def test_rate_of_low_confidence_fails_no_run(values, status):
    assert netsim.run(loads(TRANSFERS, overrides=values), effort="verdict").status == status


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
@pytest.mark.parametrize("values", [{}, {"nodes.node.nic.rate": "400Mbit"}])
def test_max_load_names_the_guessed_rate_that_sets_it(values):
    given = {"load.reads.rate": "50/s", "services.cache.work.cpu": "100us"}
    scenario = loads(TRANSFERS, overrides=given | values)

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "link"
    assert ("summary.guessed_limit" in [each.code for each in summary.notes]) == (not values)


@pytest.mark.slow
def test_sweep_names_the_entry_that_blocks_it_once(tmp_path):
    (tmp_path / "swarm.yaml").write_text("""netsim: 1
duration: 2s
warmup: 1s
runs: 2
nodes: {node: {role: manager}}
services: {web: {ports: ["80:80"], work: {cpu: 50ms, workers: 1}}}
load: {users: {from: outside, to: "web:80", rate: 50/s, timeout: 1s}}
assumed: {services.web.work.cpu: {value: 50ms, range: [1ms, 100ms]}}
""")
    (tmp_path / "sweep.yaml").write_text("sweep: {scenario: swarm.yaml, vary: {load: [1x, 2x]}}")

    sweep = netsim.sweep(tmp_path / "sweep.yaml")

    (sentence,) = list_blocking_guesses(sweep)
    assert [point.result for point in sweep.points] == ["inconclusive"] * 2
    assert "`services.web.work.cpu`" in sentence
