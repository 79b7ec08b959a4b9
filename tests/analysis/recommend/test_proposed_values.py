"""What each proposal sets for a made-up cause, and when it does not apply.

A resource is sized to be 70% busy. A cause that was not measured needs twice the size.
"""

from __future__ import annotations

import pytest
import yaml

from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.change import keep_managers_odd, propose_larger_machine
from tests.analysis.recommend import proposals
from tests.analysis.recommend.small_swarm import (
    CRASH,
    UPDATE,
    explain,
    list_changes,
    list_values,
    make_swarm,
    propose,
)


@pytest.mark.parametrize(("scale", "replicas"), [(0.9, 5), (1.01, 5), (1.6, 7), (3, 12)])
def test_replicas_grow_with_the_demand(scale: float, replicas: int) -> None:
    assert propose("replicas", "replicas: 4", scale=scale) == [{"web.replicas": replicas}]


def test_replicas_with_reservations_also_get_nodes() -> None:
    web = "replicas: 4, placement: {constraints: [node.role == worker]}, "
    web += "resources: {reservations: {cpus: 2}}"

    changes = propose("replicas", web, scale=1.5)

    assert changes == [{"web.replicas": 6}, {"nodes.app.count": 6, "web.replicas": 6}]


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("replicas: 1", [2]),
        ("replicas: 2", []),
        ("mode: global", []),
        ("storage: local", []),
    ],
)
def test_second_replica_is_only_for_a_single_stateless_task(web: str, expected: list[int]) -> None:
    assert list_values("second_replica", web) == expected


@pytest.mark.parametrize(("replicas", "expected"), [(1, []), (3, [5]), (4, [6])])
def test_spare_replicas_are_half_as_many_again(replicas: int, expected: list[int]) -> None:
    assert list_values("spare_replicas", f"replicas: {replicas}") == expected


@pytest.mark.parametrize(("scale", "workers"), [(1.1, 20), (3.25, 33)])
def test_workers_at_least_double(scale: float, workers: int) -> None:
    assert list_values("workers", "work: {workers: 10}", scale=scale) == [workers]


@pytest.mark.parametrize(("scale", "cpus"), [(1.1, "0.6"), (2.1, "0.9")])
def test_cpu_limit_grows_by_half_or_with_the_demand(scale: float, cpus: str) -> None:
    assert list_values("cpu_limit", "resources: {limits: {cpus: 0.4}}", scale=scale) == [cpus]


def test_memory_limit_grows_from_the_base_if_that_exceeds_it() -> None:
    limit = "resources: {limits: {memory: 100MiB}}"

    assert list_values("memory_limit", limit) == ["200MiB"]
    assert list_values("memory_limit", f"{limit}, memory: {{base: 150MiB}}") == ["300MiB"]


@pytest.mark.parametrize(("reserved", "expected"), [(2, ["0.8"]), (0.8, [])])
def test_cpu_reservation_shrinks_to_the_work(reserved: float, expected: list[str]) -> None:
    """Each of three tasks keeps 0.5 CPUs busy."""
    web = f"replicas: 3, work: {{cpu: 15ms}}, resources: {{reservations: {{cpus: {reserved}}}}}"

    assert list_values("cpu_reservation", web) == expected


def test_memory_reservation_covers_the_base_and_all_workers() -> None:
    web = "work: {workers: 10}, memory: {base: 100MiB, per_request: 5MiB}, "

    assert list_values("memory_reservation", web + "resources: {reservations: {memory: 1G}}") == [
        "215MiB"
    ]
    assert not propose("memory_reservation", web + "resources: {reservations: {memory: 200M}}")


def test_node_may_take_over_the_replicas_of_another() -> None:
    assert list_values("replicas_per_node", "placement: {max_replicas_per_node: 3}") == [6]
    assert not propose("replicas_per_node")


def test_hostname_is_the_first_constraint_to_go_and_the_role_stays() -> None:
    rules = "[node.labels.disk == ssd, node.hostname == app-1, node.role == worker]"
    web = f"placement: {{constraints: {rules}}}"

    kept = list_values("remove_constraints", web, app="count: 4, labels: {disk: [ssd, hdd]}")

    assert kept == [["node.labels.disk == ssd", "node.role == worker"], ["node.role == worker"]]


