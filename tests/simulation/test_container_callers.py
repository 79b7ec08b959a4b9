"""A caller gets the same verdict as a container and as a service with one replica."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.analysis.recommend.proposals.callers import propose_call_timeouts
from netsim.analysis.recommend.proposals.discovery import propose_faster_polling

#: The image of a caller, and the keys of its call.
CALLERS: list[tuple[str, dict[str, Any]]] = [
    ("traefik:v3.6", {}),
    ("nginx:1.27", {}),
    ("nginx:1.27", {"to": "tasks.app"}),
    ("haproxy:3.0", {"to": "tasks.app", "discovery": "5s"}),
    ("caddy:2", {"to": "tasks.app", "discovery": "2s"}),
    ("example/shop:1", {"connection": "new"}),
    ("example/shop:1", {"connection": {"pool": 4}, "timeout": "1s"}),
    ("example/shop:1", {"to": "tasks.app", "discovery": "once", "timeout": "1s"}),
]


def write_scenario(folder: Path, seed: int, section: str) -> Path:
    """Write a scenario whose caller is in `section`, and whose callee is killed or updated."""
    rng = random.Random(seed)
    image, call = CALLERS[seed % len(CALLERS)]
    app = {
        "replicas": rng.randint(1, 2),
        "networks": ["apps"],
        "endpoint_mode": rng.choice(["vip", "vip", "dnsrr"]),
        "update_config": {"order": rng.choice(["stop-first", "start-first"])},
        "stop_grace_period": "1s",
    }
    front = {"image": image, "networks": ["apps"], "calls": [{"to": "app"} | call]}
    if section == "containers":
        front |= {"node": "vm-1", "ports": ["80:80"]}
    else:
        front["ports"] = [{"published": 80, "target": 80, "mode": "host"}]
        front["placement"] = {"constraints": ["node.hostname == vm-1"]}
    scenario: dict[str, Any] = {
        "netsim": 1,
        "duration": "70s",
        "nodes": {"vm": {"role": "manager", "count": rng.choice([1, 3]), "cores": 2}},
        "networks": {"apps": {"driver": "overlay", "attachable": True}},
        "services": {"app": app},
        "load": {"users": {"from": "outside", "to": "vm-1:80", "rate": "4/s", "timeout": "2s"}},
        # Either the caller finds the new tasks well before that, or it never does.
        "thresholds": ["failover.recovery_time < 50s"],
    }
    scenario.setdefault(section, {})["front"] = front
    if rng.random() < 0.5:
        scenario["faults"] = [{"at": "5s", "kill_task": "app"}]
    else:
        scenario["operations"] = [{"at": "5s", "update": {"app": {"force": True}}}]
    file = folder / f"{section}.yaml"
    file.write_text(yaml.safe_dump(scenario))
    return file


def get_verdict(file: Path) -> str:
    """Return whether one run meets all thresholds. netsim itself needs two to be certain."""
    result = netsim.run(file, runs=1, effort="verdict", failure_matrix=False)
    checks = result.to_dict()["thresholds"]
    is_missed = any(each["status"] == "fail" or (each["margin"] or 0) < 0 for each in checks)
    return "fail" if is_missed else "pass"


@pytest.mark.slow
@pytest.mark.sample("0", "4")
@pytest.mark.parametrize("seed", range(50))
def test_container_keeps_the_verdict_of_a_service(seed: int, tmp_path: Path) -> None:
    as_service = get_verdict(write_scenario(tmp_path, seed, "services"))
    as_container = get_verdict(write_scenario(tmp_path, seed, "containers"))

    assert as_container == as_service


@pytest.mark.slow
def test_traefik_in_a_container_finds_a_new_task(tmp_path: Path) -> None:
    """Traefik polls the Swarm API, however it was started."""
    assert get_verdict(write_scenario(tmp_path, 0, "containers")) == "pass"


@pytest.mark.slow
def test_nginx_in_a_container_keeps_the_addresses_of_old_tasks(tmp_path: Path) -> None:
    assert get_verdict(write_scenario(tmp_path, 2, "containers")) == "fail"


@pytest.mark.parametrize("propose", [propose_faster_polling, propose_call_timeouts])
def test_proposal_changes_the_call_of_a_container(propose: Any, tmp_path: Path) -> None:
    scenario = netsim.load(write_scenario(tmp_path, 0, "containers"))

    (change,) = propose(scenario, "app")

    assert all(key.startswith("containers.front.calls") for key in change.cli_overrides)
