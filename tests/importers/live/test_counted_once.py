"""Each running container counts once, and none of a dead node."""

from __future__ import annotations

from netsim.importers.live import prometheus
from netsim.importers.live.api_models import RecordedSwarm, add_running_tasks, parse_nodes_response


def describe_node(key, state="ready"):
    about = {"Hostname": "host", "Engine": {"EngineVersion": "28.0.0"}, "Resources": {}}
    spec = {"Role": "worker", "Availability": "active"}
    return {"ID": key, "Spec": spec, "Description": about, "Status": {"State": state}}


def test_nodes_get_distinct_names_and_one_that_never_connected_is_skipped():
    bare = describe_node("c", "unknown") | {"Description": {"Engine": {}}}

    nodes = parse_nodes_response([describe_node("a"), describe_node("b"), bare])

    assert [each.hostname for each in nodes] == ["host", "host-b"]


def test_task_of_a_dead_node_is_not_running():
    swarm = RecordedSwarm(parse_nodes_response([describe_node("a"), describe_node("b", "down")]))
    task = {"ServiceID": "1", "Status": {"State": "running"}}
    tasks = [task | {"NodeID": "a"}, task | {"NodeID": "b", "DesiredState": "shutdown"}]

    add_running_tasks(swarm, tasks, [{"ID": "1", "Spec": {"Name": "web"}}])

    assert swarm.running_tasks == {"web": 1}


def test_cpus_of_a_container_add_up_but_its_targets_do_not(monkeypatch):
    labels = {"name": "web.1", "container_label_com_docker_swarm_service_name": "web"}
    series = [
        {"metric": labels | {"instance": target, "cpu": cpu}, "values": [[0, "0"], [10, "1"]]}
        for target in "ab"
        for cpu in "01"
    ]
    monkeypatch.setattr(prometheus, "_query_series", lambda *_: series)
    swarm = RecordedSwarm()

    prometheus.add_prometheus_samples(swarm, "", 10)

    assert [each.cpu_s for each in swarm.containers[0].samples] == [0, 2]