def test_larger_subnet_avoids_the_other_networks() -> None:
    networks = "{a: {subnet: 10.5.0.0/24}, b: {subnet: 10.5.2.0/24}}"

    subnets = list_values("subnet", "networks: [a]", "a", api="networks: [a]", networks=networks)

    assert [each.partition("/")[2] for each in subnets] == ["23", "22", "20"]
    assert [each.startswith("10.5.0.0/") for each in subnets] == [True, False, False]


def test_mtu_leaves_room_for_the_50_bytes_of_vxlan() -> None:
    sections = {"networks": "{a: {mtu: 1500}}", "fabric": "{mtu: 1450}"}

    (change,) = propose("mtu", "networks: [a]", api="networks: [a]", **sections)

    assert change["networks.a.mtu"] == 1400


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("replicas: 2", ["start-first"]),
        ("replicas: 2, update_config: {order: start-first}", []),
        ("storage: local", []),
    ],
)
def test_start_first_is_not_for_a_data_store(web: str, expected: list[str]) -> None:
    assert list_values("start_first", web, operations=UPDATE) == expected


@pytest.mark.parametrize(
    ("replicas", "parallelism", "expected"),
    [(6, 3, [1]), (6, 1, []), (6, 0, [1]), (50, 10, [3]), (1, 3, [])],
)
def test_update_gets_small_batches_but_at_most_20(
    replicas: int, parallelism: int, expected: list[int]
) -> None:
    web = f"replicas: {replicas}, update_config: {{parallelism: {parallelism}}}"

    assert list_values("one_at_a_time", web, operations=UPDATE) == expected


def test_health_check_of_a_single_replica_comes_with_start_first() -> None:
    single = propose("healthcheck", operations=UPDATE)
    several = propose("healthcheck", "replicas: 2", operations=UPDATE)

    assert single[0]["web.update_config.order"] == "start-first"
    assert [list(each) for each in several] == [["web.healthcheck"]]
    assert not propose("healthcheck", "healthcheck: {interval: 9s}")


@pytest.mark.parametrize(("startup", "period"), [("40s", "80s"), ("1s", "30s")])
def test_start_period_covers_twice_the_start_or_the_checks(startup: str, period: str) -> None:
    web = f"image: {{startup_time: {startup}}}, healthcheck: {{interval: 5s, retries: 3}}"

    assert list_values("start_period", web) == [period]


@pytest.mark.parametrize(
    ("check", "expected"),
    [("timeout: 2s, retries: 2", ["30s", 5]), ("timeout: 20s, retries: 9", ["40s", 9])],
)
def test_tolerant_check_is_never_stricter(check: str, expected: list[object]) -> None:
    web = f"healthcheck: {{{check}}}, work: {{workers: 4}}"

    plain, larger = propose("tolerant_check", web)

    assert list(plain.values()) == expected
    assert larger == plain | {"web.work.workers": 8}


@pytest.mark.parametrize(("old", "new"), [("10s", "60s"), ("30s", "120s")])
def test_grace_period_grows_to_a_minute_or_fourfold(old: str, new: str) -> None:
    assert list_values("grace_period", f"stop_grace_period: {old}") == [new]


def test_shutdown_ends_well_within_the_grace_period() -> None:
    assert list_values("graceful_shutdown", "stop_grace_period: 20s", operations=UPDATE) == ["10s"]
    assert not propose("graceful_shutdown", "image: {shutdown_time: 5s}", operations=UPDATE)
    assert not propose("graceful_shutdown", "stop_grace_period: 1s", operations=UPDATE)
    assert not propose("graceful_shutdown")


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("image: {shutdown_time: never}", ["3s"]),
        ("image: {shutdown_time: never}, stop_grace_period: 2s", []),
    ],
)
def test_task_is_killed_sooner(web: str, expected: list[str]) -> None:
    assert list_values("earlier_kill", web) == expected


@pytest.mark.parametrize("proposal", ["earlier_kill", "usual_grace_period"])
def test_data_store_keeps_its_time_to_stop(proposal: str) -> None:
    scenario = make_swarm("storage: local, stop_grace_period: 1m")

    (change,) = proposals.propose(proposal, scenario, "web")

    assert not change.is_allowed(scenario)


def test_faster_heartbeat_is_not_for_a_swarm_that_could_leave_data_behind() -> None:
    assert list_values("heartbeat", faults=CRASH) == ["2s"]
    assert not propose("heartbeat", api="storage: local", faults=CRASH)
    assert not propose("heartbeat")


