"""Tests what clients observe, and when, if tasks exit, nodes lose power or links fail.

Nodes use no CPU time (zero.yaml) and external clients are 5 ms away, so all times can be calculated
by hand. Linux answers a SYN to a closed port with RST, and a dead machine does not answer (RFC
9293, 3.10.7). SYNs are retransmitted after 1, 2 and 4 s, and data after an RTO of at least 200 ms
(include/net/tcp.h). See also docs/model.md.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from netsim.results.records.run_record import RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import SECOND_PS
from tests.simulation.dataplane.late_tasks import create_task_like
from tests.simulation.dataplane.planes import build_plane, list_outcomes, run_to_completion

MS_PS = SECOND_PS // 1000
SCENARIO = """
netsim: 1
duration: {duration}
warmup: 0s
start: cold
nodes: {{m: {{role: manager, cores: 4, count: 2, profile: zero.yaml, nic: {{rate: 10Gbit}}}}}}
fabric: {{latency: 0s}}
outside: {{rtt: 10ms, clients: 1, load_balancer: {{algorithm: first}}}}
networks: {{net: {{driver: overlay, attachable: true}}}}
services:
  web: {{networks: [net], ports: [{{published: 80, target: 80}}], {web}}}
{extra_service}
load:
  users: {{from: outside, to: "web:80", {load}}}
