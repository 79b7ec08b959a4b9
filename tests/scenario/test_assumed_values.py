"""The `assumed` key marks estimates, and comments mean nothing."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import InputFileError
from netsim.core.time_units import PS_PER_S
from netsim.importers.stack.importer import import_stack
from netsim.scenario import measurement_fit, unknowns
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.measurement_fit import MeasurementFit
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.distributions import Distribution
from tests.helpers import REPO_ROOT
from tests.importers.stack.test_importing import FILES
from tests.scenario.helpers import collect_problems, load_services

SCENARIO = """\
netsim: 1
duration: 5s
runs: 2
nodes: {host: {role: manager, cores: 1, labels: {disk.kind: ssd}}}
services:
  web: {image: example/web, ports: ["80:80"], work: {cpu: 10ms, workers: 4, backlog: 8}}
load:
  users:
    from: outside
    to: "web:80"
    timeout: 1s
    rate: 200/s  # assumed 200/s: the peak that sales expects
thresholds: [users.latency.p99 < 2s]
assumed:
"""
FIRST_ENTRY_LINE = 15
STACK = 'services:\n  web: {image: example/shop:1.4, ports: ["80:8000"]}\n'
EXAMPLE_STACKS = sorted(
    [*FILES.glob("*.yml"), *(REPO_ROOT / "tests/data/replica_sets").glob("*-stack.yml")]
)


def add_entries(*entries: str) -> str:
    return SCENARIO + "".join(f"  {entry}\n" for entry in entries)


@pytest.mark.slow
def test_comment_does_not_excuse_failed_requests() -> None:
    assert netsim.run(loads(SCENARIO.removesuffix("assumed:\n"))).status == "fail"


@pytest.mark.parametrize(
    ("entry", "overrides", "is_load_assumed"),
    [
        ("load.users.rate: {value: 200/s}", {}, True),
        ("load.users.rate: {value: 12000/m}", {}, True),
        ("load.users.rate: {value: 50/s}", {}, False),
        ("load.users.rate: {value: 200/s}", {"load.users.rate": "200/s"}, False),
        ("load.users.rate: {value: 200/s}", Overrides(load_rps=200), False),
        ("load.users.rate: {value: 200/s}", {"load.users": None, "thresholds": None}, False),
        ("load.users.timeout: {value: 1s}", {}, False),
        ("load.users.think_time: {value: 1s}", {}, False),
    ],
)
def test_entry_counts_while_the_file_has_its_value(
    entry: str, overrides: dict[str, object] | Overrides, *, is_load_assumed: bool
) -> None:
    assert loads(add_entries(entry), overrides=overrides).is_load_assumed == is_load_assumed


@pytest.mark.parametrize("cpu", ["10ms", "{constant: 10ms}", "{lognormal: {mean: 10ms, cv: 2}}"])
def test_entry_for_a_distribution_varies_its_mean(cpu: str) -> None:
    text = add_entries("services.web.work.cpu: {value: 10ms, range: [1ms, 1s]}")
    scenario = loads(text.replace("cpu: 10ms", f"cpu: {cpu}"))
    (assumption,) = scenario.assumptions
    slow = replace_assumed_values(scenario, {assumption: assumption.high})
    assert slow is not None
    assert slow.services["web"].work.cpu.mean == PS_PER_S


def test_alternatives_make_a_guess() -> None:
    scenario = loads(add_entries("nodes.host.labels.disk.kind: {value: ssd, alternatives: [hdd]}"))
    (label,) = (each for each in scenario.guesses if each.kind == "label")
    assert (label.subject, label.values) == ("disk.kind", ('"ssd"', '"hdd"'))
    assert not scenario.assumptions


def test_each_bad_entry_gets_its_line_and_the_next_step() -> None:
    entries = {
        "services.wbe.work.backlog: {value: 8}": "BAD_PATH",
        "load.users.rat: {value: 200/s}": "BAD_PATH",
        "services.web.work.cpu: {value: 10ms, range: [20ms, 1s]}": "BAD_VALUE",
        "load.users.timeout: {value: 1s, range: [2s, 1ms]}": "BAD_VALUE",
        "load.users.rate: {value: 200/s, range: [1ms, 1s]}": "BAD_VALUE",
        "nodes.host.cores: {value: 1, range: [0, 8]}": "BAD_VALUE",
        "services.web.work.workers: {value: 4ms}": "BAD_VALUE",
        "duration: {value: 5s, alternatives: [9s]}": "BAD_VALUE",
    }
    problems = collect_problems(add_entries(*entries))
    expected = list(enumerate(entries.values(), FIRST_ENTRY_LINE))
    assert [(each.line, each.code) for each in problems] == expected
    assert all(each.help for each in problems)


CALLERS = """\
netsim: 1
nodes: {host: {role: manager}}
services:
  web: {%s}
  api: {}
  auth: {}
