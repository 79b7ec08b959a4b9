"""Faults by hand: what clients learn of tasks that end, nodes without power and links in trouble, and when.

Every node is free of cost (zero.yaml) and the outside is half a round trip of 5 ms away, so times can be counted.
Sources: docs/model.md; Linux answers a SYN to a port that nobody listens on with RST, a dead machine does not answer
(RFC 9293, 3.10.7); SYNs are repeated after 1, 2, 4 s, data after an RTO of at least 200 ms (include/net/tcp.h).
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.network.model.entities import Task
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.dataplane.late_tasks import add_task

MS = SECOND_PS // 1000
TEXT = """
netsim: 1
duration: {duration}
warmup: 0s
nodes: {{m: {{role: manager, cores: 4, count: 2, profile: zero.yaml, nic: {{rate: 10Gbit}}}}}}
fabric: {{latency: 0s}}
outside: {{rtt: 10ms, clients: 1, load_balancer: {{algorithm: first}}}}
networks: {{net: {{driver: overlay, attachable: true}}}}
services:
  web: {{networks: [net], ports: [{{published: 80, target: 80}}], {web}}}
{more}
load:
  users: {{from: outside, to: "web:80", {load}}}
"""


def plane(folder: Path, *, web: str, load: str, duration: str = "10s", more: str = "") -> DataPlane:
    scenario = load_scenario_text(
        TEXT.format(web=web, load=load, duration=duration, more=more), folder
    )
    return DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))


def log(record: RunRecord, workload: str = "users") -> RequestLog:
    for station in record.resources.values():
        assert station.arrived == station.served + station.dropped + station.in_progress, (
            station.name
        )
        assert min(station.arrived, station.served, station.dropped, station.in_progress) >= 0, (
            station.name
        )
    return record.workloads[workload].log


def fates(found: RequestLog) -> list[str]:
    return ["open" if fate < 0 else REQUEST_OUTCOMES[fate] for fate in found.outcome]


def near(ps: int, expected_ps: int) -> bool:
    """But for transmission times, some microseconds."""
    return 0 <= ps - expected_ps < 100_000_000


WORK = "work: {cpu: 0s, io_wait: 100ms, workers: 8}"
ON_TWO = (
    "work: {cpu: 0s, io_wait: 100ms, workers: 8}, placement: {constraints: [node.hostname == m-2]}"
)
ONCE = "rate: {constant: 1/s}, connection: new"


def test_a_killed_task_resets_what_is_in_flight_and_refuses_what_comes(tmp_path: Path) -> None:
    running = plane(
        tmp_path, web=WORK, load="rate: {constant: 20/s}, connection: new", duration="1s"
    )
    running.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 500 * MS)])
    found = log(run_to_completion(running))
    for start, finish, fate in zip(found.start_ps, found.finish_ps, fates(found), strict=True):
        if start + 120 * MS < 500 * MS:  # SYN, SYN-ACK, request, 100 ms, answer: 4 x 5 ms
            assert fate == "completed"
            assert near(finish - start, 120 * MS)
        elif start + 10 * MS < 500 * MS:  # the request is there, or under way behind its SYN-ACK
            assert fate == "reset"
            assert near(finish, 505 * MS) or near(
                finish - start, 20 * MS
            )  # told at once; or by what it sends
        elif start + 5 * MS > 500 * MS:  # nobody listens: RST after one round trip
            assert fate == "refused"
            assert near(finish - start, 10 * MS)
    assert {"completed", "reset", "refused"} <= set(fates(found))


def test_an_idle_connection_is_opened_anew_after_fin(tmp_path: Path) -> None:
    load = "rate: {constant: 1/s}, connection: {pool: 1}"
    running = plane(
        tmp_path,
        web="work: {cpu: 0s, io_wait: 100ms, workers: 8}, replicas: 2",
        load=load,
        duration="5s",
    )
    running.apply(
        [
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 2500 * MS),
            DataPlaneCommand(CommandKind.TASK_EXITED, "web.2", 2500 * MS),
        ]
    )
    found = log(run_to_completion(running))
    # Kept, the second and later ones need no handshake; afterwards a new SYN is refused at once.
    assert fates(found) == ["completed", "completed", "refused", "refused"]
    assert near(int(found.finish_ps[0] - found.start_ps[0]), 120 * MS)
    assert near(int(found.finish_ps[1] - found.start_ps[1]), 110 * MS)
    assert near(int(found.finish_ps[2] - found.start_ps[2]), 10 * MS)


@pytest.mark.parametrize("connection", ["{pool: 4}", "new"])
def test_after_sigterm_open_connections_are_served_and_new_ones_refused(
    connection: str, tmp_path: Path
) -> None:
    load = f"rate: {{constant: 20/s}}, connection: {connection}"
    running = plane(tmp_path, web=WORK, load=load, duration="1s")
    running.apply([DataPlaneCommand(CommandKind.TASK_STOPPING, "web.1", 503 * MS)])
    found = log(run_to_completion(running))
    for start, finish, fate in zip(found.start_ps, found.finish_ps, fates(found), strict=True):
        if start + 15 * MS < 503 * MS or connection != "new":
            assert fate == "completed", (start, finish)
        elif start > 503 * MS:
            assert fate == "refused"
    assert max(found.finish_ps[np.array(fates(found)) == "completed"]) > 510 * MS


def test_a_node_without_power_is_silent(tmp_path: Path) -> None:
    running = plane(tmp_path, web=ON_TWO, load=ONCE, duration="20s")
    running.apply(
        [
            DataPlaneCommand(CommandKind.NODE_DOWN, "m-2", 10_050 * MS),
            DataPlaneCommand(CommandKind.NODE_UP, "m-2", 15 * SECOND_PS),
        ]
    )
    record = run_to_completion(running)
    found = log(record)
    before = found.start_ps < 9900 * MS
    assert set(np.array(fates(found))[before]) == {"completed"}
    # The one in service, and all later ones whose SYNs nothing answers, are still open after 30 s.
    assert set(np.array(fates(found))[~before]) == {"open"}
    assert record.resources["web.1/workers"].dropped == 1


def test_syns_to_a_dead_node_come_again_after_1_3_and_7_seconds(tmp_path: Path) -> None:
    load = "rate: {constant: 0.5/s}, connection: new, timeout: 8s"
    running = plane(tmp_path, web=ON_TWO, load=load, duration="3s")
    running.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-2", 0, link=LinkState(up=False))])
    begun = 2 * SECOND_PS
    running.advance(begun)
    for number, wait in enumerate((0, 1, 3, 7)):
        running.advance(begun + wait * SECOND_PS + 4 * MS)
        assert drops(running, "switch/m-2") == number
        running.advance(begun + wait * SECOND_PS + 6 * MS)
        assert drops(running, "switch/m-2") == number + 1
    running.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-2", link=LinkState())])
    found = log(run_to_completion(running))
    assert fates(found) == ["timeout"]
    assert found.finish_ps[0] == begun + 8 * SECOND_PS


def drops(running: DataPlane, station: str) -> int:
    return counted(running, station, "total_drop_count")


def counted(running: DataPlane, station: str, what: str) -> int:
    memory = running.memory
    return int(
        getattr(memory.run.resources[memory.topology.resources.by_name[station].row_id], what)
    )


def test_tcp_goes_on_after_its_rto_when_a_partition_heals(tmp_path: Path) -> None:
    running = plane(tmp_path, web=ON_TWO, load=ONCE, duration="2s")
    # The answer leaves at 1.115 s (SYN, SYN-ACK, request, 100 ms) into a partition. After two round trips of 10 ms and 8 ms a probe
    # is lost there, too. After 200 ms and a round trip more the first of its three packets leaves again, and the others when that is
    # acknowledged.
    running.apply(
        [
            DataPlaneCommand(CommandKind.PARTITION, "", 1050 * MS, groups=(("m-1",), ("m-2",))),
            DataPlaneCommand(CommandKind.PARTITION, "", 1200 * MS),
        ]
    )
    found = log(run_to_completion(running))
    assert fates(found) == ["completed"]
    assert near(int(found.finish_ps[0] - found.start_ps[0]), 120 * MS + 28 * MS + 220 * MS)


def test_half_of_the_processor_time_makes_work_twice_as_long(tmp_path: Path) -> None:
    running = plane(tmp_path, web="work: {cpu: 30ms}", load=ONCE, duration="4s")
    running.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-1", 1500 * MS, value=500_000),
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-1", 2500 * MS),
        ]
    )
    running.apply(
        [
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-2", 1500 * MS, value=500_000),
            DataPlaneCommand(CommandKind.CPU_STEAL, "m-2", 2500 * MS),
        ]
    )
    found = log(run_to_completion(running))
    took = found.finish_ps - found.start_ps
    assert [near(int(ps), ms * MS) for ps, ms in zip(took, (50, 80, 50), strict=True)] == [True] * 3


def test_the_entry_uses_the_nodes_that_are_in(tmp_path: Path) -> None:
    running = plane(tmp_path, web=WORK, load=ONCE, duration="6s")
    running.apply(
        [
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-1", 1500 * MS),
            DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, "m-2", 2500 * MS),
        ]
    )
    running.apply([DataPlaneCommand(CommandKind.EXTERNAL_LB_ADD, "m-2", 3500 * MS)])
    assert fates(log(run_to_completion(running))) == [
        "completed",
        "completed",
        "no_backend",
        "completed",
        "completed",
    ]


def test_a_new_task_takes_the_share_of_the_one_it_replaces(tmp_path: Path) -> None:
    more = "  asks: {networks: [net], replicas: 2}"
    text = "rate: {constant: 1/s}, connection: new}\n  inner: {from: asks, to: web, rate: {constant: 10/s}"
    running = plane(tmp_path, web=WORK, load=text, duration="3s", more=more)
    old = running.topology.model.tasks["asks.1"]
    running.advance(SECOND_PS)
    running.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "asks.1")])
    running.advance(2 * SECOND_PS)
    add_task(running, replaced(old, "asks.1.new"))
    starts = log(run_to_completion(running), "inner").start_ps
    sent = [
        int(((starts >= k * SECOND_PS) & (starts < (k + 1) * SECOND_PS)).sum()) for k in range(3)
    ]
    assert sent == [9, 5, 10]  # the first of ten comes after a gap


def replaced(task: Task, name: str) -> Task:
    return replace(task, name=name, addresses=dict(task.addresses))


def link_rates_bps(running: DataPlane) -> tuple[int, ...]:
    """Return the rates of the NIC of m-1 and of the switch ports to m-2 and to m-1."""
    rows = running.get_link_ids(["m-1/eth0.tx", "switch/m-2", "switch/m-1"]).tolist()
    return tuple(running.memory.run.links[row].rate_bps for row in rows)


def test_background_traffic_reduces_nic_rate(tmp_path: Path) -> None:
    running = plane(tmp_path, web=WORK, load=ONCE, duration="20s")
    gossip = DataPlaneCommand(
        CommandKind.BACKGROUND_TRAFFIC, "m-1", value=9 * 10**9, link=LinkState(direction="sends")
    )
    running.apply([gossip])
    running.advance(MS)
    assert link_rates_bps(running) == (10**9, 10**10, 10**10)
    running.apply([replace(gossip, value=0)])
    assert link_rates_bps(running) == (10**10, 10**10, 10**10)


def test_background_traffic_reduces_switch_port_rate_while_it_lasts(tmp_path: Path) -> None:
    running = plane(tmp_path, web=WORK, load=ONCE, duration="20s")
    running.advance(500 * MS)
    pull = DataPlaneCommand(
        CommandKind.BACKGROUND_TRAFFIC,
        "m-2",
        SECOND_PS,
        9 * 10**9,
        link=LinkState(direction="receives"),
    )
    running.apply([pull, replace(pull, at_ps=2 * SECOND_PS, value=0)])
    assert link_rates_bps(running) == (10**10, 10**10, 10**10)
    running.advance(SECOND_PS + MS)
    assert link_rates_bps(running) == (10**10, 10**9, 10**10)
    running.advance(2 * SECOND_PS + MS)
    assert link_rates_bps(running) == (10**10, 10**10, 10**10)
    with pytest.raises(ValueError, match="direction sends or receives, got both"):
        running.apply([replace(pull, at_ps=0, link=LinkState())])
    with pytest.raises(ValueError, match="at least 0 bit/s of m-2, got -1"):
        running.apply([replace(pull, at_ps=0, value=-1)])


def test_link_sample_shows_backlog_and_bytes_sent(tmp_path: Path) -> None:
    """A 10 kB response leaves a 1 Mbit/s NIC at 125 bytes per millisecond."""
    running = plane(tmp_path, web=WORK, load=f"{ONCE}, response_size: 10000B", duration="20s")
    nic = running.get_link_ids(["m-1/eth0.tx"])
    running.apply([DataPlaneCommand(CommandKind.LINK_STATE, "m-1", link=LinkState(rate_bps=10**6))])
    samples = []
    for time_ps in range(MS, 1800 * MS, MS):
        running.advance(time_ps)
        samples.append(running.sample_links(nic, 300)[0].tolist())
    backlogs_ps, is_full, sent_bytes = zip(*samples, strict=True)
    peak = backlogs_ps.index(max(backlogs_ps))
    assert 84 * MS < backlogs_ps[peak] < 96 * MS  # Seven packets with headers, and the ACKs.
    assert backlogs_ps[peak + 10] == backlogs_ps[peak] - 10 * MS
    assert not any(is_full)
    assert sent_bytes[peak + 200] - sent_bytes[peak] >= 10_630


def test_a_worker_that_writes_to_nobody_comes_back(tmp_path: Path) -> None:
    # 4 MiB do not fit a socket's 2.5 MiB: the one worker writes for longer than the client waits.
    load = "rate: {constant: 5/s}, connection: new, response_size: 4MiB, timeout: 40ms"
    running = plane(tmp_path, web="work: {cpu: 0s, workers: 1}", load=load, duration="2s")
    record = run_to_completion(running)
    found = log(record)
    assert fates(found) == ["timeout"] * 9
    workers = record.resources["web.1/workers"]
    assert (workers.arrived, workers.served, workers.in_progress) == (9, 9, 0)


BULK = "  slow: {{networks: [net], resources: {{limits: {{cpus: {cpus}}}}}}}"
COPY = ONCE + "}\n  copy: {from: web, to: slow, bulk: 20MiB, flows: 2"


def test_a_bulk_transfer_is_read_whole_and_hears_of_its_receivers_end(tmp_path: Path) -> None:
    more = BULK.format(cpus=0.01)
    record = run_to_completion(plane(tmp_path, web=WORK, load=COPY, duration="9s", more=more))
    whole = log(record, "copy")
    assert fates(whole) == ["completed", "completed"]
    assert list(whole.response_bytes) == [10 * 2**20] * 2
    assert record.workloads["copy"].goodput_bytes_in_period == 20 * 2**20
    running = plane(tmp_path, web=WORK, load=COPY, duration="9s", more=more)
    running.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "slow.1", 10 * MS)])
    assert fates(log(run_to_completion(running), "copy")) == ["reset", "reset"]


@pytest.mark.parametrize(
    "change",
    [
        DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 3 * MS),
        DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 3 * MS),
    ],
)
def test_a_bulk_transfer_fails_with_its_source(change: DataPlaneCommand, tmp_path: Path) -> None:
    running = plane(tmp_path, web=WORK, load=COPY, duration="1s", more=BULK.format(cpus=4))
    running.apply([change])
    record = run_to_completion(running)
    found = log(record, "copy")
    assert fates(found) == ["reset", "reset"]
    assert list(found.finish_ps) == [3 * MS] * 2
    assert 0 < record.workloads["copy"].goodput_bytes_in_period < 20 * 2**20


def test_a_bulk_transfer_of_a_source_that_is_gone_does_not_start(tmp_path: Path) -> None:
    running = plane(
        tmp_path, web=WORK, load=COPY + ", start: 5ms", duration="1s", more=BULK.format(cpus=4)
    )
    running.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 3 * MS)])
    record = run_to_completion(running)
    assert fates(log(record, "copy")) == []
    assert record.workloads["copy"].goodput_bytes_in_period == 0


def test_a_bulk_transfer_ends_when_its_last_byte_was_read(tmp_path: Path) -> None:
    """A reader with 0.5 ms of processor time in 100 ms is far behind the wire when the last byte is there."""
    ends = []
    for cpus in (0.005, 4):
        text = TEXT.replace("zero.yaml", "stock").format(
            web=WORK, load=COPY, duration="9s", more=BULK.format(cpus=cpus)
        )
        scenario = load_scenario_text(text, tmp_path)
        found = log(
            run_to_completion(
                DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
            ),
            "copy",
        )
        assert fates(found) == ["completed", "completed"]
        assert [sum(split.values()) for split in found.split] == list(
            found.finish_ps - found.start_ps
        )
        ends.append(int(found.finish_ps.max()))
    assert ends[0] > 10 * ends[1]


def test_an_idle_connection_does_not_outlive_a_boot_of_the_entry(tmp_path: Path) -> None:
    """The entry is without power between two requests: its IPVS knows the connection no more and answers with RST."""
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 500ms"
    for changes, expected in (
        ([], ["completed"] * 4),
        (
            [
                DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1500 * MS),
                DataPlaneCommand(CommandKind.NODE_UP, "m-1", 1600 * MS),
            ],
            ["completed", "reset", "completed", "completed"],
        ),
        (
            [
                DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1500 * MS),
                DataPlaneCommand(CommandKind.NODE_UP, "m-1", 2900 * MS),
            ],
            ["completed", "timeout", "completed", "completed"],
        ),
    ):
        running = plane(tmp_path, web=ON_TWO, load=load, duration="4500ms")
        running.apply(changes)
        assert fates(log(run_to_completion(running))) == expected


def test_what_is_sent_again_after_a_boot_of_the_entry_is_answered_with_rst(tmp_path: Path) -> None:
    """A request that comes while the entry has no power is sent again after TCP's time-out of 200 ms, when the entry is back
    with an empty IPVS: RST. An answer that comes to it then belongs to nobody: the server hears that and the client
    does not. If the entry stays on, both arrive."""
    down, up = (
        DataPlaneCommand(what, "m-1", at)
        for what, at in ((CommandKind.NODE_DOWN, 1900 * MS), (CommandKind.NODE_UP, 2100 * MS))
    )
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 900ms"
    slow = ON_TWO.replace("io_wait: 100ms", "io_wait: 600ms")
    assert slow != ON_TWO
    early = [
        DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", 1300 * MS),
        DataPlaneCommand(CommandKind.NODE_UP, "m-1", 1400 * MS),
    ]
    for web, changes, expected in (
        (ON_TWO, [down, up], ["completed", "reset", "completed", "completed"]),
        (slow, [], ["completed"] * 4),
        (slow, early, ["timeout", "completed", "completed", "completed"]),
    ):
        running = plane(tmp_path, web=web, load=load, duration="4500ms")
        running.apply(changes)
        found = log(run_to_completion(running))
        assert fates(found) == expected
        if web == ON_TWO:
            assert 0.2 * SECOND_PS < found.finish_ps[1] - found.start_ps[1] < 0.45 * SECOND_PS


def test_a_container_that_starts_again_serves_new_connections_and_knows_no_old_ones(
    tmp_path: Path,
) -> None:
    """Its process ends at 1.55 s with a request in service, and accepts connections again from 2.35 s on: what is in service is
    reset, what comes meanwhile is not answered, and the kept connection is of no use afterwards."""
    load = "rate: {constant: 1/s}, connection: {pool: 1}, timeout: 300ms"
    web = ON_TWO.replace("io_wait: 100ms", "io_wait: 600ms")
    changes = [
        DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 1550 * MS),
        DataPlaneCommand(CommandKind.SANDBOX_REMOVED, "web.1", 1550 * MS),
        DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 2350 * MS),
    ]
    running = plane(tmp_path, web=web, load=load.replace("300ms", "900ms"), duration="4500ms")
    running.apply(changes)
    assert fates(log(run_to_completion(running))) == ["reset", "timeout", "completed", "completed"]


def test_a_container_needs_100_ms_to_start_again(tmp_path: Path) -> None:
    running = plane(tmp_path, web=ON_TWO, load=ONCE, duration="1s")
    running.apply(
        [DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 0)]
    )  # it runs: nothing happens
    running.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "web.1", 200 * MS)])
    running.advance(250 * MS)
    with pytest.raises(
        ValueError, match="web.1 ended 50000000000 ps ago: it starts again after 100 ms"
    ):
        running.apply([DataPlaneCommand(CommandKind.TASK_RESTARTED, "web.1", 0)])
