"""Tests of converting hand-written responses of the Docker Engine API, and of anonymizing them."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import Any

import pytest

from netsim.importers.live import api_models
from netsim.importers.live.anonymize import anonymize_swarm
from netsim.importers.live.api_models import RecordedNode, RecordedSwarm
from netsim.importers.live.as_stack import strip_stack_prefixes
from netsim.importers.live.redact import drop_secret_labels, select_routing_labels
from netsim.importers.live.service_specs import parse_services_response

S = 10**9
NETWORKS = {"n1": ("acme_back", {})}
SPEC = {
    "Name": "acme_cart",
    "Labels": {"traefik.http.routers.acme.rule": "Host(`acme.example`)", "note": "acme"},
    "Mode": {"Replicated": {"Replicas": 0}},
    "EndpointSpec": {
        "Mode": "dnsrr",
        "Ports": [
            {"TargetPort": 80, "PublishedPort": 81, "Protocol": "udp", "PublishMode": "host"}
        ],
    },
    "UpdateConfig": {
        "Parallelism": 0,
        "Delay": 2 * S,
        "Monitor": S // 2,
        "MaxFailureRatio": 0.25,
        "FailureAction": "rollback",
        "Order": "start-first",
    },
    "RollbackConfig": {"Parallelism": 3},
    "TaskTemplate": {
        "ContainerSpec": {
            "Image": "acme/cart:2@sha256:ab",
            "Env": ["ACME_URL=http://me:secret@acme-alias:70/path", "B=http://elsewhere:71"],
            "Mounts": [{"Type": "volume", "Source": "acme_data", "Target": "/acme"}],
            "StopGracePeriod": 4 * S,
            "Healthcheck": {"Test": ["NONE"]},
        },
        "Networks": [{"Target": "n1", "Aliases": ["acme-alias"]}],
        "Resources": {
            "Limits": {"NanoCPUs": 3 * S // 2, "MemoryBytes": 4096, "Pids": 50},
            "Reservations": {"NanoCPUs": S // 4},
        },
        "RestartPolicy": {"Condition": "any", "Delay": 6 * S, "MaxAttempts": 7, "Window": 8 * S},
        "Placement": {
            "Constraints": [
                "node.labels.acme==acme-1",
                "node.hostname!=acme-n",
                "node.role==worker",
            ],
            "Preferences": [{"Spread": {"SpreadDescriptor": "node.labels.acme"}}],
            "MaxReplicas": 9,
        },
    },
}


def convert(spec: dict[str, Any]) -> dict[str, Any]:
    return parse_services_response([{"Spec": spec}], NETWORKS)["acme_cart"]


def test_service_gets_the_settings_of_the_stack_file_that_made_it() -> None:
    service = convert(SPEC)

    assert service.pop("deploy") == {
        "mode": "replicated",
        "replicas": 0,
        "endpoint_mode": "dnsrr",
        "labels": {"traefik.http.routers.acme.rule": "Host(`acme.example`)"},
        "placement": {
            "constraints": [
                "node.labels.acme==acme-1",
                "node.hostname!=acme-n",
                "node.role==worker",
            ],
            "preferences": [{"spread": "node.labels.acme"}],
            "max_replicas_per_node": 9,
        },
        "resources": {
            "limits": {"cpus": "1.5", "memory": "4096b", "pids": 50},
            "reservations": {"cpus": "0.25"},
        },
        "restart_policy": {"condition": "any", "delay": "6s", "max_attempts": 7, "window": "8s"},
        "update_config": {
            "parallelism": 0,
            "delay": "2s",
            "monitor": "500ms",
            "max_failure_ratio": 0.25,
            "failure_action": "rollback",
            "order": "start-first",
        },
        "rollback_config": {"parallelism": 3},
    }
    assert service == {
        "image": "acme/cart:2",
        "environment": {"ACME_URL": "tcp://acme-alias:70"},
        "networks": {"acme_back": {"aliases": ["acme-alias"]}},
        "ports": [{"target": 80, "published": 81, "protocol": "udp", "mode": "host"}],
        "volumes": [{"type": "volume", "source": "acme_data", "target": "/acme"}],
        "healthcheck": {"test": ["NONE"]},
        "stop_grace_period": "4s",
    }


def test_job_keeps_its_completions_and_the_times_of_its_health_check() -> None:
    check = {"Interval": 2 * S, "Timeout": 3 * S, "StartPeriod": 4 * S, "Retries": 5}
    task = {"ContainerSpec": {"Healthcheck": {"Test": ["CMD", "true"], **check}}}
    mode = {"ReplicatedJob": {"TotalCompletions": 6}}

    service = convert({"Name": "acme_cart", "Mode": mode, "TaskTemplate": task})

    del service["healthcheck"]["test"]
    times = {"interval": "2s", "timeout": "3s", "start_period": "4s"}
    assert service["healthcheck"] == times | {"retries": 5}
    assert service["deploy"] == {"mode": "replicated-job", "replicas": 6}


OPTIONS = {"encrypted": "", "com.docker.network.driver.mtu": "1400"}


@pytest.mark.parametrize(
    ("fields", "settings"),
    [
        ({"Scope": "local", "Internal": True}, {"external": True, "name": "a"}),
        (
            {"Driver": "macvlan", "Internal": True},
            {"driver": "macvlan (swarm scope)", "internal": True},
        ),
        ({"Options": OPTIONS | {"other": "1"}}, {"driver_opts": OPTIONS}),
        ({"IPAM": {"Config": [{"Subnet": "x"}]}}, {"ipam": {"config": [{"subnet": "x"}]}}),
    ],
)
def test_network_gets_the_settings_of_a_stack_file(fields: Any, settings: Any) -> None:
    network = {"Id": "n1", "Name": "a", "Scope": "swarm", "Driver": "overlay"} | fields

    assert api_models.parse_networks_response([network]) == {"n1": ("a", settings)}


@pytest.mark.parametrize("cache", ["total_inactive_file", "inactive_file"])
def test_statistics_exclude_packet_headers_and_the_page_cache(cache: str) -> None:
    interface = {"rx_bytes": 1000, "rx_packets": 10, "tx_bytes": 5000, "tx_packets": 20}
    response = {
        "read": "1970-01-01T00:00:07.500000001Z",
        "cpu_stats": {"cpu_usage": {"total_usage": 3 * S}},
        "networks": {"eth0": interface, "eth1": interface},
        "memory_stats": {"usage": 900, "stats": {cache: 200}},
    }

    assert api_models.parse_stats_response(response) == api_models.ContainerStatsSample(
        7.5, 3, 2 * (1000 - 660), 2 * (5000 - 1320), 700
    )
    assert api_models.parse_stats_response(response | {"read": "0001-01-01T00:00:00Z"}) is None


def test_labels_that_can_hold_secrets_are_dropped() -> None:
    labels = {"zone": "eu-1", "api-key": "a", "id": "0123456789abcdef", "note": "a b"}
    router, service = "traefik.http.routers.a", "traefik.http.services.a.loadbalancer"
    retry = {"traefik.http.middlewares.again.retry.attempts": "3"}
    routing = {
        f"{router}.middlewares": "auth,retry@file,again",
        f"{service}.healthcheck.path": "/x",
    }

    assert drop_secret_labels(labels) == {"zone": "eu-1"}
    assert select_routing_labels(labels | retry | routing) == retry | {
        f"{router}.middlewares": "retry,again",
        f"{service}.healthcheck.path": "/",
    }


def test_names_keep_their_stack_only_if_they_would_collide() -> None:
    names = ["a_db", "b_db", "b_web", "c_api"]

    short = strip_stack_prefixes(RecordedSwarm(namespaces=["a", "b"]), names)

    assert list(short.values()) == ["a_db", "b_db", "web", "c_api"]


def test_anonymized_swarm_has_no_names_but_the_same_references() -> None:
    node = RecordedNode("1", "acme-n", "worker", 2, 9, "29.7.2", labels={"acme": "acme-1"})
    networks = {"acme_back": {"name": "acme_back"}, "host": {}}
    swarm = RecordedSwarm(
        [node], {"acme_cart": convert(SPEC)}, networks, {"acme_cart": 2}, ["acme"]
    )

    hidden = anonymize_swarm(swarm)

    assert "acme" not in json.dumps(asdict(hidden)).lower()
    assert (hidden.nodes[0].hostname, hidden.nodes[0].labels) == ("node-1", {"label-1": "value-1"})
    assert (list(hidden.networks), hidden.running_tasks) == (
        ["network-1", "host"],
        {"service-1": 2},
    )
    service = hidden.services["service-1"]
    assert list(service["environment"].values()) == ["tcp://service-1:70"]
    assert service["deploy"]["placement"]["constraints"] == [
        "node.labels.label-1 == value-1",
        "node.hostname != node-1",
        "node.role==worker",
    ]
