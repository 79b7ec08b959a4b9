"""The `extends` key."""

from pathlib import Path

import pytest

import netsim
from netsim.analysis.recommend.change import change_replicas
from netsim.analysis.recommend.patch import Patcher

BASE = """netsim: 1
name: base
nodes: {box: {role: manager, count: 3}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    work: {cpu: {exponential: {mean: 5ms}}, workers: 4}
  side: {replicas: 2}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
thresholds: [users.errors < 1%, users.latency.p99 < 1s]
"""


@pytest.fixture
def write(tmp_path):
    (tmp_path / "repo" / ".git").mkdir(parents=True)

    def write_file(name, text):
        path = tmp_path / "repo" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
        return str(path)

    write_file("base.yaml", BASE)
    return write_file


def list_problems(path):
    with pytest.raises(netsim.ScenarioError) as caught:
        netsim.load(path)
    return [(Path(each.file).name, each.line, each.code) for each in caught.value.problems]


def test_keys_are_merged_as_set_options_are(write):
    text = """extends: base.yaml
services: {web: {work: {workers: 8}}, side: null}
thresholds: [users.errors < 2%]
"""
    options = {
        "services.web.work.workers": 8,
        "services.side": None,
        "thresholds": ["users.errors < 2%"],
        "name": "child",
    }

    child = netsim.load(write("child.yaml", text))
    expected = netsim.load(write("base.yaml", BASE), options)

    assert child.model_dump(exclude={"extends"}) == expected.model_dump(exclude={"extends"})


def test_nearest_file_wins_and_options_win_over_all(write):
    write("middle.yaml", "extends: base.yaml\nservices: {web: {replicas: 3}, side: {replicas: 3}}")
    child = write("child.yaml", "extends: middle.yaml\nservices: {web: {replicas: 4}}")

    services = netsim.load(child).services
    assert (services["web"].replicas, services["side"].replicas) == (4, 3)
    assert netsim.load(child, {"services.web.replicas": 5}).services["web"].replicas == 5


def test_other_kind_of_distribution_replaces_the_first(write):
    child = write(
        "child.yaml", "extends: base.yaml\nservices: {web: {work: {cpu: {constant: 1ms}}}}"
    )

    assert netsim.load(child).services["web"].work.cpu.kind == "constant"


def test_files_are_relative_to_the_scenario_that_names_them(write):
    write("deploy/stack.yml", "services: {db: {image: redis}, old: {image: redis}}")
    write("deploy/day.csv", "time,rate\n0,7\n")
    text = BASE.replace("10/s", "day.csv").replace("side: {replicas: 2}", "old: {storage: none}")
    write("deploy/swarm.yaml", f"{text}stack: stack.yml")
    child = write("cases/child.yaml", "extends: ../deploy/swarm.yaml\nservices: {old: null}")

    scenario = netsim.load(child)

    assert set(scenario.services) == {"web", "db"}
    assert scenario.load["users"].rate.peak_per_s == 7


def test_errors_name_the_file_and_line_that_set_the_value(write):
    write("base.yaml", BASE.replace("workers: 4", "workers: many"))
    child = write("child.yaml", "extends: base.yaml\nservices: {side: {replicas: -1}}")

    assert [each[:2] for each in list_problems(child)] == [("child.yaml", 2), ("base.yaml", 8)]


@pytest.mark.parametrize(
    ("name", "file", "code"),
    [
        ("child.yaml", "child.yaml", "CYCLE"),
        ("loop.yaml", "loop.yaml", "CYCLE"),
        ("missing.yaml", "child.yaml", "NO_FILE"),
        ("stack.yml", "child.yaml", "WRONG_FILE_TYPE"),
        ("[base.yaml]", "child.yaml", "WRONG_TYPE"),
        ("../outside.yaml", "child.yaml", "OUTSIDE_REPOSITORY"),
        ("leaves.yaml", "leaves.yaml", "OUTSIDE_REPOSITORY"),
    ],
)
def test_bad_base_is_refused_where_it_is_named(write, name, file, code):
    write("loop.yaml", "extends: child.yaml")
    write("stack.yml", "services: {db: {image: redis}}")
    write("../outside.yaml", BASE)
    write("leaves.yaml", "extends: ../outside.yaml")

    assert list_problems(write("child.yaml", f"extends: {name}")) == [(file, 1, code)]