assumed:
  "services.web.%s.share": {value: 100%%, range: [1%%, 100%%]}
"""


@pytest.mark.parametrize(
    ("settings", "part", "marked"),
    [
        ("calls: [{to: api}, {to: auth}]", "calls[to=api]", ("calls", 0)),
        ("calls: [{to: auth}, {to: 'tasks.api:80'}]", "calls[to=api]", ("calls", 1)),
        ("calls: [{to: [api, auth]}]", "calls[to=api]", ("calls", 0)),
        ("calls: [{to: auth}]", "calls[to=api]", None),
        ("", "calls[to=api]", None),
        ("calls: [{to: api}, {to: auth}]", "calls[1]", ("calls", 1)),
        ("calls: [{to: api}]", "calls[1]", None),
        ("routes: {/a: {}}", "routes./b.php", None),
        ("", "routes./b", None),
    ],
)
def test_entry_follows_its_call_and_ends_with_a_deleted_part(settings, part, marked) -> None:
    paths = [each.path[2:4] for each in loads(CALLERS % (settings, part)).assumptions]
    assert paths == ([marked] if marked else [])


@pytest.mark.parametrize(
    ("second", "counts"),
    [("to: web/b", False), ("to: web, route: /b", False), ("to: auth", False), ("to: web", True)],
)
def test_share_of_a_route_counts_only_while_a_client_names_none(second, counts) -> None:
    text = CALLERS % ("routes: {/a: {}, /b: {}}", "routes./a")
    load = "load: {a: {from: api, to: web/a, rate: 1/s}, b: {from: api, %s, rate: 1/s}}"

    assert bool(loads(text + load % second).assumptions) == counts


def test_entry_of_a_renamed_part_is_an_error_unless_the_value_has_changed() -> None:
    text = add_entries("load.visitors.rate: {value: 200/s}")
    assert [each.code for each in collect_problems(text)] == ["BAD_PATH"]
    assert not loads(text.replace("rate: 200/s", "rate: 300/s")).is_load_assumed


def test_option_sets_a_key_of_an_image_that_has_only_a_name() -> None:
    text = SCENARIO.removesuffix("assumed:\n")
    image = loads(text, overrides={"services.web.image.shutdown_time": "0s"}).services["web"].image
    assert (image.name, image.shutdown_time) == ("example/web", 0)


@pytest.mark.slow
@pytest.mark.sample(every=8)
@pytest.mark.parametrize("stack", EXAMPLE_STACKS, ids=lambda path: path.name)
def test_round_trip_through_pyyaml_changes_nothing(stack: Path) -> None:
    text, _ = import_stack(stack).to_yaml(str(stack.parent))
    source = str(stack.with_name("imported.yaml"))
    before = loads(text, source=source)
    after = loads(yaml.safe_dump(yaml.safe_load(text)), source=source)

    assert before.assumptions
    assert dict(after) == dict(before)
    for key in ("nodes", "services", "load"):  # Their order decides addresses and placement.
        assert list(getattr(after, key)) == list(getattr(before, key))
    for name, service in before.services.items():
        assert list(after.services[name].routes) == list(service.routes)
    assert after.assumptions == before.assumptions
    assert after.guesses == before.guesses


@pytest.mark.full
@pytest.mark.parametrize("stack", EXAMPLE_STACKS[::8], ids=lambda path: path.name)
def test_round_trip_through_pyyaml_keeps_the_result(stack: Path) -> None:
    """A sample is enough, because the test above finds the scenarios of all stacks equal."""
    text, _ = import_stack(stack).to_yaml(str(stack.parent))
    source = str(stack.with_name("imported.yaml"))
    results = []
    for version in (text, yaml.safe_dump(yaml.safe_load(text))):
        scenario = loads(version, source=source)
        results.append(netsim.run(scenario, runs=1, effort="verdict"))

    before, after = results
    assert after.samples == before.samples
    assert after.summary == before.summary


def test_second_import_keeps_a_deleted_entry_and_adds_those_of_a_new_service(
    tmp_path: Path,
) -> None:
    stack = tmp_path / "stack.yml"
    stack.write_text(STACK)
    first, _ = import_stack(stack).to_yaml(str(tmp_path))
    assert import_stack(stack).to_yaml(str(tmp_path), first) == (first, [])
    edited = "\n".join(line for line in first.splitlines() if "load.users.rate" not in line)
    stack.write_text(STACK + "  api: {image: example/api, ports: [81:80]}\n")
    with pytest.raises(InputFileError, match=r"load\.users"):  # Two workloads replace that one.
        import_stack(stack).to_yaml(str(tmp_path), edited)
    stack.write_text(STACK + "  api: {image: postgres}\n")

    second, kept = import_stack(stack).to_yaml(str(tmp_path), edited)

    scenario = loads(second, source=str(tmp_path / "scenario.yaml"))
    assert kept == ["load"]
    assert {each.subject for each in scenario.assumptions} == {"node", "web", "api", "rtt"}


@pytest.mark.parametrize(
    ("varied", "shares"),
    [
        ({"/b": "25%"}, [0.2, 0.2, None]),
        ({"/b": "10%", "/c": "30%"}, [0.2, 0.2, 0.6]),  # Together, they get all that is left.
    ],
)
def test_varied_share_of_a_route_is_a_part_of_what_the_stated_routes_leave(
    varied: dict[str, str], shares: list[float | None]
) -> None:
    entries = [f"services.web.routes.{x}.share: {{value: 50%}}" for x in ("/b", "/c")]
    scenario = load_services(
        "web: {routes: {/a: {share: 20%}, /b: {}, /c: {}}}",
        rest=f"assumed: {{{', '.join(entries)}}}",
    )
    values = {x: varied[x.path[3]] for x in scenario.assumptions if x.path[3] in varied}

    routes = replace_assumed_values(scenario, values).services["web"].routes

    assert [each.share for each in routes.values()] == pytest.approx(shares)


def test_varied_counts_shares_and_waits_reach_their_keys_and_the_routes() -> None:
    scenario = load_services(
        "web: {work: {io_wait: 10ms, workers: 4}, calls: [{to: db}, {to: db, share: 50%}], "
        "routes: {/a: {work: {io_wait: 30ms}}, /b: {}}}",
        "db: {}",
        rest="assumed: {services.web.work.io_wait: {value: 10ms}, "
        "services.web.work.workers: {value: 4}, 'services.web.calls[1].share': {value: 50%}}",
    )
    values = dict(zip(scenario.assumptions, ("20%", "20ms", "9"), strict=True))

    web = replace_assumed_values(scenario, values).services["web"]

    assert ([each.share for each in web.calls], web.work.workers) == ([1, 0.2], 9)
    assert (web.work.io_wait.mean, web.routes["/a"].work.io_wait.mean) == (20 * 10**9, 60 * 10**9)


@pytest.mark.parametrize(
    ("db", "is_fitted", "is_unknown"),
    [("0s", False, True), ("0s", True, False), ("1ms", False, False)],
)
def test_cpu_times_are_unknown_until_one_on_the_path_is_given_or_fitted(
    db: str, *, is_fitted: bool, is_unknown: bool
) -> None:
    scenario = load_services(
        "web: {work: {cpu: 5ms}, calls: [{to: db}]}",
        f"db: {{work: {{cpu: {db}}}}}",
        "unused: {work: {cpu: 1ms}}",
        rest=f"assumed: {{services.web.work.cpu: {{value: 5ms, fitted: {is_fitted}}}, "
        "nodes.node.count: {value: 3}}",
    )

    options = ("--set", "nodes.node.count=3", *("--cpu", "web=5ms") * is_unknown)
    assert unknowns.list_missing_options(scenario) == options


@pytest.mark.parametrize("is_fitted", [False, True])
def test_given_cpu_time_describes_the_measured_system_while_its_wait_is_open(
    *, is_fitted: bool
) -> None:
    entry = f"services.web.work.io_wait: {{value: 9ms, fitted: {is_fitted}}}"
    scenario = load_services("web: {work: {io_wait: 9ms}}", rest=f"assumed: {{{entry}}}")
    files, times = {"stack": "a.yml"}, {"services.web.work.cpu": "2ms"}
    changes = {"services.web.work.workers": 2, "services.new.work.cpu": "1ms"}

    facts = measurement_fit.select_facts(scenario, Overrides(files | times | changes, load=3))

    assert facts == Overrides(files if is_fitted else files | times)


@pytest.mark.parametrize("keys", ["", "p50: 9ms", "capacity: 9/s", "routes: {/a: {p50: 9ms}}"])
def test_measured_rate_alone_leaves_nothing_to_reproduce(keys: str) -> None:
    load = f"rate: 5/s, measured: {{rate: 5/s, {keys}}}"

    scenario = load_services("web: {routes: {/a: {}}}", load=load)

    assert measurement_fit.has_measured_limits(scenario) == bool(keys)


def test_fit_replaces_the_values_and_estimates_that_a_scenario_has() -> None:
    scenario = loads(add_entries("services.web.work.cpu: {value: 10ms}"))
    time = Distribution("constant", 7 * 10**9)
    estimate = scenario.assumptions[0]._replace(value="7ms")
    values = {("services", name, "work", "cpu"): time for name in ("gone", "web")}

    fitted = MeasurementFit(values, (estimate,)).apply_to(scenario)

    assert (fitted.services["web"].work.cpu, fitted.assumptions) == (time, (estimate,))
