"""What corresponds to what in two versions of a scenario."""

from __future__ import annotations

import pytest
import yaml

from netsim.analysis.compare.alignment import align, find_renames, is_same_system
from netsim.analysis.compare.matching import Renames
from netsim.analysis.inputs.loading import load, loads

SHOP = """netsim: 1
nodes:
  manager: {role: manager, count: 3}
  data: {cores: 2, labels: {disk: ssd}}
networks: {back: {}}
services:
  web:
    replicas: 3
    networks: [back]
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    calls: [{to: db}]
  db:
    networks: [back]
    storage: local
    placement: {constraints: [node.labels.disk == ssd]}
    work: {cpu: 5ms}
load: {users: {from: outside, to: "web:80", rate: 40/s}}
faults: [{at: 5s, crash: data-1}]
thresholds: [users.latency.p99 < 1s]
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new"),
    [("db", "store"), ("web", "shop"), ("users", "visitors"), ("data", "disks"), ("back", "lan")],
)
def test_rename_leaves_the_same_system(old: str, new: str) -> None:
    before, after = loads(SHOP), loads(SHOP.replace(old, new))

    assert find_renames(before, after).changed == {old: new}
    assert is_same_system(before, after)


def test_group_can_be_renamed_although_a_role_has_its_name() -> None:
    assert is_same_system(loads(SHOP), loads(SHOP.replace("  manager: {", "  control: {")))


def test_order_of_keys_leaves_the_same_system() -> None:
    before, after = align(loads(SHOP), loads(yaml.safe_dump(yaml.safe_load(SHOP))))

    assert list(before.services) == list(after.services) == ["db", "web"]
    assert is_same_system(before, after)


@pytest.mark.parametrize(
    ("old", "new"),
    [("5ms", "6ms"), ("cores: 2", "cores: 1"), ("data-1", "manager-1"), ("1s", "2s")],
)
def test_rename_does_not_hide_another_edit(old: str, new: str) -> None:
    before, after = loads(SHOP), loads(SHOP.replace("db", "store").replace(old, new))

    assert find_renames(before, after).changed == {"db": "store"}
    assert not is_same_system(before, after)


def test_unlike_service_is_no_rename() -> None:
    before = {"services": {"cache": {"replicas": 2, "work": {"cpu": "1ms"}}}}
    after = {"services": {"mail": {"replicas": 2, "work": {"cpu": "9ms"}, "storage": "local"}}}

    assert Renames.find(before, after).changed == {}


def test_only_whole_names_are_translated() -> None:
    renames = Renames({"nodes": {"app": "web"}})

    assert renames.translate("app-1 app-* app-db my-app apps") == "web-1 web-* app-db my-app apps"


def test_each_entry_is_renamed_to_its_closest_match_only() -> None:
    app = {"replicas": 2, "image": "app", "ports": [80], "storage": "local", "networks": ["back"]}
    one, two = {"services": {"a": app}}, {"services": {"b": app | {"replicas": 3}, "c": app}}

    assert Renames.find(one, two).changed == {"a": "c"}
    assert Renames.find(two, one).changed == {"c": "a"}


def test_added_and_removed_services_are_another_system() -> None:
    larger = loads(SHOP.replace("services:\n", "services:\n  mail: {}\n"))

    assert not is_same_system(*align(larger, loads(SHOP)))
    assert not is_same_system(*align(loads(SHOP), larger))


def test_only_workload_is_the_same_whatever_else_changes() -> None:
    renames = Renames.find({"load": {"users": {"rate": "9/s"}}}, {"load": {"crowd": {"users": 4}}})

    assert renames.changed == {"users": "crowd"}


@pytest.mark.parametrize(("wake_ns", "is_same"), [(30_000, True), (600_000, False)])
def test_host_profile_counts_by_its_contents(wake_ns, is_same, tmp_path) -> None:
    sides = []
    for name, value in (("before", 30_000), ("after", wake_ns)):
        folder = tmp_path / name
        folder.mkdir()
        stage = {"fixed": value, "unit": "ns", "source": "perf", "confidence": "high"}
        profile = {"name": "ours", "base": "stock", "stages": {"core.wake": stage}}
        (folder / "ours.yaml").write_text(yaml.safe_dump(profile))
        (folder / "shop.yaml").write_text(SHOP.replace("cores: 2", "profile: ours.yaml"))
        sides.append(load(folder / "shop.yaml"))

    assert is_same_system(*sides) == is_same
