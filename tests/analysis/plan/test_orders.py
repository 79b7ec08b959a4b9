"""Plans for small swarms whose cheapest hardware is known from trying every size."""

import subprocess
from pathlib import Path

import pytest

import netsim
from netsim.analysis.recommend.change import change_replicas
from netsim.analysis.recommend.patch import Patcher

pytestmark = pytest.mark.full

ONE_TIER = """netsim: 1
duration: 20s
warmup: 5s
nodes:
  manager: {count: 3, role: manager, machine: aws/m5.large}
  app: {count: 4, machine: aws/m5.large}
services:
  web:
    replicas: 4
    ports: ["80:8000"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {lognormal: {mean: 150ms, cv: 0.6}}, workers: 64}
load:
  users: {from: outside, to: "web:80", rate: 30/s, connection: new, timeout: 10s}
thresholds: [users.latency.p95 < 800ms]
"""
FULL_SUBNET = """netsim: 1
duration: 6s
warmup: 2s
nodes:
  manager: {role: manager, cores: 2, price: 50 EUR/month}
  app: {count: 4, cores: 2, price: 100 EUR/month}
networks:
  metrics: {subnet: 10.30.0.0/28}
services:
  agent: {mode: global, networks: [metrics]}
  web:
    replicas: 12
    ports: ["80:8000"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 40ms}}, workers: 16}
load:
  users: {from: outside, to: "web:80", rate: 100/s, timeout: 5s}
thresholds: [users.latency.p95 < 500ms]
"""


def plan(text: str, folder: Path, load: float, **question: str) -> netsim.Plan:
    file = folder / "swarm.yaml"
    file.write_text(text)
    return netsim.plan(file, overrides=netsim.Overrides(load=load), **question)


def test_larger_machines_are_ordered_if_they_cost_less_than_more(tmp_path: Path) -> None:
    purchase = plan(ONE_TIER, tmp_path, 3).purchase

    (step,) = purchase.steps
    (line,) = step.order
    assert (line.quantity, line.machine, line.replaces.machine) == (
        4,
        "aws/m5.xlarge",
        "aws/m5.large",
    )
    assert step.monthly_cost == pytest.approx(280, abs=1)
    assert step.max_rps.value > purchase.load_rps
    assert [each.replaces for each in purchase.alternative.order] == [None]


def test_fewest_nodes_each_get_a_replica(tmp_path: Path) -> None:
    found = plan(ONE_TIER, tmp_path, 3, min_nodes="app")

    assert (found.summary.value, found.set) == (9, {"services.web.replicas": "9"})


def test_full_subnet_is_a_free_step_before_the_nodes(tmp_path: Path) -> None:
    steps = plan(FULL_SUBNET, tmp_path, 2.5).purchase.steps

    assert [(step.changes[0].code, step.monthly_cost) for step in steps] == [
        ("change.subnet", 0),
        ("change.nodes", pytest.approx(200)),
        ("purchase.force", 0),
    ]
    assert all(step.reason for step in steps)


@pytest.mark.parametrize("other_use", ["", "${WEB_REPLICAS}"])
def test_patch_changes_a_count_in_the_env_file_and_quotes_no_other_line(tmp_path, other_use):
    (tmp_path / "prod.env").write_text(
        "db_pass=hunter2\nexport WEB_REPLICAS='2' # web\nlast=tiger\n"
    )
    (tmp_path / "stack.yml").write_text(
        "services:\n  web:\n    image: nginx\n    ports: ['80:80']\n"
        f"    environment: {{N: 'x{other_use}'}}\n    deploy:\n      replicas: ${{WEB_REPLICAS}}\n"
    )
    (tmp_path / "swarm.yaml").write_text(
        "netsim: 1\nstack: stack.yml\nenv_file: [prod.env]\nnodes: {node: {role: manager}}\n"
    )
    patcher = Patcher(netsim.load(tmp_path / "swarm.yaml"))
    changes = [change_replicas("web", 2, 12)]

    patch = patcher.build_patch(changes)

    assert bool(patcher.edit(changes).manual) == bool(other_use)
    if not other_use:
        diff = patch.format_diff()
        subprocess.run(["git", "apply"], input=diff, text=True, cwd=patch.folder, check=True)
        assert netsim.load(tmp_path / "swarm.yaml").services["web"].replicas == 12
        assert "hunter2" not in diff
        assert "tiger" not in diff
