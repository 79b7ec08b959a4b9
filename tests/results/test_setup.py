"""The description of what was simulated: assumptions, validity and request paths."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.messages import Message
from netsim.network.build import build_model
from netsim.report.messages import render
from netsim.results.assumptions import list_assumptions
from netsim.results.metrics.request_path import MAX_TRACED_PATHS, trace_request_paths
from netsim.results.scenario_summary import describe_setup
from netsim.scenario.schema.root import Scenario
from tests.helpers import REPO_ROOT
from tests.results.fake_results import make_scenario
from tools.examples import EXAMPLE_FILES

JOBS = """netsim: 1
duration: 1s
nodes: {m: {role: manager}}
services:
  batch: {mode: replicated-job, image: {job_duration: 5s}, work: {background_threads: 2}}
  other: {mode: replicated-job, image: {job_duration: 5s}}
  always: {work: {background_threads: 1}}
"""


def find_assumptions(scenario: Scenario, code: str) -> list[Message]:
    """Return the scenario's assumptions that have the given code."""
    return [item for item in list_assumptions(build_model(scenario), "fast") if item.code == code]


def test_default_load_balancer_is_marked_as_the_default() -> None:
    (balancer,) = find_assumptions(make_scenario(), "modeling.load_balancer")

    assert balancer.params["algorithm"] == "random"
    assert balancer.params["is_default"] is True


def test_profiles_with_the_same_file_name_are_listed_by_path(tmp_path: Path) -> None:
    for folder in "ab":
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "mine.yaml").write_text(f"base: zero\ndescription: in {folder}\n")
    nodes = "{m: {role: manager, profile: a/mine.yaml}, w: {profile: b/mine.yaml}}"
    (tmp_path / "two.yaml").write_text(f"netsim: 1\nnodes: {nodes}\n")

    profiles = find_assumptions(netsim.load(tmp_path / "two.yaml"), "modeling.host_profile")

    assert [profile.params for profile in profiles] == [
        {"groups": ("m",), "profile": "a/mine.yaml", "description": "in a"},
        {"groups": ("w",), "profile": "b/mine.yaml", "description": "in b"},
    ]


def test_only_jobs_with_background_threads_are_listed_as_cpu_bound() -> None:
    (jobs,) = find_assumptions(loads(JOBS), "modeling.cpu_bound_jobs")

    assert jobs.params["services"] == ("batch",)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "engine", "code", "is_listed"),
    [
        ("node-crash", "fast", "validity.failover", True),
        ("node-crash", "fast", "validity.ipvs", True),
        ("node-crash", "fast", "validity.flow_engine", False),
        ("node-crash", "flow", "validity.flow_engine", True),
        ("quickstart", "fast", "validity.failover", False),
    ],
)
def test_validity_lists_only_the_models_in_use(
    name: str, engine: str, code: str, *, is_listed: bool
) -> None:
    model = build_model(netsim.load(EXAMPLE_FILES[name]))

    codes = [item.code for item in describe_setup(model, engine).validity]

    assert (code in codes) is is_listed


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    "name",
    [
        "cloud-burst",
        "hypervisor",
        "keepalived",
        "kv-overlay",
        "leaf-spine",
        "two-sites",
        "web-shop",
    ],
)
def test_setup_messages_render_as_single_lines(name: str) -> None:
    model = build_model(netsim.load(EXAMPLE_FILES[name]))
    setup = describe_setup(model, "fast")
    calls = [call for service in setup.services for call in service.calls]
    messages = [setup.fabric, *setup.assumptions, *calls, *(w.description for w in setup.loads)]

    texts = [render(item) for item in messages]

    assert [text for text in texts if text != " ".join(text.split()) or "None" in text] == []


def test_paths_cover_the_workload_and_then_its_calls_once_each() -> None:
    paths = trace_request_paths(
        build_model(netsim.load(REPO_ROOT / "scenarios" / "quickstart.yaml"))
    )

    pairs = [(path.source, path.target) for path in paths]
    assert pairs[:2] == [("outside", "web:8080"), ("web.1", "api")]
    assert len(pairs) == len(set(pairs)) <= MAX_TRACED_PATHS


def test_stages_of_a_path_add_up_to_its_total() -> None:
    (path,) = trace_request_paths(build_model(make_scenario()))

    total_ns = sum(stage.duration_ns for stage in path.request + path.reply)

    assert total_ns == pytest.approx(path.total_ns, rel=1e-3)