"""


def build_web_plane(
    folder: Path, *, web: str, load: str, duration: str = "10s", extra_service: str = ""
) -> DataPlane:
    text = SCENARIO.format(web=web, load=load, duration=duration, extra_service=extra_service)
    return build_plane(text, folder)


def get_checked_log(record: RunRecord, workload: str = "users") -> RequestLog:
    """Return a workload's request log after checking that every resource's counters balance."""
    for resource in record.resources.values():
        assert resource.arrived == resource.served + resource.dropped + resource.in_progress, (
            resource.name
        )
        assert (
            min(resource.arrived, resource.served, resource.dropped, resource.in_progress) >= 0
        ), resource.name
    return record.workloads[workload].log


def is_just_after(actual_ps: int, expected_ps: int) -> bool:
    """Return whether a time exceeds the expected time by less than 100 us of transmission delay."""
    return 0 <= actual_ps - expected_ps < 100_000_000


WEB_100_MS = "work: {cpu: 0s, io_wait: 100ms, workers: 8}"
WEB_ON_M2 = (
    "work: {cpu: 0s, io_wait: 100ms, workers: 8}, placement: {constraints: [node.hostname == m-2]}"
)
ONE_REQUEST_PER_S = "rate: {constant: 1/s}, connection: new"


def test_task_exit_resets_requests_in_flight_and_refuses_new_ones(tmp_path: Path) -> None:
    plane = build_web_plane(
        tmp_path, web=WEB_100_MS, load="rate: {constant: 20/s}, connection: new", duration="1s"
    )
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 500 * MS_PS)])
    log = get_checked_log(run_to_completion(plane))
    for start_ps, finish_ps, outcome in zip(
        log.start_ps, log.finish_ps, list_outcomes(log), strict=True
    ):
        # SYN, SYN-ACK, request and response take 5 ms each.
        if start_ps + 120 * MS_PS < 500 * MS_PS:
            assert outcome == "completed"
            assert is_just_after(finish_ps - start_ps, 120 * MS_PS)
        elif start_ps + 10 * MS_PS < 500 * MS_PS:  # The request has arrived or is about to.
            assert outcome == "reset"
            # The RST comes at the exit, or in reply to the request.
            assert is_just_after(finish_ps, 505 * MS_PS) or is_just_after(
                finish_ps - start_ps, 20 * MS_PS
            )
        elif start_ps + 5 * MS_PS > 500 * MS_PS:  # The port is closed.
            assert outcome == "refused"
            assert is_just_after(finish_ps - start_ps, 10 * MS_PS)
    assert {"completed", "reset", "refused"} <= set(list_outcomes(log))


def test_idle_connection_is_reopened_after_fin(tmp_path: Path) -> None:
    load = "rate: {constant: 1/s}, connection: {pool: 1}"
    plane = build_web_plane(
        tmp_path,
        web="work: {cpu: 0s, io_wait: 100ms, workers: 8}, replicas: 2",
        load=load,
        duration="5s",
    )
    plane.apply(
        [
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 2500 * MS_PS),
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.2", 2500 * MS_PS),
        ]
    )
    log = get_checked_log(run_to_completion(plane))
    # The second request reuses the connection. After the exit, each new SYN is refused.
    assert list_outcomes(log) == ["completed", "completed", "refused", "refused"]
    assert is_just_after(int(log.finish_ps[0] - log.start_ps[0]), 120 * MS_PS)
    assert is_just_after(int(log.finish_ps[1] - log.start_ps[1]), 110 * MS_PS)
    assert is_just_after(int(log.finish_ps[2] - log.start_ps[2]), 10 * MS_PS)


@pytest.mark.parametrize("connection", ["{pool: 4}", "new"])
def test_sigterm_serves_open_connections_and_refuses_new_ones(
    connection: str, tmp_path: Path
) -> None:
    load = f"rate: {{constant: 20/s}}, connection: {connection}"
    plane = build_web_plane(tmp_path, web=WEB_100_MS, load=load, duration="1s")
    plane.apply([DataPlaneCommand(CommandKind.TASK_STOPPING, "web.1", 503 * MS_PS)])
    log = get_checked_log(run_to_completion(plane))
    for start_ps, finish_ps, outcome in zip(
        log.start_ps, log.finish_ps, list_outcomes(log), strict=True
    ):
        if start_ps + 15 * MS_PS < 503 * MS_PS or connection != "new":
            assert outcome == "completed", (start_ps, finish_ps)
        elif start_ps > 503 * MS_PS:
            assert outcome == "refused"
    assert max(log.finish_ps[np.array(list_outcomes(log)) == "completed"]) > 510 * MS_PS


def test_powered_off_node_leaves_requests_unanswered(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_ON_M2, load=ONE_REQUEST_PER_S, duration="20s")
    plane.apply(
        [
            DataPlaneCommand(CommandKind.NODE_DOWN, "m-2", 10_050 * MS_PS),
            DataPlaneCommand(CommandKind.NODE_UP, "m-2", 15 * SECOND_PS),
        ]
    )
    record = run_to_completion(plane)
    log = get_checked_log(record)
    before = log.start_ps < 9900 * MS_PS
    assert set(np.array(list_outcomes(log))[before]) == {"completed"}
    # The request in service and all later ones are still open after 30 s.
    assert set(np.array(list_outcomes(log))[~before]) == {"open"}
    assert record.resources["web.1/workers"].dropped == 1


def test_syn_is_retransmitted_each_second_before_backing_off(tmp_path: Path) -> None:
    load = "rate: {constant: 0.5/s}, connection: new, timeout: 8s"
    plane = build_web_plane(tmp_path, web=WEB_ON_M2, load=load, duration="3s")
    plane.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-2", 0, link=LinkState(up=False))])
    start_ps = 2 * SECOND_PS
    plane.advance(start_ps)
    for attempt, wait_s in enumerate((0, 1, 2, 3, 4, 5, 7)):
        plane.advance(start_ps + wait_s * SECOND_PS + 4 * MS_PS)
        assert count_drops(plane, "switch/m-2") == attempt
        plane.advance(start_ps + wait_s * SECOND_PS + 6 * MS_PS)
        assert count_drops(plane, "switch/m-2") == attempt + 1
    plane.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-2", link=LinkState())])
    log = get_checked_log(run_to_completion(plane))
    assert list_outcomes(log) == ["timeout"]
    assert log.finish_ps[0] == start_ps + 8 * SECOND_PS


def count_drops(plane: DataPlane, resource_name: str) -> int:
    row_id = plane.topology.resources.by_name[resource_name].row_id
    return int(plane.memory.run.resources[row_id].total_drop_count)


def test_tcp_resumes_after_rto_when_partition_heals(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_ON_M2, load=ONE_REQUEST_PER_S, duration="2s")
    # The response is sent into the partition at 1.115 s. The tail loss probe, 28 ms later (two
    # round trips and 8 ms), is also lost. After 200 ms and a round trip, the first of the three
    # packets is retransmitted, and the others follow when it is acknowledged.
    plane.apply(
        [
            DataPlaneCommand(CommandKind.PARTITION, "", 1050 * MS_PS, groups=(("m-1",), ("m-2",))),
            DataPlaneCommand(CommandKind.PARTITION, "", 1200 * MS_PS),
        ]
    )
    log = get_checked_log(run_to_completion(plane))
    assert list_outcomes(log) == ["completed"]
    assert is_just_after(
        int(log.finish_ps[0] - log.start_ps[0]), 120 * MS_PS + 28 * MS_PS + 220 * MS_PS
    )


def test_50_percent_cpu_steal_doubles_cpu_work_time(tmp_path: Path) -> None:
    plane = build_web_plane(
        tmp_path, web="work: {cpu: 30ms}", load=ONE_REQUEST_PER_S, duration="4s"
    )
    plane.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-1", 1500 * MS_PS, value=500_000),
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-1", 2500 * MS_PS),
        ]
    )
    plane.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-2", 1500 * MS_PS, value=500_000),
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-2", 2500 * MS_PS),
        ]
    )
    log = get_checked_log(run_to_completion(plane))
    latencies_ps = log.finish_ps - log.start_ps
    assert [
        is_just_after(int(ps), ms * MS_PS)
        for ps, ms in zip(latencies_ps, (50, 80, 50), strict=True)
    ] == [True] * 3


def test_external_load_balancer_uses_only_nodes_in_rotation(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_100_MS, load=ONE_REQUEST_PER_S, duration="6s")
    plane.apply(
        [
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-1", 1500 * MS_PS),
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-2", 2500 * MS_PS),
        ]
    )
    plane.apply([DataPlaneCommand(CommandKind.EXTERNAL_LB_ADD, "m-2", 3500 * MS_PS)])
    assert list_outcomes(get_checked_log(run_to_completion(plane))) == [
        "completed",
        "completed",
        "no_backend",
        "completed",
        "completed",
    ]


def test_replacement_task_takes_over_share_of_workload(tmp_path: Path) -> None:
    extra_service = "  asks: {networks: [net], replicas: 2}"
    text = "rate: {constant: 1/s}, connection: new}\n"
    text += "  inner: {from: asks, to: web, rate: {constant: 10/s}"
    plane = build_web_plane(
        tmp_path, web=WEB_100_MS, load=text, duration="3s", extra_service=extra_service
    )
    plane.advance(SECOND_PS)
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "asks.1")])
    plane.advance(2 * SECOND_PS)
    create_task_like(plane, "asks.1", "asks.1.new")
    plane.apply([DataPlaneCommand(CommandKind.TASK_LISTENING, "asks.1.new")])
    starts_ps = get_checked_log(run_to_completion(plane), "inner").start_ps
    sent = [
        int(((starts_ps >= k * SECOND_PS) & (starts_ps < (k + 1) * SECOND_PS)).sum())
        for k in range(3)
    ]
    assert sent == [9, 5, 10]  # The first request comes after one gap.


def link_rates_bps(plane: DataPlane) -> tuple[int, ...]:
    """Return the rates of the NIC of m-1 and of the switch ports to m-2 and to m-1."""
    rows = plane.get_link_ids(["m-1/eth0.tx", "switch/m-2", "switch/m-1"]).tolist()
    return tuple(plane.memory.run.links[row].rate_bps for row in rows)


def test_background_traffic_reduces_nic_rate(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_100_MS, load=ONE_REQUEST_PER_S, duration="20s")
    gossip = DataPlaneCommand(
        CommandKind.BACKGROUND_TRAFFIC, "m-1", value=9 * 10**9, link=LinkState(direction="sends")
    )
    plane.apply([gossip])
    plane.advance(MS_PS)
    assert link_rates_bps(plane) == (10**9, 10**10, 10**10)
    plane.apply([replace(gossip, value=0)])
    assert link_rates_bps(plane) == (10**10, 10**10, 10**10)


def test_background_traffic_reduces_switch_port_rate_while_it_lasts(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_100_MS, load=ONE_REQUEST_PER_S, duration="20s")
    plane.advance(500 * MS_PS)
    pull = DataPlaneCommand(
        CommandKind.BACKGROUND_TRAFFIC,
        "m-2",
        SECOND_PS,
        9 * 10**9,
        link=LinkState(direction="receives"),
    )
    plane.apply([pull, replace(pull, at_ps=2 * SECOND_PS, value=0)])
    assert link_rates_bps(plane) == (10**10, 10**10, 10**10)
    plane.advance(SECOND_PS + MS_PS)
    assert link_rates_bps(plane) == (10**10, 10**9, 10**10)
    plane.advance(2 * SECOND_PS + MS_PS)
    assert link_rates_bps(plane) == (10**10, 10**10, 10**10)
    with pytest.raises(ValueError, match="direction sends or receives, got both"):
        plane.apply([replace(pull, at_ps=0, link=LinkState())])
    with pytest.raises(ValueError, match="at least 0 bit/s of m-2, got -1"):
        plane.apply([replace(pull, at_ps=0, value=-1)])


def test_link_sample_shows_backlog_and_bytes_sent(tmp_path: Path) -> None:
    """A 10 kB response leaves a 1 Mbit/s NIC at 125 bytes per millisecond."""
    plane = build_web_plane(
        tmp_path, web=WEB_100_MS, load=f"{ONE_REQUEST_PER_S}, response_size: 10000B", duration="20s"
    )
    nic = plane.get_link_ids(["m-1/eth0.tx"])
    plane.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-1", link=LinkState(rate_bps=10**6))])
    samples = []
    for time_ps in range(MS_PS, 1800 * MS_PS, MS_PS):
        plane.advance(time_ps)
        samples.append(plane.sample_link_queues(nic, 300)[0].tolist())
    backlogs_ps, is_full, sent_bytes = zip(*samples, strict=True)
    peak = backlogs_ps.index(max(backlogs_ps))
    assert 84 * MS_PS < backlogs_ps[peak] < 96 * MS_PS  # Seven packets with headers, and the ACKs.
    assert backlogs_ps[peak + 10] == backlogs_ps[peak] - 10 * MS_PS
    assert not any(is_full)
    assert sent_bytes[peak + 200] - sent_bytes[peak] >= 10_630


def test_worker_is_released_when_client_times_out_during_response(tmp_path: Path) -> None:
    # 4 MiB exceed the 2.5 MiB socket buffer, so the worker is still writing at the timeout.
    load = "rate: {constant: 5/s}, connection: new, response_size: 4MiB, timeout: 40ms"
    plane = build_web_plane(tmp_path, web="work: {cpu: 0s, workers: 1}", load=load, duration="2s")
    record = run_to_completion(plane)
    log = get_checked_log(record)
    assert list_outcomes(log) == ["timeout"] * 9
    workers = record.resources["web.1/workers"]
    assert (workers.arrived, workers.served, workers.in_progress) == (9, 9, 0)


LIMITED_RECEIVER = "  slow: {{networks: [net], resources: {{limits: {{cpus: {cpus}}}}}}}"
BULK_LOAD = ONE_REQUEST_PER_S + "}\n  copy: {from: web, to: slow, bulk: 20MiB, flows: 2"


@pytest.mark.slow
def test_bulk_transfer_completes_unless_receiver_exits(tmp_path: Path) -> None:
    extra_service = LIMITED_RECEIVER.format(cpus=0.01)
    record = run_to_completion(
        build_web_plane(
            tmp_path, web=WEB_100_MS, load=BULK_LOAD, duration="9s", extra_service=extra_service
        )
    )
    complete_log = get_checked_log(record, "copy")
    assert list_outcomes(complete_log) == ["completed", "completed"]
    assert list(complete_log.response_bytes) == [10 * 2**20] * 2
    assert record.workloads["copy"].goodput_bytes_in_period == 20 * 2**20
    plane = build_web_plane(
        tmp_path, web=WEB_100_MS, load=BULK_LOAD, duration="9s", extra_service=extra_service
    )
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "slow.1", 10 * MS_PS)])
    assert list_outcomes(get_checked_log(run_to_completion(plane), "copy")) == ["reset", "reset"]


@pytest.mark.parametrize(
    "command",
    [
        DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 3 * MS_PS),
        DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 3 * MS_PS),
    ],
)
def test_bulk_transfer_is_reset_when_source_dies(command: DataPlaneCommand, tmp_path: Path) -> None:
    plane = build_web_plane(
        tmp_path,
        web=WEB_100_MS,
        load=BULK_LOAD,
        duration="1s",
        extra_service=LIMITED_RECEIVER.format(cpus=4),
    )
    plane.apply([command])
    record = run_to_completion(plane)
    log = get_checked_log(record, "copy")
    assert list_outcomes(log) == ["reset", "reset"]
    assert list(log.finish_ps) == [3 * MS_PS] * 2
    assert 0 < record.workloads["copy"].goodput_bytes_in_period < 20 * 2**20


def test_bulk_transfer_does_not_start_after_source_exits(tmp_path: Path) -> None:
    plane = build_web_plane(
        tmp_path,
        web=WEB_100_MS,
        load=BULK_LOAD + ", start: 5ms",
        duration="1s",
        extra_service=LIMITED_RECEIVER.format(cpus=4),
    )
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 3 * MS_PS)])
    record = run_to_completion(plane)
    assert list_outcomes(get_checked_log(record, "copy")) == []
    assert record.workloads["copy"].goodput_bytes_in_period == 0


def test_bulk_transfer_finishes_when_last_byte_is_read(tmp_path: Path) -> None:
    """A receiver with 0.5 ms of CPU time per 100 ms is far behind when the last byte arrives."""
    finish_times_ps = []
    for cpus in (0.005, 4):
        text = SCENARIO.replace("zero.yaml", "stock").format(
            web=WEB_100_MS,
            load=BULK_LOAD,
            duration="9s",
            extra_service=LIMITED_RECEIVER.format(cpus=cpus),
        )
        log = get_checked_log(run_to_completion(build_plane(text, tmp_path)), "copy")
        assert list_outcomes(log) == ["completed", "completed"]
        assert [sum(split.values()) for split in log.split] == list(log.finish_ps - log.start_ps)
        finish_times_ps.append(int(log.finish_ps.max()))
    assert finish_times_ps[0] > 10 * finish_times_ps[1]


def test_idle_connection_does_not_survive_reboot_of_entry_node(tmp_path: Path) -> None:
    """The entry node reboots between two requests, so IPVS answers the old connection with RST."""
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 500ms"
    for commands, expected in (
        ([], ["completed"] * 4),
        (
            [
                DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1500 * MS_PS),
                DataPlaneCommand(CommandKind.NODE_UP, "m-1", 1600 * MS_PS),
            ],
            ["completed", "reset", "completed", "completed"],
        ),
        (
            [
                DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1500 * MS_PS),
                DataPlaneCommand(CommandKind.NODE_UP, "m-1", 2900 * MS_PS),
            ],
            ["completed", "timeout", "completed", "completed"],
        ),
    ):
        plane = build_web_plane(tmp_path, web=WEB_ON_M2, load=load, duration="4500ms")
        plane.apply(commands)
        assert list_outcomes(get_checked_log(run_to_completion(plane))) == expected


def test_retransmission_after_reboot_of_entry_node_is_reset(tmp_path: Path) -> None:
    """A request that arrives during the reboot is retransmitted after 200 ms and gets an RST.

    If a response arrives after the reboot instead, only the server gets the RST and the client
    times out. Without a reboot, all requests complete.
    """
    down, up = (
        DataPlaneCommand(kind, "m-1", at_ps)
        for kind, at_ps in (
            (CommandKind.NODE_DOWN, 1900 * MS_PS),
            (CommandKind.NODE_UP, 2100 * MS_PS),
        )
    )
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 900ms"
    slow_web = WEB_ON_M2.replace("io_wait: 100ms", "io_wait: 600ms")
    assert slow_web != WEB_ON_M2
    early_reboot = [
        DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1300 * MS_PS),
        DataPlaneCommand(CommandKind.NODE_UP, "m-1", 1400 * MS_PS),
    ]
    for web, commands, expected in (
        (WEB_ON_M2, [down, up], ["completed", "reset", "completed", "completed"]),
        (slow_web, [], ["completed"] * 4),
        (slow_web, early_reboot, ["timeout", "completed", "completed", "completed"]),
    ):
        plane = build_web_plane(tmp_path, web=web, load=load, duration="4500ms")
        plane.apply(commands)
        log = get_checked_log(run_to_completion(plane))
        assert list_outcomes(log) == expected
        if web == WEB_ON_M2:
            assert 0.2 * SECOND_PS < log.finish_ps[1] - log.start_ps[1] < 0.45 * SECOND_PS


def test_restarted_container_serves_only_new_connections(
    tmp_path: Path,
) -> None:
    """The process exits at 1.55 s and listens again at 2.35 s.

    The request in service is reset, the one in between times out, and later ones reconnect.
    """
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 300ms"
    web = WEB_ON_M2.replace("io_wait: 100ms", "io_wait: 600ms")
    commands = [
        DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 1550 * MS_PS),
        DataPlaneCommand(CommandKind.SANDBOX_REMOVED, "web.1", 1550 * MS_PS),
        DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 2350 * MS_PS),
    ]
    plane = build_web_plane(
        tmp_path, web=web, load=load.replace("300ms", "900ms"), duration="4500ms"
    )
    plane.apply(commands)
    assert list_outcomes(get_checked_log(run_to_completion(plane))) == [
        "reset",
        "timeout",
        "completed",
        "completed",
    ]


def test_restart_within_100_ms_of_exit_is_rejected(tmp_path: Path) -> None:
    plane = build_web_plane(tmp_path, web=WEB_ON_M2, load=ONE_REQUEST_PER_S, duration="1s")
    # Restarting a running container has no effect.
    plane.apply([DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 0)])
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 200 * MS_PS)])
    plane.advance(250 * MS_PS)
    with pytest.raises(ValueError, match="web.1 exited 50000000000 ps ago"):
        plane.apply([DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 0)])
