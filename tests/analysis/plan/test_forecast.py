"""A plan for growth agrees with arithmetic and with plain runs."""

from __future__ import annotations

import math
from datetime import date
from pathlib import Path

import pytest

import netsim
from netsim.cli.main import main
from tests.helpers import REPO_ROOT, split_command

pytestmark = pytest.mark.slow

#: Both workloads together need 0.8 of the two CPUs, so the threshold fails at 1.75x.
STORE = """netsim: 1
duration: 10s
warmup: 1s
runs: 3
nodes: {box: {role: manager, machine: hetzner/ccx13}}
services: {db: {ports: ["80:80"], storage: local, work: {cpu: 40ms}}}
load:
  reads: {from: outside, to: "db:80", rate: {constant: 15/s}}
  writes: {from: outside, to: "db:80", rate: {constant: 5/s}}
thresholds: [nodes.box-1.cpu < 70%]
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (path := tmp_path / "store.yaml").write_text(STORE)
    return path


@pytest.mark.full
def test_all_workloads_grow_and_a_store_gets_a_larger_machine(file: Path) -> None:
    plan = netsim.plan(file, growth=(0.08, "month"), start=date(2030, 7, 31))

    (step,) = plan.forecast.steps
    assert step.due == date(2031, 2, 28)
    assert plan.forecast.months_left == pytest.approx(math.log(1.75, 1.08), abs=0.4)
    assert (plan.status, step.month, step.last_month) == ("found", 7, 12)
    assert step.set == {"nodes.box.machine": "hetzner/ccx23"}
    assert step.monthly_cost == pytest.approx(netsim.load(file, step.set).price.per_h * 730)
    assert step.single_points == ("box-1",)


@pytest.mark.full
def test_slow_growth_is_followed_up_to_the_first_limit(file: Path) -> None:
    forecast = netsim.plan(file, growth=(0.2, "year")).forecast

    assert forecast.months >= forecast.months_left == pytest.approx(12 * math.log(1.75, 1.2), abs=2)


@pytest.mark.full
def test_swarm_that_fails_today_gets_a_step_now(file: Path) -> None:
    plan = netsim.plan(file, growth=(0.02, "month"), overrides=netsim.Overrides(load=2))

    assert (plan.status, plan.forecast.months_left, plan.forecast.steps[0].month) == ("fail", 0, 0)


@pytest.mark.full
def test_store_that_outgrows_its_machine_family_gets_cpus_without_a_price(file: Path) -> None:
    """Month 12 needs 0.8 * 1.13^12 / 70% = 5 CPUs, and the family's largest type has 4."""
    file.write_text(STORE.replace("hetzner/ccx13", "digitalocean/c-2"))

    plan = netsim.plan(file, growth=(0.13, "month"))

    last = plan.forecast.steps[-1]
    assert (plan.status, last.set["nodes.box.cores"], last.monthly_cost) == ("found", "6", None)


@pytest.mark.full
def test_plan_that_runs_out_of_changes_does_not_pass(file: Path) -> None:
    """No hardware lowers the throughput, which passes its limit in month 7."""
    plan = netsim.plan(file, growth=(0.08, "month"), thresholds=["reads.throughput < 25/s"])

    assert (plan.status, plan.forecast.stages[-1].last_month) == ("inconclusive", 6)


@pytest.mark.full
def test_own_fault_that_fails_a_plain_run_leaves_no_time(file: Path) -> None:
    overrides = {"faults": "[{at: 1s, link_down: box-1, for: 5s}]", "load.reads.timeout": "1s"}

    plan = netsim.plan(
        file, growth=(0.08, "month"), overrides=overrides, thresholds=["errors < 1%"]
    )

    assert (plan.status, plan.forecast.months_left) == ("fail", 0)


@pytest.mark.full
def test_cheapest_machine_is_sized_for_the_last_month(file: Path) -> None:
    assert netsim.plan(file, cheapest="box", growth=(0.08, "month")).machine == "hetzner/cpx32"


@pytest.mark.full
@pytest.mark.usefixtures("run_cache")
def test_shop_with_a_daily_peak() -> None:
    """The peak needs 57% of the app nodes' CPUs and 38% of the database's."""
    shop = REPO_ROOT / "tests/data/agreement/growth.yaml"

    forecast = netsim.plan(shop, growth=(0.08, "month"), months=7).forecast

    assert [each.service for each in forecast.limits[:2]] == ["web", "db"]
    assert forecast.today.node_down.months.value < 2
    assert forecast.steps[-1].last_month == 7
    for step in forecast.stages:
        assert main([*split_command(step.command)[1:], "--effort", "verdict"]) == 0
    later = netsim.load(shop, netsim.Overrides(load=1.08 ** (forecast.months_left + 1)))
    assert netsim.run(later, effort="verdict").status == "fail"