def test_restart_policy_loses_each_of_its_limits() -> None:
    assert list_values("restart_policy", "restart_policy: {max_attempts: 3}") == [0]
    assert list_values("restart_policy", "restart_policy: {condition: none, max_attempts: 3}") == [
        "any"
    ]
    assert not propose("restart_policy")


def test_timeout_grows_until_it_is_four_times_the_response_time() -> None:
    options = {"where": "api", "code": "timeout", "call": "timeout: 100ms"}

    assert list_values("timeout", api="work: {cpu: 1ms}", **options) == ["0.4s", "1.6s"]
    assert list_values("timeout", api="work: {io_wait: 200ms}", **options) == ["1.6s", "6.4s"]
    assert list_values("timeout", api="work: {io_wait: 9s}", **options) == ["25.6s"]


def test_only_callers_of_a_data_store_wait_for_its_restart() -> None:
    (change,) = propose("retry_until_restarted", where="api", api="storage: local")

    assert change.keys() == {"web.calls[0].retries", "web.calls[0].connect_timeout"}
    assert not propose("retry_until_restarted", where="api")


def test_retries_that_add_load_are_turned_off() -> None:
    assert propose("no_retries", call="timeout: 1s, retries: {max: 3}") == [
        {"web.calls[0].retries": 0}
    ]
    assert not propose("no_retries")


def test_concurrency_limit_follows_square_root_staffing() -> None:
    """Twice 50, and three standard deviations of 10."""
    options = {"code": "concurrency_limit", "call": "limit: {concurrency: 50}"}

    assert list_values("call_limit", scale=1.2, **options) == [130]


def test_rate_limit_grows_with_the_demand_and_allows_a_burst() -> None:
    options = {"where": "web", "code": "rate_limit", "call": "rate_limit: {rate: 40/s}"}

    assert list_values("call_limit", scale=3, **options) == ["120/s", 20]
    options["call"] = "rate_limit: {rate: 40/s, burst: 35}, limit: {concurrency: 50}"
    assert list_values("call_limit", **options) == ["80/s", 35]


def test_pools_shrink_until_all_callers_fit_the_server() -> None:
    api = "replicas: 2, work: {connections: 30}"

    sizes = list_values(
        "smaller_pools", "replicas: 4", "api", call="connection: {pool: 50}", api=api
    )

    assert sizes == [15]


@pytest.mark.parametrize(("pool", "connections"), [(5, 60), (35, 200)])
def test_server_allows_twice_the_connections_or_all_full_pools(pool: int, connections: int) -> None:
    call = f"connection: {{pool: {pool}}}"

    sizes = list_values(
        "connections", "replicas: 4", "api", call=call, api="work: {connections: 30}"
    )

    assert sizes == [connections]


@pytest.mark.parametrize(("idle", "expected"), [("60s", ["5s"]), ("9s", [])])
def test_pool_closes_idle_connections_before_the_server(idle: str, expected: list[str]) -> None:
    call = f"connection: {{pool: 5, idle: {idle}}}"
    api = "work: {keepalive_timeout: 10s}"

    assert list_values("idle", where="api", call=call, api=api) == expected


def test_keepalive_probes_come_before_ipvs_forgets_a_connection() -> None:
    (seconds,) = list_values("tcp_keepalive", code="ipvs_timeout")

    assert 0 < seconds < 900


def test_channel_to_a_vip_is_spread_over_the_tasks() -> None:
    call = "connection: {pool: 1, streams: 100}"

    (change,) = propose("round_robin", where="api", call=call, api="replicas: 3")

    assert list(change.values()) == ["tasks.api", "round_robin"]
    assert not propose("round_robin", where="api", call="connection: {pool: 5}")
    assert not propose("round_robin", users=f"rate: 9/s, {call}")  # Outside clients see no tasks.


def test_receive_queues_grow_to_one_for_each_core() -> None:
    assert list_values("rx_queues", where="app-1", app="cores: 8, nic: {rx_queues: 2}") == [8]
    assert not propose("rx_queues", where="app-1", app="cores: 8, nic: {rx_queues: 8}")


def test_managers_stay_odd_across_their_groups() -> None:
    groups = "{a: {role: manager, count: 2}, b: {role: manager}, c: {count: 2}}"
    scenario = loads(f"netsim: 1\nnodes: {groups}")

    assert [keep_managers_odd(scenario, "a", count) for count in (3, 4)] == [4, 4]
    assert [keep_managers_odd(scenario, "b", count) for count in (2, 3)] == [3, 3]
    assert keep_managers_odd(scenario, "c", 4) == 4


