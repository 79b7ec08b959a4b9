"""What a notebook passes in and gets back: mappings, printed paths and the load curve."""

import pytest

import netsim
from netsim.analysis.sweep.spec import read_sweep_file, read_sweep_mapping
from netsim.cli.options import parse_overrides
from netsim.core.data_files import load_data_table
from netsim.report.text import explain

STACK = """services:
  web:
    image: example/web
    ports: ["80:80"]
    environment: {AUTH_URL: "http://auth", REDIS_URL: "redis://cache", DB_HOST: db}
  auth: {image: example/auth}
  cache: {image: redis}
  db: {image: postgres}
"""


@pytest.fixture
def swarm(tmp_path):
    (tmp_path / "stack.yml").write_text(STACK)
    text, _ = netsim.import_stack(tmp_path / "stack.yml").to_yaml(str(tmp_path))
    (tmp_path / "swarm.yaml").write_text(text)
    return tmp_path / "swarm.yaml"


def test_sweep_mapping_is_the_same_as_its_file(swarm):
    file = swarm.with_name("sweep.yaml")
    file.write_text("sweep: {scenario: swarm.yaml, vary: {services.web.replicas: [1, 2]}}")

    spec = read_sweep_mapping({"scenario": swarm, "vary": {"services.web.replicas": range(1, 3)}})

    assert spec == read_sweep_file(file)


def test_sweep_mapping_is_validated(swarm):
    with pytest.raises(netsim.ScenarioError) as caught:
        netsim.sweep({"scenario": swarm, "vary": {"load": ["1x"]}, "layout": "grid"})

    assert [each.code for each in caught.value.problems] == ["UNKNOWN_KEY"]


def test_set_accepts_each_path_that_an_import_prints(swarm):
    entries = netsim.load(swarm).to_input_data("assumed")
    assert "services.web.calls[to=auth].share" in entries
    options = [f"{path}={entry['value']}" for path, entry in entries.items()]

    overrides = parse_overrides(
        [*options, "services.web.calls[to=db].count=3"], None, None, None, None
    )
    scenario = netsim.load(swarm, overrides)

    assert {call.to.name: call.count for call in scenario.services["web"].calls}["db"] == 3
    assert not scenario.assumptions


def test_each_everyday_word_leads_to_an_entry():
    entries = explain.list_entries()

    assert load_data_table("everyday_words.yaml").keys() - {x.name for x in entries} == {"--event"}
    assert explain.find_related_entries("Hangs", entries)[0].name == "faults.freeze"


@pytest.mark.full
def test_load_curve_has_a_row_for_each_simulated_load(only_max_load):
    result = netsim.run("scenarios/quickstart.yaml", runs=1, effort="quick", failure_matrix=False)

    curve = result.table("load_curve")

    assert list(curve["load_rps"]) == pytest.approx([x.load_rps for x in result.summary.curve])
    assert curve["p99_s"].iloc[-1] > curve["p99_s"].iloc[0]
    assert {"throughput_per_s", "error_rate", "p50_s", "p95_s"} <= set(curve)
