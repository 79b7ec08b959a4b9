"""Compares the presets of servers with the real programs. `validation.servers` records them."""

from __future__ import annotations

import json
import math
from functools import cache
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.command_line import CommandLine
from netsim.importers.given_options import GivenOption, is_harmless
from netsim.importers.stack.loader import parse_stack
from netsim.importers.stack.not_modeled import find_unmodeled_settings
from netsim.scenario.programs import identify_program
from netsim.scenario.schema.root import Scenario
from netsim.scenario.software_presets import compute_preset_values
from validation.servers import probes
from validation.servers.__main__ import RECORDINGS, load_table

TABLE = load_table()
#: A busy machine delays an exit, and some servers check their timeouts only once per second.
TOLERANCE_S = 1.5
#: How often the programs with a slower timer check their timeouts.
TIMER_PERIOD_S = {"bun": 4, "waitress": 30}
#: The recorded releases that are older than the newest one, which a preset assumes.
OLD_RELEASES = {"puma"}
#: All other options of the recorded commands are modeled or harmless.
NOTES = {
    "granian-backpressure": ["--backpressure"],
    "gunicorn-connections": ["--worker-connections"],
    "hypercorn-workers": ["--graceful-timeout"],
    "tomcat": ["-Dport"],
    "uwsgi-options": ["--harakiri"],
    "waitress-connections": ["--connection-limit"],
}


@cache
def load_recordings() -> dict[str, Any]:
    return dict(json.loads(RECORDINGS.read_text(encoding="utf-8")))


def write_stack(folder: Path, entry: dict[str, Any]) -> Path:
    keys = ("image", "command", "environment", "init")
    service = {"image": "example/shop", "ports": ["80:8000"]}
    service |= {key: entry[key] for key in keys if key in entry}
    service["command"] = entry["command"].replace("127.0.0.1", "0.0.0.0")
    service["x-netsim"] = {k: entry[k] for k in ("software", "software_options") if k in entry}
    for name, text in entry.get("files", {}).items():
        content = text.replace("127.0.0.1", "0.0.0.0").replace("UPSTREAM", "app:3000")
        (folder / name).write_text(content)
    mount = entry.get("mount", "")
    service["volumes"] = [f"./{name}:{mount}/{name}" for name in entry.get("files", ())]
    services = {"web": service}
    if "upstream" in entry:
        del service["command"]
        services["app"] = {"image": "example/shop", "command": entry["upstream"]}
    (folder / "stack.yml").write_text(json.dumps({"services": services}))
    return folder / "stack.yml"


def load_scenario(folder: Path, entry: dict[str, Any]) -> Scenario:
    load = entry.get("load", {"rate_per_s": 1, "sleep_s": 0, "duration_s": 1})
    users = {"rate": f"{load['rate_per_s']}/s", "timeout": f"{probes.CLIENT_TIMEOUT_S}s"}
    server = {"work": {"cpu": "1ms", "io_wait": f"{load['sleep_s']}s"}}
    behind_proxy = {"web": {"calls": [{"to": "app"}]}, "app": server}
    scenario = {
        "netsim": 1,
        "stack": write_stack(folder, entry).name,
        "duration": f"{load['duration_s']}s",
        "runs": 2,
        "nodes": {"node": {"role": "manager", "cores": 2}},
        "services": behind_proxy if "upstream" in entry else {"web": server},
        "load": {"users": {"from": "outside", "to": "web:80", "connection": "new", **users}},
        "thresholds": ["users.errors < 1%"],
    }
    (folder / "scenario.yaml").write_text(json.dumps(scenario))
    return netsim.load(folder / "scenario.yaml")


def to_seconds(text: str | None) -> float:
    return math.inf if text in (None, "never") else parse_duration(text) / PS_PER_S


def assert_time(measured_s: float | None, preset_s: float, max_s: float, late_s: float) -> None:
    """Check a recorded time, which is None if nothing happened within `max_s`."""
    if measured_s is None:
        assert preset_s >= max_s
    else:
        assert preset_s - 0.2 <= measured_s <= preset_s + late_s


@pytest.mark.slow
@pytest.mark.parametrize("name", TABLE["presets"])
def test_preset_matches_the_real_server(name: str, tmp_path: Path) -> None:
    entry = TABLE["presets"][name]
    real = load_recordings()["presets"][name]
    scenario = load_scenario(tmp_path, entry)
    web = scenario.services["web"]
    program = name.partition("-")[0]
    values = compute_preset_values(scenario, "web", is_oldest=program in OLD_RELEASES)
    late_s = TIMER_PERIOD_S.get(program, TOLERANCE_S)

    assert [each.detail.params["setting"] for each in scenario.not_modeled] == NOTES.get(name, [])
    assert web.work.backlog == real["backlog"]
    limits = (web.work.workers, web.work.connections or math.inf, probes.BURST_REQUESTS)
    assert min(limits) == real["concurrent_requests"]
    if web.work.threads or web.work.workers < probes.BURST_REQUESTS:
        assert (web.work.threads or web.work.workers) == real["processes"]

    timeout_s = to_seconds(values.get("callers.timeout"))
    assert_time(real["request_cut_s"], timeout_s, probes.LONG_REQUEST_S, late_s)
    closes = values.get("callers.connection") == "new"
    idle_s = 0 if closes else to_seconds(values.get("work.keepalive_timeout"))
    if not entry.get("is_fastcgi"):  # There, the client decides.
        assert_time(real["idle_timeout_s"], idle_s, probes.MAX_IDLE_S, late_s)

    image = web.image
    assert (image.shutdown_time is None) == (real["exit_s"] is None)
    if image.shutdown_time is not None:
        drain_ps = image.shutdown_time and max(image.shutdown_time, image.drain_timeout)
        assert_time(real["stop_cut_s"], drain_ps / PS_PER_S, probes.REMAINING_S, TOLERANCE_S)
        assert image.stop_exit_code == real["exit_code"]