@pytest.mark.full
def test_fix_names_what_its_patch_leaves_nearly_full(file: Path) -> None:
    file.write_text(STORE.replace("70%", "90%").replace("hetzner/ccx13", "digitalocean/c-2"))

    fix = netsim.fix(str(file), overrides=netsim.Overrides(load=4.25))

    assert {"nodes.box.machine": "digitalocean/c-4"} in [each.set for each in fix.changes]
    (note,) = (each for each in fix.notes if each.code == "fix.next_limit")
    assert note.params["utilization"] == pytest.approx(4.25 * 0.8 / 4, abs=0.01)


@pytest.mark.full
def test_limit_that_runs_only_warn_of_is_a_risk(file: Path) -> None:
    overrides = {"load.reads.connection": "{pool: 1500}"}

    plan = netsim.plan(file, growth=(0.08, "month"), overrides=overrides)

    (note,) = (each for each in plan.notes if each.code == "analysis.exceeded_in_month")
    assert note.params["problem"].code == "limit.open_files"


@pytest.mark.full
def test_worst_crash_is_the_one_that_fails_the_thresholds_first(file: Path) -> None:
    """Without a node, web is full at 2.5x and db at 5x, but db exceeds its threshold at 1.5x."""
    file.write_text("""netsim: 1
duration: 10s
warmup: 1s
runs: 3
nodes: {app: {count: 3, role: manager, cores: 1}, data: {count: 2, cores: 1}}
services:
  web:
    mode: global
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 40ms}
    calls: [{to: db, connection: new}]
  db: {mode: global, placement: {constraints: [node.role == worker]}, work: {cpu: 10ms}}
load: {users: {from: outside, to: "web:80", rate: {constant: 20/s}, timeout: 2s}}
thresholds: [nodes.data-*.cpu < 30%]
""")

    today = netsim.plan(file, growth=(0.08, "month"), months=1).forecast.today

    down = today.node_down
    assert (today.bottleneck.code, today.bottleneck.where) == ("cpu", "data")
    assert (down.node, down.factor.value) == ("data-1", pytest.approx(1.5, rel=0.1))


@pytest.mark.full
def test_busy_workers_without_a_backlog_need_no_purchase(file: Path) -> None:
    """Month 1 needs 90% of the workers, which is no overload."""
    overrides = {
        "services.db.work": "{cpu: 20ms, io_wait: 180ms, workers: 8}",
        "load": '{reads: {from: outside, to: "db:80", rate: 24/s}}',
        "thresholds": ["reads.errors < 1%"],
    }

    plan = netsim.plan(file, growth=(0.5, "month"), months=1, overrides=overrides)

    assert (plan.forecast.today.last_month, plan.status) == (1, "found")
    assert not plan.forecast.steps


@pytest.mark.full
def test_uneven_pools_are_balanced_before_hardware_is_bought(file: Path) -> None:
    """Four connections give one of three CPUs half the calls: it is full at 1.67x, not 2.5x."""
    file.write_text("""netsim: 1
duration: 60s
runs: 3
nodes: {app: {role: manager}, index: {count: 3, cores: 1}}
services:
  web:
    replicas: 4
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    calls: [{to: api, connection: {pool: 1}}]
  api: {replicas: 3, placement: {constraints: [node.role == worker]}, work: {cpu: 40ms}}
load: {users: {from: outside, to: "web:80", rate: {constant: 30/s}, timeout: 10s}}
thresholds: [users.errors < 1%]
""")

    plan = netsim.plan(file, growth=(0.75, "month"), months=1)

    assert plan.status == "found"
    codes = [change.code for step in plan.forecast.steps for change in step.changes]
    assert codes == ["change.max_age"]


@pytest.mark.full
def test_full_links_of_edge_nodes_get_more_nodes_at_a_known_price(file: Path) -> None:
    """Month 1 sends 22 Mbit/s, which needs three links of 10 Mbit/s."""
    file.write_text("""netsim: 1
duration: 10s
runs: 3
nodes:
  manager: {role: manager, price: 10 EUR/month}
  edge: {count: 2, nic: {rate: 10Mbit}, price: 20 EUR/month}
services:
  web:
    mode: global
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == worker]}
load: {users: {from: outside, to: "web:80", rate: 70/s, response_size: 20kB, timeout: 5s}}
""")

    (step,) = netsim.plan(file, growth=(1.0, "month"), months=1).forecast.steps

    assert (step.set, step.monthly_cost) == ({"nodes.edge.count": "3"}, pytest.approx(70))


@pytest.mark.full
def test_ports_that_a_failover_uses_up_do_not_count_as_lost_capacity(file: Path) -> None:
    """Each of the two tasks has 3,000 ports for 60 s, and the lost one is replaced."""
    file.write_text("""\
netsim: 1
nodes: {node: {count: 3, role: manager}}
external: {pay: {rtt: 10ms, addresses: 1}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    sysctls: {net.ipv4.ip_local_port_range: "40000 42999"}
    calls: [{to: pay, connection: new, timeout: 2s}]
load: {users: {from: outside, to: "web:80", rate: 50/s, timeout: 3s}}
thresholds: [users.errors < 0.1%]
""")

    today = netsim.plan(file, growth=(0.08, "month"), months=1).forecast.today

    assert today.node_down.factor.value == pytest.approx(2, rel=0.15)
    assert today.node_down.months.high <= today.capacity.months.high