@pytest.mark.parametrize(("cores", "machine"), [(5, "aws/c5.2xlarge"), (99, "aws/c5.4xlarge")])
def test_machine_is_the_smallest_with_enough_cores_or_else_the_largest(
    cores: int, machine: str
) -> None:
    scenario = loads("netsim: 1\nnodes: {box: {role: manager, machine: aws/c5.large}}")

    (change,) = propose_larger_machine(scenario, "box", cores)

    assert change.cli_overrides == {"nodes.box.machine": machine}


@pytest.mark.parametrize(
    ("proposal", "web", "params"),
    [
        ("replicas", "replicas: 3", {"old": 3, "new": 6}),
        ("spare_replicas", "replicas: 6", {"old": 6, "new": 9}),
        ("first_replica", "replicas: 0", {"old": 0, "new": 1}),
        ("workers", "work: {workers: 7}", {"old": 7, "new": 14}),
        ("processes", "work: {threads: 3}", {"old": 3, "new": 6}),
        ("cpu_limit", "resources: {limits: {cpus: 0.4}}", {"old": 0.4, "new": 0.8}),
        (
            "memory_limit",
            "resources: {limits: {memory: 7MiB}}",
            {"old_bytes": 7 << 20, "new_bytes": 14 << 20},
        ),
        (
            "cpu_reservation",
            "work: {cpu: 5ms}, resources: {reservations: {cpus: 2}}",
            {"old": 2, "new": 0.8},
        ),
        (
            "memory_reservation",
            "memory: 20MiB, resources: {reservations: {memory: 90MiB}}",
            {"old_bytes": 90 << 20, "new_bytes": 29 << 20},
        ),
        ("replicas_per_node", "placement: {max_replicas_per_node: 3}", {"old": 3, "new": 6}),
        ("grace_period", "stop_grace_period: 20s", {"period_s": 80}),
        ("graceful_shutdown", "stop_grace_period: 30s", {"period_s": 15}),
        ("serve_after_sigterm", "stop_grace_period: 30s", {"period_s": 10}),
        ("healthcheck", "replicas: 2, image: {startup_time: 45s}", {"period_s": 90}),
        ("start_period", "healthcheck: {interval: 7s, retries: 3}", {"period_s": 42}),
        (
            "tolerant_check",
            "healthcheck: {timeout: 25s, retries: 7}",
            {"timeout_s": 50, "retries": 7},
        ),
    ],
)
def test_instruction_has_the_figures_that_are_simulated(
    proposal: str, web: str, params: dict[str, float]
) -> None:
    _, shown = explain(proposal, web, operations=UPDATE)

    assert shown.items() >= (params | {"service": "web"}).items()


@pytest.mark.parametrize(
    "proposal",
    [
        "add_cpu_limit",
        "cpu_limit",
        "memory_limit",
        "workers",
        "processes",
        "backlog",
        "cpu_reservation",
        "memory_reservation",
        "first_replica",
        "connections",
        "smaller_pools",
        "idle",
        "timeout",
        "start_period",
        "start_interval",
        "check_interval",
        "tolerant_check",
        "serve_after_sigterm",
        "poll_faster",
        "proxy_vip",
        "resolve_again",
        "mtu",
        "gateway_ports",
        "spines",
        "open_firewall",
    ],
)
def test_proposal_needs_the_setting_that_it_changes(proposal: str) -> None:
    assert not propose(proposal, "work: {workers: 10000}")


@pytest.mark.parametrize(
    ("start", "expected"),
    [("10s", {"start_interval": "1s", "start_period": "60s"}), ("60s", {"start_interval": "1s"})],
)
def test_frequent_checks_at_the_start_need_a_minute_of_start_period(
    start: str, expected: dict[str, str]
) -> None:
    settings, _ = explain("start_interval", f"healthcheck: {{start_period: {start}}}")

    assert settings == {f"web.healthcheck.{key}": value for key, value in expected.items()}


@pytest.mark.parametrize(("interval", "expected"), [("6s", ["5s"]), ("5s", [])])
def test_check_interval_only_gets_shorter(interval: str, expected: list[str]) -> None:
    web = f"healthcheck: {{interval: {interval}, start_period: 2m}}"

    assert list_values("check_interval", web) == expected


