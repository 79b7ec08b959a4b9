"""What the models of a result derive from their fields, and how a result is assembled."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError

from netsim.core.errors import ResultError
from netsim.core.messages import message
from netsim.core.prices import Price
from netsim.results.build import build_result
from netsim.results.io import format_csv, load_result
from netsim.results.records.failures import Mechanism, describe_lost_node
from netsim.results.result import ResultData, flatten_workloads
from netsim.results.schema.manifest import RunCommand
from netsim.results.schema.outcome import is_better_state
from netsim.results.schema.place import Place
from netsim.results.schema.summary import MonthlyCost, Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import ErrorsOverTime, LatencyHistogram
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.call_graph import get_call_graph
from tests.results.made_up import USERS, S, make_busy_run, make_metrics, make_model, make_resource


@cache
def make_result() -> ResultData:
    run = make_busy_run(make_resource("node-1/cpu0", "cpu", 0.5), simulated_ps=110 * S, seed=7)
    return build_result(make_metrics(run, run), [], "fast", 1.5)


def make_command(**fields: Any) -> RunCommand:
    defaults = {
        "file": "a.yaml",
        "set": {},
        "add": {},
        "load": None,
        "seed": 3,
        "runs": None,
        "engine": "fast",
        "effort": "verdict",
        "ignore_limits": False,
    }
    return RunCommand(**defaults | fields)


@pytest.mark.slow
def test_manifest_adds_up_the_runs() -> None:
    manifest = make_result().manifest
    single = build_result(make_metrics(make_busy_run()), [], "fast", 0).manifest

    assert (manifest.seed, manifest.runs, manifest.simulated_s, manifest.events) == (
        7,
        2,
        220,
        2000,
    )
    assert (manifest.interval_method, single.interval_method) == ("t_interval", "batch_means")
    assert (manifest.confidence_level, manifest.interrupted) == (0.95, False)


@pytest.mark.slow
def test_bottleneck_points_to_the_key_that_sizes_it() -> None:
    nodes = "\n  node:\n    role: manager\n    cores: 2\n    nic: {rate: 1Gbit}"
    services = "\n  web:\n    ports: ['80:80']\n    work: {workers: 2}"

    def find_line(name: str, kind: str) -> int:
        metrics = make_metrics(
            make_busy_run(make_resource(name, kind, 0.5)), nodes=nodes, services=services
        )
        return build_result(metrics, [], "fast", 0).bottleneck.line

    assert [
        find_line("node-1/cpu0", "cpu"),
        find_line("node-1/eth0.tx", "nic_tx"),
        find_line("web.1/workers", "workers"),
    ] == [6, 7, 11]


def test_interrupted_result_cannot_pass_and_an_assumed_load_is_an_estimate() -> None:
    text = message("implicit.capacity")
    passed, failed = (
        build_condition_verdict("capacity", "capacity", text, x) for x in (None, text)
    )
    own = passed.model_copy(update={"implicit": None})

    def judge_result(*checks: ThresholdResult, interrupted: bool = False, **fields: Any) -> str:
        manifest = make_result().manifest.model_copy(update={"interrupted": interrupted})
        update = {"thresholds": checks, "manifest": manifest, "summary": Summary(**fields)}
        return make_result().model_copy(update=update).with_verdict().summary.result

    assert [judge_result(x, interrupted=True) for x in (passed, failed)] == ["inconclusive", "fail"]
    assert [judge_result(passed, x, is_load_assumed=True) for x in (passed, own, failed)] == [
        "estimate",
        "pass",
        "fail",
    ]
    assert judge_result(passed) == "pass"


def test_price_is_that_of_all_nodes_and_the_traffic() -> None:
    result = make_result()
    group = result.setup.nodes[0].model_copy(update={"price_per_h": 3, "currency": "EUR"})
    priced = result.model_copy(update={"setup": result.setup.model_copy(update={"nodes": [group]})})
    summary = Summary(monthly_cost=MonthlyCost(traffic=1460, currency="EUR"))

    assert (result.price, priced.price.per_h) == (None, 6)
    assert priced.model_copy(update={"summary": summary}).price == Price(8, "EUR")
    assert (result.has_jobs_or_autoscaling, result.warnings) == (False, [])


def test_rows_of_workloads_share_their_error_columns() -> None:
    users = make_result().workload_metrics["users"]

    rows = flatten_workloads([users, users.model_copy(update={"errors": {"dns": 2}})])

    assert [(each["errors_dns"], each["throughput_per_s_low"]) for each in rows] == [
        (0, 200),
        (2, 200),
    ]
    assert not {"jitter_s", "routes"} & rows[0].keys()


def test_command_has_only_the_options_that_were_given() -> None:
    full = make_command(
        merged_files=("b.yaml",),
        set={"x": 1},
        add={"y": 2},
        nodes="3x4",
        load="2x",
        runs=5,
        first_run=2,
        failure_matrix=True,
        ignore_limits=True,
    )

    assert (
        make_command().format_for_shell()
        == "netsim run a.yaml --seed 3 --engine fast --effort verdict"
    )
    assert full.format_for_shell() == (
        "netsim run a.yaml b.yaml --add y=2 --set x=1 --nodes 3x4 --load 2x --seed 3 --runs 5"
        " --engine fast --effort verdict --first-run 2 --failure-matrix --ignore-limits"
    )
    assert make_command(failure_matrix=False).format_for_shell().endswith(" --no-failure-matrix")
    assert "--load 50/s" in make_command(load="2x", load_rps=50).format_for_shell()
    assert "--load 2x" in make_command(load="2x", load_rps=50, set={"load.a": 1}).format_for_shell()
    commands = [
        make_command(),
        make_command(effort="full"),
        full,
        make_command(effort="full", failure_matrix=False),
    ]
    assert [each.has_failure_matrix for each in commands] == [False, True, True, False]


def test_place_of_a_call_depends_on_whether_it_is_awaited() -> None:
    calls = "[{to: api}, {to: api, wait: false}, {to: api, wait: false, optional: true}]"
    scenario = make_model(
        services=f"{{web: {{ports: ['80:80'], calls: {calls}}}, api: {{}}}}"
    ).scenario

    places = [Place.of_call(call) for call in get_call_graph(scenario).calls_by_caller["web"]]

    assert [each.kind for each in places] == ["call", "async_call", "optional_call"]
    assert [x.path for x in (places[0], USERS, Place("queue", "mail"))] == [
        "calls.web.api",
        "users",
        "queues.mail",
    ]


def test_only_a_recovery_is_better_than_one_in_progress() -> None:
    states = ("recovered", "degraded", "not_recovered")

    assert [is_better_state(each, "degraded") for each in states] == [True, False, False]
    assert [is_better_state(each, None) for each in states] == [True, False, False]


def test_chart_data_needs_lists_of_one_length() -> None:
    with pytest.raises(ValidationError):
        LatencyHistogram(low_s=[1], high_s=[2], counts=[])
    with pytest.raises(ValidationError):
        ErrorsOverTime(counts={"dns": [1], "reset": [1, 2]})


def test_lost_node_is_described_by_what_kept_sending_to_it() -> None:
    assert [
        describe_lost_node(x, "a").params["has_check"]
        for x in (Mechanism.BALANCER, Mechanism.UNCHECKED_BALANCER)
    ] == [True, False]
    mechanisms = (Mechanism.KEPT_ALIVE, Mechanism.FLOATING_ADDRESS, Mechanism.NODE_ON_PATH, None)
    assert [describe_lost_node(x, "a").code for x in mechanisms] == [
        "impact.kept_alive",
        "impact.floating_address",
        "impact.node_on_path",
        "impact.undetected_node",
    ]


def test_csv_has_nine_digits_and_no_formulas() -> None:
    assert (
        format_csv("abcde", [(2 / 3, None, "-5ms", "=1", 7)])
        == "a,b,c,d,e\n0.666666667,,-5ms,'=1,7\n"
    )


def test_damaged_network_is_refused_with_at_most_eight_problems(tmp_path: Path) -> None:
    def list_problems(**network: Any) -> list[str]:
        document = make_result().model_dump(mode="json", by_alias=True)
        document["network"] |= network
        (tmp_path / "result.json").write_text(json.dumps(document))
        with pytest.raises(ResultError) as error:
            load_result(tmp_path)
        return [line.split(":")[0].strip() for line in str(error.value).splitlines()[1:]]

    host = dict(make_result().network.hosts[0])
    stranger = host | {"group": "other"}
    empty = {"tasks": [], "nodes": [], "rps": [], "connections_per_s": []}

    assert list_problems(links=[], hosts=[host | {"zone": "a"}]) == [
        "network.links",
        "network.hosts.0.node",
        "network.hosts.0.zone",
    ]
    assert list_problems(backends={"web": empty}) == ["network.backends.web"]
    assert [list_problems(hosts=[stranger] * n)[-1] for n in (8, 9)] == [
        "network.hosts.7.group",
        "and 1 more",
    ]


def test_result_with_racks_is_loaded_as_it_was_saved(tmp_path: Path) -> None:
    metrics = make_metrics(
        make_busy_run(make_resource("node-1/cpu0", "cpu", 0.5)),
        nodes="{node: {role: manager, count: 2, labels: {rack: [a, b]}}}",
        fabric="{leaf_spine: {label: rack, spines: 2, uplink: 1Gbit}}",
    )
    (tmp_path / "result.json").write_text(
        build_result(metrics, [], "fast", 0).model_dump_json(by_alias=True)
    )

    loaded = load_result(tmp_path)

    assert [each.zone for each in loaded.network.hosts] == ["a", "b"]
    assert dict(loaded.all_resources) == loaded.resource_metrics
