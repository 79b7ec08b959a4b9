"""The scenario file that an import writes, and what a later import keeps of it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from netsim.importers.proxies.config import Directive
from netsim.importers.proxies.rules import CallSetting
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.importer import import_stack
from netsim.importers.stack.proxy_calls import DraftUpstream
from netsim.importers.stack.reimport import format_import
from netsim.importers.stack.writer import (
    YamlBlock,
    format_draft_as_yaml_blocks,
    format_single_line_yaml,
    join_yaml_blocks,
)
from tests.importers.stack.helpers import write_services


def format_blocks(draft: ScenarioDraft) -> list[YamlBlock]:
    return format_draft_as_yaml_blocks(draft, {"": ["stack.yml"]}, [])


def write(draft: ScenarioDraft) -> dict[str, Any]:
    return yaml.safe_load(join_yaml_blocks(format_blocks(draft)))


def call(to: str, **keys: Any) -> StackCall:
    return StackCall("web", to, "A_HOST", "stack.yml", 2, "explicit", "request", **keys)


def make_draft(cores: int, **cpu_times: str) -> ScenarioDraft:
    draft = ScenarioDraft({"node": {"cores": cores}})
    for name, time in cpu_times.items():
        draft.services[name] = {"work": {"cpu": time}}
        draft.record_assumption(f"services.{name}.work.cpu", time, "typical")
    return draft


def test_text_that_looks_like_another_type_is_quoted() -> None:
    value = {"on": ["yes", "1.5", "80:80", "a, b", "", "10ms", 3, None, True]}
    assert yaml.safe_load(format_single_line_yaml(value)) == value


def test_each_key_of_a_call_is_written() -> None:
    calls = [
        call("db", count=3, share=0.25, connection={"pool": 7}),
        call("mongo1", client="mongodb", client_options={"maxPoolSize": 9}),
        call("blog_api", shared_name="api"),
    ]
    sets = {"rs0": {"members": ["mongo1", "mongo2"]}}
    draft = ScenarioDraft({}, {"web": {}, "idle": {}}, {"web": calls}, replica_sets=sets)
    scenario = write(draft)
    assert scenario["replica_sets"] == sets
    assert scenario["services"] == {
        "web": {
            "calls": [
                {"to": "db", "count": 3, "share": "25%", "connection": {"pool": 7}},
                {"to": "rs0", "client": "mongodb", "client_options": {"maxPoolSize": 9}},
                {"to": "api"},
            ]
        }
    }


def test_estimates_and_guessed_shares_are_listed_with_their_ranges() -> None:
    routes = {f"/{name}": {"calls": [{"to": name}]} for name in ("web", "shop", "blog", "docs")}
    calls = [call("db"), call("api")]
    draft = ScenarioDraft({}, {"lb": {"routes": routes}, "web": {}}, {"web": calls})
    draft.guessed_calls.append(calls[1])
    draft.choices["services", "lb", "software"] = ["traefik", "proxy"]
    draft.record_assumption("nodes.node.cores", "4", "fit", ("2", "16"), is_fitted=True)
    scenario = write(draft)
    equal_split = {"value": "25%", "range": ["2.5%", "100%"], "reason": "an equal split"}
    assert scenario["services"]["lb"]["routes"] == routes
    assert scenario["assumed"] == {
        "nodes.node.cores": {"value": 4, "range": [2, 16], "fitted": True, "reason": "fit"},
        "services.lb.software": {"value": "traefik", "alternatives": ["proxy"]},
        **{f"services.lb.routes.{route}.share": equal_split for route in routes},
        "services.web.calls[to=api].share": {
            "value": "100%",
            "range": ["1%", "100%"],
            "reason": "one call per request",
        },
    }


def test_later_import_replaces_only_the_blocks_that_were_not_edited() -> None:
    first = format_blocks(make_draft(2, web="1ms", api="2ms", db="3ms", gone="4ms"))
    text = format_import(first, [])[0].replace("cpu: 2ms", "cpu: 9ms")
    text = text.replace("duration: 20s", "duration: 60s") + "thresholds: [a]\n"
    # Deleting the entry confirms the value.
    text = text.replace("  services.db.work.cpu: {value: 3ms, reason: typical}\n", "")
    later = format_blocks(make_draft(8, web="5ms", api="6ms", db="7ms", new="8ms"))

    for _ in range(2):  # An edit also survives the import after that.
        text, kept = format_import(later, [], text)
        scenario = yaml.safe_load(text)
        times = {name: each["work"]["cpu"] for name, each in scenario["services"].items()}
        assert times == {"web": "5ms", "api": "9ms", "db": "3ms", "new": "8ms"}
        assert (scenario["nodes"], scenario["duration"]) == ({"node": {"cores": 8}}, "60s")
        assert scenario["thresholds"] == ["a"]
        assert "services.db.work.cpu" not in scenario["assumed"]
        assert kept == ["head", "services.api", "services.db", "thresholds"]


def test_scenario_names_its_files_relative_to_itself(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TAG", "shell")
    (tmp_path / "out").mkdir()
    (env_file := tmp_path / "vars.env").write_text("NAME=file\nTAG=file\n")
    base = write_services(tmp_path, "web: {image: '$NAME:$TAG'}", name="my_shop.yml")
    override = write_services(tmp_path, "web: {user: a}", name="prod.yml")

    imported = import_stack(base, override, env_files=[env_file], nodes="5x8:3")

    scenario = yaml.safe_load(imported.to_yaml(str(tmp_path / "out"))[0])
    assert (scenario["name"], scenario["env_file"]) == ("my-shop", ["../vars.env"])
    assert scenario["stack"] == ["../my_shop.yml", "../prod.yml"]
    assert [(x["count"], x["cores"]) for x in scenario["nodes"].values()] == [(3, 8), (2, 8)]
    assert imported.services["web"]["image"] == {"name": "file:shell"}
    assert imported.list_folders_to_allow(str(tmp_path / "out")) == [str(tmp_path.resolve())]
    assert imported.list_folders_to_allow(str(tmp_path)) == []


@pytest.mark.parametrize(("stacks", "keys"), [({}, {"timeout": "7s"}), ({"": ["stack.yml"]}, {})])
def test_keys_of_a_proxy_are_copied_only_without_a_stack_file(stacks: dict, keys: dict) -> None:
    setting = CallSetting("timeout", "7s", Directive("proxy_read_timeout", ["7"], ("a.conf", 1)))
    draft = ScenarioDraft({}, {"web": {}, "a": {}, "b": {}}, {"web": [call("a")]})
    draft.upstreams["web"] = {"a": DraftUpstream(["a", "b"], ["tasks.a", "b"], [setting])}
    text = join_yaml_blocks(format_draft_as_yaml_blocks(draft, stacks, []))
    assert yaml.safe_load(text)["services"]["web"]["calls"] == [{"to": ["tasks.a", "b"], **keys}]


def test_settings_of_the_swarm_the_outside_and_the_queues_are_written() -> None:
    sections = {
        "swarm": {"ingress_subnet": "10.9.0.0/24"},
        "outside": {"rtt": "7ms"},
        "queues": {"jobs": {"at": "mq"}},
        "external": {"pay": {"response_time": "9ms"}},
    }
    scenario = write(ScenarioDraft({}, **sections))
    assert {key: scenario[key] for key in sections} == sections


def test_measured_rate_has_a_comment_above_its_workload() -> None:
    draft = ScenarioDraft({}, load={"a": {"rate": "1/s"}, "b": {"rate": "2/s"}})
    draft.rate_comments["b"] = "measured"

    (block,) = (each for each in format_blocks(draft) if each.name == "load")

    assert block.lines[1:] == ("  a: {rate: 1/s}", "  # measured", "  b: {rate: 2/s}")


def test_measured_shares_and_a_single_route_are_not_assumed() -> None:
    services = {"a": {"routes": {"/x": {"share": "30%"}, "/y": {}}}, "b": {"routes": {"/x": {}}}}
    assert "assumed" not in write(ScenarioDraft({}, services))


def test_service_that_the_user_added_stays_among_the_services() -> None:
    draft = make_draft(2, web="1ms")
    draft.load["users"] = {"to": "web"}
    text = format_import(format_blocks(draft), [])[0]
    text = text.replace("services:\n", "services:\n  own: {replicas: 3}\n\n")

    text, kept = format_import(format_blocks(draft), [], text)

    scenario = yaml.safe_load(text)
    assert (set(scenario["services"]), kept) == ({"web", "own"}, ["services.own"])
    assert scenario["load"] == draft.load