def test_start_period_covers_the_image_of_a_later_update() -> None:
    steps = "[{at: 1s, drain: app-1}, {at: 2s, update: {web: {image: {startup_time: 70s}}}}]"

    assert list_values("start_period", "healthcheck: {interval: 5s}", operations=steps) == ["140s"]


def test_overloaded_check_also_gets_twice_the_cpu_limit() -> None:
    web = "healthcheck: {interval: 5s}, resources: {limits: {cpus: 0.7}}, work: {workers: 10000}"

    plain, larger = propose("tolerant_check", web)

    assert larger == plain | {"web.resources.limits.cpus": "1.4"}


@pytest.mark.parametrize(
    ("web", "operations", "expected"),
    [
        ("replicas: 2", UPDATE, ["stop-first"]),
        ("replicas: 2", "[]", []),
        ("singleton: true", "[]", ["stop-first"]),
        ("storage: local", "[]", ["stop-first"]),
    ],
)
def test_stop_first_is_for_an_update_or_a_service_that_must_be_alone(
    web: str, operations: str, expected: list[str]
) -> None:
    web += ", update_config: {order: start-first}"

    assert list_values("stop_first", web, operations=operations) == expected


def test_global_service_is_updated_one_node_at_a_time() -> None:
    web = "mode: global, update_config: {parallelism: 3}"

    assert list_values("one_at_a_time", web, operations=UPDATE) == [1]


def test_serving_after_sigterm_also_holds_for_the_image_of_an_update() -> None:
    steps = (
        "[{at: 1s, drain: app-1}, {at: 2s, update: {web: {image: {name: v2, shutdown_time: 1s}}}}]"
    )

    settings, _ = explain("serve_after_sigterm", operations=steps)

    assert settings == {
        "web.image.shutdown_time": "never",
        "web.stop_grace_period": "10s",
        "operations[1].update.web.image.shutdown_time": None,
    }


def test_standby_joins_a_database_on_another_node() -> None:
    api = "software: postgres, placement: {constraints: [node.hostname == app-3]}"

    (change,) = list_changes("standby", where="api", api=api, faults=CRASH)

    added = {key: yaml.safe_load(text) for key, text in change.cli_additions.items()}
    assert change.cli_overrides == {"services.web.calls[0].to": "api-cluster"}
    assert added["services.api-standby"]["placement"] == {"constraints": ["node.hostname != app-3"]}
    assert added["replica_sets.api-cluster"] == {
        "members": ["api", "api-standby"],
        "voters": [],
        "failover": "30s",
    }
    assert not propose("standby", where="api", api=api)
    assert not propose("standby", where="api", api=f"{api}, replicas: 2", faults=CRASH)
    assert not propose("standby", faults=CRASH)


@pytest.mark.parametrize(("old_ms", "expected"), [(30000, [5000]), (4000, [])])
def test_sentinel_waits_five_seconds_unless_it_is_faster(old_ms: int, expected: list[int]) -> None:
    options = f"software: sentinel, software_options: {{down_after_ms: {old_ms}}}"
    sets = f"{{cache: {{members: [api], {options}}}}}"

    values = list_values("faster_failover", where="cache", api="replicas: 3", replica_sets=sets)

    assert values == expected


@pytest.mark.parametrize(
    ("event", "helps"), [({"faults": CRASH}, True), ({"operations": UPDATE}, False)]
)
def test_ttl_of_patroni_does_not_shorten_a_switchover(
    event: dict[str, str], *, helps: bool
) -> None:
    sets = "{db: {members: [api], software: patroni}}"

    changes = propose("faster_failover", where="db", api="replicas: 3", replica_sets=sets, **event)

    assert bool(changes) == helps


def test_jobs_are_acknowledged_late_by_the_library_or_else_by_the_queue() -> None:
    services = """{web: {ports: ['80:80']}, broker: {software: redis},
        jobs: {consume: mail, software: celery}}"""

    library, queue = propose(
        "job_delivery", where="jobs", services=services, queues="{mail: {at: broker}}"
    )

    assert library["jobs.software_options.acks_late"] is True
    assert queue == {"queues.mail.ack": "late", "queues.mail.redeliver": {"after": "30s"}}


def test_pinned_service_gets_no_further_node() -> None:
    pinned = "placement: {constraints: [node.hostname == app-1]}"

    assert propose("nodes", faults=CRASH)
    assert not propose("nodes", pinned, faults=CRASH)
