"""Plans for a load, against queueing arithmetic and plain runs of their steps."""

from __future__ import annotations

import json
import subprocess
from functools import cache
from pathlib import Path
from tempfile import mkdtemp

import pytest
from bs4 import BeautifulSoup

import netsim
from netsim.analysis.recommend.search import ChangeSearch
from netsim.report.html.plan_page import render_plan
from netsim.report.text.plan import describe_verdict
from netsim.report.text.purchase import PurchaseText

pytestmark = pytest.mark.slow

#: Web needs 2 of the 6 CPUs of the app nodes, and db a fifth of its one thread.
SHOP = """\
netsim: 1
duration: 10s
nodes:
  manager: {role: manager, count: 3, cores: 2, price: 10 USD/month, labels: {zone: [a, b, c]}}
  app: {count: 3, cores: 2, price: 50 USD/month, labels: {zone: [a, b, c], tier: app}}
networks: {shop: {}}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["80:80"]
    placement: {constraints: [node.labels.tier == app]}
    work: {cpu: 40ms, threads: 1}
    calls: [{to: db, timeout: 1s}]
  db:
    networks: [shop]
    image: redis
    placement: {constraints: [node.hostname == manager-1]}
    work: {cpu: 4ms, threads: 1}
load:
  users: {from: outside, to: "web:80", rate: 50/s, connection: new, timeout: 3s}
thresholds: [users.latency.p99 < 1s, users.errors < 1%]
"""


@cache
def write_shop() -> Path:
    path = Path(mkdtemp()) / "shop.yaml"
    path.write_text(SHOP)
    return path


@cache
def plan(load: float, **goals: object) -> netsim.Plan:
    return netsim.plan(write_shop(), overrides=netsim.Overrides(load=load), **goals)


def run_with(steps: list, load: float) -> str:
    values = {path: value for step in steps for path, value in step.set.items()}
    scenario = netsim.load(write_shop(), netsim.Overrides(values | {"duration": "40s"}, load=load))
    return netsim.run(scenario, effort="verdict", runs=2, seed=7).status


@pytest.mark.full
def test_load_that_passes_needs_no_step() -> None:
    found = plan(1.5)

    assert (found.status, found.purchase.steps, found.purchase.monthly_cost) == ("pass", (), 0)
    assert found.purchase.verified_rps == 75


def test_plan_passes_a_long_run() -> None:
    """Four times the load keeps 8 CPUs busy, so it needs a fifth node and more replicas."""
    found = plan(4)
    steps = found.purchase.steps

    assert (found.status, [step.kind for step in steps]) == ("pass", ["buy", "change"])
    added = int(steps[0].set["nodes.app.count"]) - 3
    assert added in (2, 3)
    assert [step.monthly_cost for step in steps] == pytest.approx([50 * added, 0])
    assert steps[-1].max_rps.value >= 200
    assert run_with(steps, 4) == "pass"
    assert run_with([], 4) == "fail"


def test_saved_patch_gives_the_swarm_that_was_verified(tmp_path: Path) -> None:
    found = plan(4)
    found.save(tmp_path / "out")
    (tmp_path / "shop.yaml").write_text(SHOP)

    subprocess.run(["git", "apply", "out/plan.patch"], cwd=tmp_path, check=True)

    steps = json.loads((tmp_path / "out/plan.json").read_text())["purchase"]["steps"]
    values = {path: value for step in steps for path, value in step["set"].items()}
    patched, expected = netsim.load(tmp_path / "shop.yaml"), netsim.load(write_shop(), values)
    assert (patched.nodes, patched.services) == (expected.nodes, expected.services)


def test_screen_names_what_the_patch_lacks_and_what_the_worst_failure_takes_down() -> None:
    found = plan(4)
    first, second = found.purchase.steps
    steps = first.model_copy(update={"is_in_patch": False}), second
    text = PurchaseText(found, found.purchase.model_copy(update={"steps": steps}))

    assert text.render("out/report.html", verbose=False).endswith("but it lacks step 1.")
    assert {
        row[-1].rpartition(" nothing replaces ")[2] for row in text.build_failure_table().rows
    } == {"db"}


def test_page_has_at_most_600_words_before_its_details() -> None:
    page = BeautifulSoup(render_plan(plan(4)), "html.parser")
    for hidden in page.select("script, style, details"):
        hidden.decompose()

    assert "200 req/s" in page.select_one("#summary h2").text
    assert 150 < len(page.get_text(" ").split()) <= 600