def test_base_may_not_name_a_stack_outside_the_repository(write):
    write("../stack.yml", "services: {db: {image: redis}}")
    write("deploy/swarm.yaml", f"{BASE}stack: ../../stack.yml")

    problems = list_problems(write("child.yaml", "extends: deploy/swarm.yaml"))

    assert problems == [("swarm.yaml", 12, "OUTSIDE_REPOSITORY")]


def test_hash_covers_the_base(write):
    child = write("child.yaml", "extends: base.yaml")
    before = netsim.load(child).sha256
    write("base.yaml", BASE.replace("10/s", "11/s"))

    assert netsim.load(child).sha256 != before


@pytest.mark.parametrize("service", ["web", "side"])
def test_patch_goes_to_the_named_file_whichever_sets_the_value(write, service):
    text = "extends: base.yaml\nservices: {web: {work: {workers: 8}}, side: {replicas: 3}}\n"
    patcher = Patcher(netsim.load(write("child.yaml", text)))

    edited = patcher.edit([change_replicas(service, 2, 6)])

    changed = [Path(x).name for x in edited.texts if edited.texts[x] != patcher.texts[x]]
    assert changed == ["child.yaml"]
    assert edited.scenario.services[service].replicas == 6


@pytest.mark.parametrize(
    ("text", "is_refused"),
    [
        ("nodes: {boxx: {count: 1}}", True),
        ("services: {wbe: {replicas: 1}}", True),
        ("services: {Web: {replicas: 1}}", True),
        ("load: {user: {from: outside, to: 'web:80', rate: 1/s}}", True),
        ("nodes: {boxx: {count: 1}, box: {}}", False),
        ("nodes: {box2: {count: 1}, box-b: {count: 1}}", False),
        ("services: {web-canary: {}, wiki: {}}", False),
    ],
)
def test_misspelled_name_of_an_inherited_entry_is_refused(write, text, is_refused):
    path = write("own.yaml", f"extends: base.yaml\n{text}")

    if is_refused:
        assert list_problems(path) == [("own.yaml", 2, "BAD_PATH")]
    else:
        assert netsim.load(path).nodes["box"].count == 3


@pytest.mark.parametrize(("value", "workers"), [("", 4), ("null", 10_000), ("~", 10_000)])
def test_only_a_written_null_removes_a_key(write, value, workers):
    path = write("own.yaml", f"extends: base.yaml\nservices:\n  web:\n    work: {value}\n")

    assert netsim.load(path).services["web"].work.workers == workers


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"machine": "hetzner/cpx22"}, (2, 400e6, 1400)),
        ({"machine": "hetzner/cpx22", "cores": 3}, (3, 400e6, 1400)),
        ({"cores": 3, "machine": "hetzner/cpx22"}, (3, 400e6, 1400)),
        ({"machine": "aws/m8i.large"}, (16, 1e9, 1400)),
    ],
)
def test_new_machine_replaces_the_hardware_in_a_file_and_with_set(write, keys, expected):
    own = "machine: aws/m8i.large, cores: 16, nic: {rate: 1Gbit, mtu: 1400}"
    base = write("base.yaml", BASE.replace("count: 3", own))
    extended = write("own.yaml", f"extends: base.yaml\nnodes: {{box: {keys}}}")
    options = {f"nodes.box.{key}": value for key, value in keys.items()}

    groups = [each.nodes["box"] for each in (netsim.load(extended), netsim.load(base, options))]

    assert [(x.cores, x.nic.rate, x.nic.mtu) for x in groups] == [expected] * 2


def test_null_turns_off_the_limit_of_a_machine_in_a_file_and_with_set(write):
    own = "machine: gcp/n4-standard-2, firewall: {idle_timeout: 1m}"
    base = write("base.yaml", BASE.replace("count: 3", own))
    text = "extends: base.yaml\nnodes: {box: {firewall: {idle_timeout: null}}}"

    from_file = netsim.load(write("own.yaml", text))
    from_option = netsim.load(base, {"nodes.box.firewall.idle_timeout": None})

    assert [x.nodes["box"].firewall.idle_timeout for x in (from_file, from_option)] == [None] * 2


@pytest.mark.parametrize(("replicas", "codes"), [(2, ["cpu-without-requests"]), (0, [])])
def test_cpu_time_in_a_file_needs_requests(write, replicas, codes):
    text = f"extends: base.yaml\nservices: {{side: {{replicas: {replicas}, work: {{cpu: 9ms}}}}}}"

    findings = netsim.load(write("own.yaml", text)).findings

    assert [each.code for each in findings if each.verdict_effect != "none"] == codes