@pytest.mark.sample(every=4)
@pytest.mark.parametrize("name", TABLE["departures"])
def test_preset_treats_abandoned_requests_as_the_real_program_does(
    name: str, tmp_path: Path
) -> None:
    real = load_recordings()["departures"][name]
    reaction = "finish"
    if real["finished"] < real["started"]:
        reaction = "cancel"
    elif real["started"] < probes.ABANDONED_REQUESTS:
        reaction = "skip-queued"

    scenario = load_scenario(tmp_path, TABLE["departures"][name])

    web = scenario.services["web"]
    is_ignored = any(call.ignore_disconnect for call in web.calls)
    assert ("finish" if is_ignored else web.work.on_disconnect) == reaction
    queue = compute_preset_values(scenario, "web", is_oldest=name == "puma-5")["work.queue"]
    assert min(web.work.workers + queue, probes.WAITING_REQUESTS) == real["accepted"]


def simulate_users(folder: Path, entry: dict[str, Any]) -> float:
    """Return the share of the requests that fail."""
    users = entry["users"]
    workload = {
        "from": "outside",
        "to": "web:80",
        "users": users["count"],
        "think_time": {"exponential": {"mean": f"{users['think_s']}s"}},
        "connection": {"pool": users["count"]},
        "timeout": "600s",
    }
    work = {"cpu": "100us", "io_wait": {"exponential": {"mean": f"{users['sleep_s']}s"}}}
    scenario = {
        "netsim": 1,
        "stack": write_stack(folder, entry).name,
        "warmup": f"{users['warmup_s']}s",
        "duration": f"{users['duration_s']}s",
        "runs": 2,
        "nodes": {"node": {"role": "manager", "cores": 2}},
        "outside": {"rtt": f"{users['rtt_s']}s"},
        "services": {"web": {"calls": [{"to": "app"}]}, "app": {"work": work}},
        "load": {"users": workload},
        "thresholds": ["users.errors < 100%"],
    }
    (folder / "scenario.yaml").write_text(json.dumps(scenario))
    result = netsim.run(folder / "scenario.yaml", effort="verdict")
    return float(result.workloads["error_rate"]["users"])


@pytest.mark.slow
@pytest.mark.sample("busy-122")
@pytest.mark.parametrize("name", TABLE["users"])
def test_error_rate_near_the_connection_limit_matches_nginx(name: str, tmp_path: Path) -> None:
    real = load_recordings()["users"][name]
    real_rate = real["failed"] / real["requests"]

    rate = simulate_users(tmp_path, TABLE["users"][name])

    assert (rate > 0.01) == (real_rate > 0.01)
    # nginx's own sockets and its batches are not simulated, and one user adds up to 4 points.
    assert rate == pytest.approx(real_rate, rel=0.3, abs=0.04)


@pytest.mark.parametrize("name", TABLE["users"])
def test_recording_of_users_obeys_littles_law(name: str) -> None:
    """A stalled load generator breaks it, and so does a recording of other settings."""
    users = TABLE["users"][name]["users"]
    real = load_recordings()["users"][name]
    served_s = (real["requests"] - real["failed"]) * users["sleep_s"]
    between_s = real["requests"] * (users["think_s"] + users["rtt_s"])

    # The sum of 2,200 exponential times has a standard deviation of 2%.
    assert (served_s + between_s) / users["duration_s"] == pytest.approx(users["count"], rel=0.06)


def list_notes(command: str, environment: dict[str, str]) -> list[str]:
    service = {"image": "example/shop", "command": command, "environment": environment}
    stack = parse_stack([("stack.yml", json.dumps({"services": {"web": service}}))], {})
    return [str(each.detail.params["setting"]) for each in find_unmodeled_settings(stack)]


@pytest.mark.slow
@pytest.mark.parametrize("name", TABLE["options"])
def test_each_option_in_the_help_is_read_or_harmless_or_noted(name: str) -> None:
    command = TABLE["options"][name]["command"]
    software = CommandLine(command.split(), {}).recognize_software("", "")
    program = identify_program("", software=software)
    names = load_recordings()["options"][name]["names"].split()
    flags = [each for each in names if each.startswith("-")]
    variables = {each: "7" for each in names if each not in flags}
    read = json.dumps([program.facts["options"], program.facts.get("listen")])
    read += '"-c" "--config"' if "config_argument" in program.facts else ""

    noted = list_notes(" ".join([command, *(f"{flag}=7" for flag in flags)]), variables)

    for each in set(names) - set(noted):
        plain = each.removeprefix("GRANIAN_").lower() if each in variables else each
        option = GivenOption(each, plain.removeprefix("--").replace("_", "-"), "7", ("", 0))
        assert f'"{each}"' in read or is_harmless(program, option), each
    assert list_notes(f"{command} --option-of-next-year 7", {}) == ["--option-of-next-year"]


@pytest.mark.slow
@pytest.mark.sample(every=5)
@pytest.mark.parametrize("name", TABLE["loads"])
def test_no_plain_pass_where_the_real_server_fails_requests(name: str, tmp_path: Path) -> None:
    real = load_recordings()["loads"][name]

    result = netsim.run(load_scenario(tmp_path, TABLE["loads"][name]), effort="verdict")

    if real["failed"] > real["requests"] / 100:
        assert result.status == "fail" or result.summary.unmodeled_options
    else:
        assert result.status != "fail"