@pytest.mark.full
def test_one_database_is_named_with_the_load_that_can_be_reached() -> None:
    """The one thread of db is full at 250 req/s."""
    found = plan(8)

    assert (found.status, describe_verdict(found)[0]) == ("impossible", "FAIL")
    assert found.purchase.limit.params["service"] == "db"
    assert 170 < found.purchase.verified_rps < 250
    assert run_with(found.purchase.steps, found.purchase.verified_rps / 50) == "pass"


@pytest.mark.full
def test_no_plan_saves_a_pinned_database_unless_its_loss_is_accepted() -> None:
    """At 2.5 times the load, web needs 5 CPUs, and two zones have 4."""
    lost, accepted = plan(2.5, zone_down=True), plan(2.5, zone_down=True, accept=("db",))

    assert (lost.status, lost.purchase.event.target) == ("impossible", "zone=a")
    assert accepted.status == "pass"
    reasons = [step.reason for step in accepted.purchase.steps if step.kind == "buy"]
    assert [each.params["is_down"] for each in reasons] == [True]


@pytest.mark.full
def test_pinned_monitor_that_gets_no_request_does_not_prevent_a_plan(tmp_path: Path) -> None:
    monitor = "  monitor%d: {placement: {constraints: [node.hostname == manager-%d]}}\n"
    monitors = "".join(monitor % (number, number) for number in (1, 2, 3))
    path = tmp_path / "shop.yaml"
    path.write_text(SHOP.replace("load:", monitors + "load:"))

    found = netsim.plan(path, overrides=netsim.Overrides(load=2.5), zone_down=True, accept=["db"])

    assert (found.status, found.purchase.steps[0].kind) == ("pass", "buy")


@pytest.mark.full
@pytest.mark.parametrize(("load", "status"), [(1, "pass"), (2.5, "fail")])
def test_accepted_store_in_each_zone_does_not_hide_an_overload(load: float, status: str) -> None:
    """At 2.5 times the load, web needs 5 CPUs, and two zones have 4."""
    store = "{networks: [shop], placement: {constraints: [node.hostname == manager-%d]}}"
    added = {"services.cache": store % 2, "services.search": store % 3}
    values = {
        "services.web.calls": "[{to: db}, {to: cache}, {to: search}]",
        "thresholds": "[users.errors < 1%, redundancy.zones >= 1 except db cache search]",
    }
    scenario = netsim.load(write_shop(), netsim.Overrides(values, add=added, load=load))

    assert netsim.run(scenario, effort="verdict").thresholds[1].status == status


@pytest.mark.full
def test_zone_that_overloads_the_others_gets_nodes_before_any_setting_is_tried(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """At 2.5 times the load, web needs 5 CPUs, and two zones have 4."""
    tried = []
    try_batch = ChangeSearch._try_batch

    def record(search, goal, changes, batch):
        if goal.stopped == ():  # The goal of a crash.
            tried.extend(batch)
        return try_batch(search, goal, changes, batch)

    monkeypatch.setattr(ChangeSearch, "_try_batch", record)
    load = netsim.Overrides({"services.web.replicas": 18}, load=2.5)

    found = netsim.plan(write_shop(), overrides=load, zone_down=True, accept=["db"])

    assert (found.status, found.purchase.steps[0].kind, tried) == ("pass", "buy", [])


@pytest.mark.full
def test_fewest_nodes_come_with_the_replicas_that_they_need() -> None:
    """Web needs 8 CPUs, so four nodes would be full. Five need the same number of tasks each."""
    found = netsim.plan(write_shop(), min_nodes="app", overrides=netsim.Overrides(load=4))

    assert (found.summary.value, found.set) == (5, {"services.web.replicas": "15"})
    assert max(point.at for point in found.points) <= 50


def test_worst_failure_can_be_that_of_a_node_in_no_zone(tmp_path: Path) -> None:
    text = SHOP.replace("networks: {shop: {}}", "  data: {cores: 2}\nnetworks: {shop: {}}")
    (tmp_path / "shop.yaml").write_text(text.replace("== manager-1", "== data-1"))

    found = netsim.plan(tmp_path / "shop.yaml", overrides=netsim.Overrides(load=1.2))
    worst = found.purchase.worst_before

    assert (worst.target, worst.is_ongoing) == ("data-1", True)


@pytest.mark.full
def test_called_service_without_replicas_gets_one(tmp_path: Path) -> None:
    (file := tmp_path / "idle.yaml").write_text("""netsim: 1
duration: 5s
nodes: {host: {role: manager}}
services: {web: {ports: ["8080:80"], replicas: 0, work: {cpu: 50ms}}}
load: {users: {from: outside, to: "web:8080", rate: 5/s}}
""")

    found = netsim.plan(file, overrides=netsim.Overrides(load=2))

    assert found.status == "pass"
    assert [step.set for step in found.purchase.steps] == [{"services.web.replicas": "1"}]
