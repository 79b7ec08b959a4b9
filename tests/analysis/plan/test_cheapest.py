"""Prices, CPU credits and `netsim plan --cheapest`."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.hardware.catalog import MachineType, load_machine_types
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import EngineError
from netsim.report.html.plan_page import build_cost_vs_max_load_chart
from netsim.report.text.plan import MAX_CHEAPER_CANDIDATES, render_plan_text
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.nodes import NodeGroup
from tools.consistency.case import Case
from tools.consistency.cheapest import ANSWER_HOLDS
from tools.consistency.checking import run_check
from tools.consistency.summary import summarize

ONE_NODE = """netsim: 1
duration: 5s
runs: 3
nodes: {node: {role: manager, machine: %s}}
services: {web: {ports: ["80:80"], work: {cpu: 20ms}}}
load: {users: {from: outside, to: "web:80", rate: %d/s, timeout: 2s}}
"""
#: The load keeps 2.5 CPUs busy.
GLOBAL_SERVICE = """netsim: 1
duration: 3s
warmup: 1s
nodes: {manager: {role: manager, count: 3}, worker: {count: 2}}
services:
  web:
    mode: global
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    resources: {reservations: {memory: 1G}}
    work: {cpu: 50ms, workers: 32}
load: {users: {from: outside, to: "web:80", rate: {constant: 50/s}, connection: new}}
"""
CATALOG = """tiny: {cores: 4, memory: 512M, price: 1 EUR/month}
burstable: {cores: 4, cpu_baseline: 10%, price: 4 EUR/month}
small: {cores: 2, price: 7 EUR/month}
large: {cores: 8, price: 18 EUR/month}
unknown: {cores: 64}
"""


def write(directory: Path, name: str, text: str) -> Path:
    (directory / name).write_text(text)
    return directory / name


@pytest.mark.parametrize(
    ("first", "second", "total"),
    [
        ("price: 7.3 EUR/month", "price: 0.02 EUR/h", (0.05, "EUR")),
        ("price: 0.1/h", "price: 73/month", (0.3, None)),
        ("price: 0.1/h", "machine: aws/c5.large", (0.27, "USD")),
        ("price: 0.1/h", "machine: aws/c5.large, cores: 2, memory: 4G", (0.27, "USD")),
        ("price: 0.1/h", "machine: aws/c5.large, cores: 8", None),
        ("price: 0.1/h", "machine: aws/c5.large, memory: 64G", None),
        ("machine: hetzner/cx32", "machine: aws/c5.large", None),
    ],
)
def test_total_price_needs_known_prices_in_one_currency(
    first: str, second: str, total: tuple[float, str | None] | None
) -> None:
    text = f"netsim: 1\nnodes: {{a: {{role: manager, {first}}}, b: {{count: 2, {second}}}}}"

    assert loads(text).price == (total and (pytest.approx(total[0]), total[1]))


def test_every_catalog_price_has_currency_and_date() -> None:
    prices = [each["price"] for each in load_machine_catalog().values() if "price" in each]

    assert {price.value.split()[1][:3] for price in prices} == {"EUR", "USD"}
    assert all(", as of " in price.source for price in prices)


def test_default_catalog_follows_the_group_and_skips_superseded_types() -> None:
    hetzner, _ = load_machine_types(None, NodeGroup.model_validate({"machine": "hetzner/cx32"}))
    euros, _ = load_machine_types(None, NodeGroup.model_validate({"price": "5 EUR/month"}))

    assert {each.name.partition("/")[0] for each in hetzner} == {"hetzner"}
    assert "hetzner/cx32" not in {each.name for each in hetzner}
    assert {each.name.partition("/")[0] for each in euros} == {"hetzner", "ovh"}


def test_catalog_file_reports_all_problems_with_lines(tmp_path: Path) -> None:
    file = write(tmp_path, "c.yaml", "a: {cores: 2, price: cheap}\nb: {core: 2}\nc: {count: 2}\n")

    with pytest.raises(ScenarioError) as error:
        load_machine_types(file, NodeGroup.defaults())

    found = [(each.line, each.path) for each in error.value.problems]
    assert found == [(1, "a.price"), (2, "b.core"), (3, "c.count")]


def test_catalog_file_must_not_mix_currencies(tmp_path: Path) -> None:
    file = write(tmp_path, "c.yaml", CATALOG + "other: {machine: aws/c5.large}\n")

    with pytest.raises(EngineError, match="EUR, USD"):
        load_machine_types(file, NodeGroup.defaults())


def test_catalog_file_needs_cores_and_notes_the_types_without_a_price(tmp_path: Path) -> None:
    types, (note,) = load_machine_types(write(tmp_path, "c.yaml", CATALOG), NodeGroup.defaults())

    assert [each.name for each in types] == ["tiny", "burstable", "small", "large"]
    assert note.params == {"machines": ("unknown",)}
    with pytest.raises(ScenarioError, match="MISSING"):
        load_machine_types(write(tmp_path, "c.yaml", "a: {price: 2/h}"), NodeGroup.defaults())


def make_machine(name: str, **keys: object) -> MachineType:
    spec = NodeGroup.model_validate(keys)
    return MachineType(name, spec, spec.price)


def test_machine_type_replaces_the_hardware_but_keeps_the_mtu() -> None:
    scenario = loads("netsim: 1\nnodes: {a: {role: manager, count: 3, nic: {mtu: 1400}}}")
    hardware = {"cores": 6, "cpu_baseline": "30%", "cpu_model": "cortex-a72", "memory": "5G"}
    machine = make_machine("x", price="2/h", nic={"rate": "3Gbit"}, **hardware)

    group = machine.apply_to(scenario, "a").nodes["a"]

    assert (group.count, group.nic.mtu, group.nic.rate) == (3, 1400, 3 * 10**9)
    assert all(getattr(group, key) == getattr(machine.spec, key) for key in (*hardware, "price"))


@pytest.mark.full
@pytest.mark.parametrize(
    ("n_plus", "answer", "cpus"),
    [(0, ("small", 2, 14), 4), pytest.param(1, ("small", 3, 21), 4, marks=pytest.mark.slow)],
)
def test_cheapest_matches_cpu_arithmetic(
    tmp_path: Path, n_plus: int, answer: tuple[str, int, int], cpus: int
) -> None:
    plan = netsim.plan(
        write(tmp_path, "s.yaml", GLOBAL_SERVICE),
        cheapest="worker",
        catalog=write(tmp_path, "c.yaml", CATALOG),
        n_plus=n_plus,
    )

    document = plan.to_dict()
    keys = ("machine", "count", "monthly_cost", "currency")
    assert tuple(document[key] for key in keys) == (*answer, "EUR")
    reasons = {c.machine: c.reason.code for c in plan.candidates if c.status == "fail" and c.reason}
    assert reasons["tiny"] == "analysis.too_little_memory"
    assert reasons["burstable"] == "analysis.too_few_cpus"
    assert reasons["small"] == ("purchase.too_busy" if n_plus else "analysis.too_few_cpus")
    (best,) = (each for each in plan.candidates if each.status == "pass")
    # The quick search for the maximum load has a tolerance of 8%.
    assert 1 + (best.headroom or 0) == pytest.approx(cpus / 2.5, rel=0.08)
    assert "analysis.unpriced_machines" in {note.code for note in plan.notes}
    assert f"{answer[2]}.00 EUR" in render_plan_text(plan)
    assert build_cost_vs_max_load_chart(plan).data[0].y == (answer[2],)


@pytest.mark.full
def test_cheapest_is_impossible_if_no_hardware_meets_the_threshold(tmp_path: Path) -> None:
    plan = netsim.plan(
        write(tmp_path, "s.yaml", GLOBAL_SERVICE),
        cheapest="worker",
        catalog=write(tmp_path, "c.yaml", CATALOG),
        thresholds=["p50 < 40ms"],  # Each request needs 50 ms of CPU time.
    )

    assert (plan.status, plan.machine) == ("impossible", None)
    rows = {(each.machine, each.status) for each in plan.candidates}
    assert rows == {(name, "fail") for name in ("tiny", "burstable", "small", "large")}


@pytest.mark.full
@pytest.mark.parametrize("seed", [0, 1])
def test_cheapest_equals_exhaustive_search_with_a_fifth_of_the_candidates(
    tmp_path: Path, seed: int
) -> None:
    summaries = summarize([run_check("cheapest", Case(seed, tmp_path))])

    assert [each for each in summaries if not each.is_met] == []
    assert ANSWER_HOLDS in [each.figure for each in summaries]


@pytest.mark.slow
def test_sweep_does_not_price_extra_cores_of_a_named_machine(tmp_path: Path) -> None:
    write(tmp_path, "s.yaml", ONE_NODE % ("aws/c5.large", 130))
    text = "sweep: {scenario: s.yaml, vary: {nodes.node.cores: [2, 8]}, runs: 3}"

    sweep = netsim.sweep(write(tmp_path, "sweep.yaml", text))

    assert [point.get_number("price_per_h") for point in sweep.points] == [0.085, None]
    assert [point.result for point in sweep.points] == ["fail", "pass"]
    assert (sweep.answer.criterion, sweep.answer.best) == ("size", (1,))


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "status"), [(60, "fail"), (6, "pass")])
def test_burstable_instance_must_stay_within_its_baseline(rate: int, status: str) -> None:
    result = netsim.run(loads(ONE_NODE % ("aws/t3.micro", rate)), runs=10, effort="verdict")

    (credits,) = (each for each in result.thresholds if each.metric == "nodes.node.cpu_credits")
    assert credits.status == status


@pytest.mark.full
def test_capacity_of_burstable_instance_is_its_baseline() -> None:
    result = netsim.run(loads(ONE_NODE % ("aws/t3.micro", 60)), effort="quick")

    capacity = result.summary.capacity
    assert result.status == "fail"
    assert capacity is not None
    assert capacity.cause is not None
    assert capacity.cause.code == "cpu_credits"
    # 10% of 2 vCPUs serve 10 req/s. The 300 requests of a run vary by 6%.
    assert capacity.factor.value == pytest.approx(10 / 60, rel=0.15)
    more_nodes = result.summary.recommendations[0]
    count = int(more_nodes.set["nodes.node.count"])
    assert more_nodes.price_per_h == pytest.approx(count * 0.0104)


def find_cheapest(folder: Path, scenario: str, **options: Any) -> netsim.Plan:
    file = write(folder, "s.yaml", scenario)
    catalog = write(folder, "c.yaml", CATALOG)
    return netsim.plan(file, cheapest="worker", catalog=catalog, **options)


@pytest.mark.full
def test_cheapest_adds_the_replicas_that_no_machine_can_replace(tmp_path: Path) -> None:
    limited = GLOBAL_SERVICE.replace("mode: global", "replicas: 2").replace(
        "resources: {", 'resources: {limits: {cpus: "1"}, '
    )

    plan = find_cheapest(tmp_path, limited)

    # With the margin, the load needs 3 CPUs, which is 65% of 4.6. Two nodes share six evenly.
    assert plan.set == {"services.web.replicas": "6"}
    assert "+    replicas: 6" in plan.diff.splitlines()
    assert plan.status == "found"
    assert "+    replicas: 6" in render_plan_text(plan)


@pytest.mark.full
@pytest.mark.parametrize(("margin", "answer"), [(0, ("small", 1)), (None, ("small", 2))])
def test_cheapest_keeps_a_margin_by_default(
    tmp_path: Path, margin: float | None, answer: tuple[str, int]
) -> None:
    # The load keeps 1.7 of a small machine's 2 CPUs busy, and 2.04 with the margin.
    plan = find_cheapest(tmp_path, GLOBAL_SERVICE.replace("50/s", "34/s"), margin=margin)

    assert (plan.machine, plan.count) == answer


@pytest.mark.full
def test_cheapest_machines_have_room_for_the_memory_limits(tmp_path: Path) -> None:
    plan = find_cheapest(tmp_path, GLOBAL_SERVICE.replace("reservations", "limits"))

    (tiny,) = (each for each in plan.candidates if each.machine == "tiny")
    assert tiny.reason is not None
    assert tiny.reason.code == "analysis.too_little_memory"
    assert plan.machine == "small"


def test_offer_without_a_provider_stays_in_the_network_of_the_other_nodes() -> None:
    scenario = loads(ONE_NODE % ("hetzner/cx23", 1))

    group = make_machine("own", cores=8, price="1/h").apply_to(scenario, "node").nodes["node"]

    assert (group.cores, group.nic.mtu) == (8, 1450)


@pytest.mark.slow
def test_short_table_folds_the_cheapest_failures(tmp_path: Path) -> None:
    file = write(tmp_path, "scenario.yaml", GLOBAL_SERVICE.replace("50/s", "200/s"))
    plan = netsim.plan(file, cheapest="worker", catalog="aws")
    failures = [each.status for each in plan.candidates].index("pass")

    short, full = (render_plan_text(plan, verbose=x).count("FAIL: ") for x in (False, True))

    assert short == MAX_CHEAPER_CANDIDATES + 1 < failures <= full
