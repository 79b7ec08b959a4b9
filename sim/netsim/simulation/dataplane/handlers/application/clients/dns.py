"""Simulates the DNS lookup before a connection: on the client, in dockerd and upstream."""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import (
    count_dns_records,
    find_backend_of_nth_dns_record,
    has_vip_record,
)
from netsim.network.linux.conntrack.side_flows import track_dns_query
from netsim.network.linux.conntrack.steps import expire_entries
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_client_thread_id,
    get_sending_client,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_cpu_time_to_latency,
    add_cpu_wait_to_latency,
)
from netsim.simulation.dataplane.handlers.cpu.threads import create_thread, start_cpu_work
from netsim.simulation.dataplane.handlers.devices.namespaces import get_task_namespace_id
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.primitives import call_unit, schedule_after
from netsim.simulation.dataplane.handlers.engine.registry import Event, Work, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.tables import (
    DNS_MODE_ROUND_ROBIN,
    DNS_MODE_VIP,
    NEVER,
    ClientRow,
    DnsCostRow,
    Reach,
    RunState,
)
from netsim.simulation.dataplane.tables.allocation import free_row
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps, ThreadId

DNS_RECORD_CHOICE_RANDOM_KEY = hash_name("dns")
DNS_QUERY_LOSS_RANDOM_KEY = hash_name("dns race")
PARTS_PER_BILLION = 10**9


def count_dns_answer_addresses(run: RunState, requester: ClientRow) -> int:
    """Count the IP addresses that DNS would return right now for the target of a caller."""
    return count_listed_addresses(run, run.reaches[requester.resolver.next_reach_id])


def count_listed_addresses(run: RunState, reach: Reach) -> int:
    """Count the addresses that DNS has for a caller's target on one network."""
    if reach.dns_address_list_id == NULL_ROW_INDEX:
        return (
            reach.backend_count if reach.dns_mode != DNS_MODE_VIP else min(1, reach.backend_count)
        )
    if reach.dns_mode == DNS_MODE_VIP:
        return has_vip_record(
            conntrack_state_at(run.conntrack_tables_address),
            reach.dns_address_list_id,
            run.now_ps,
        )
    return count_dns_records(
        conntrack_state_at(run.conntrack_tables_address),
        reach.dns_address_list_id,
        run.now_ps,
    )


def start_dns_lookup(run: RunState, attempt_id: AttemptId) -> None:
    """Start the CPU work with which a client thread sends the DNS query for a request.

    If the answer has too many records for UDP, the work includes repeating the query over TCP.
    """
    client = get_sending_client(run, attempt_id)
    count = count_dns_answer_addresses(run, client)
    run.attempts[attempt_id].is_resolving = 1
    run.attempts[attempt_id].dns_record_count = count
    track_lookup(run, attempt_id)
    dns_cost = run.dns_costs[client.resolver.dns_cost_id]
    needs_tcp = count > dns_cost.max_udp_records
    cost_ps = add_cpu_time_to_latency(
        run, attempt_id, LatencyComponent.DNS_QUERY, dns_cost.query_cpu_ps * (1 + needs_tcp)
    )
    cost_ps += add_cpu_time_to_latency(
        run, attempt_id, LatencyComponent.DNS_TCP, dns_cost.tcp_fallback_cpu_ps * needs_tcp
    )
    start_cpu_work(
        run,
        get_client_thread_id(run, attempt_id),
        cost_ps,
        Event.start_dns_server_cpu_work(attempt_id),
    )


def is_embedded_dns_down(run: RunState, client: ClientRow) -> bool:
    """Return whether a client asks a dockerd that is not running, so its queries are refused."""
    is_embedded = run.dns_costs[client.resolver.dns_cost_id].answer_cpu_ps > 0
    return is_embedded and run.nodes[client.node_id].is_daemon_dead != 0


def is_embedded_dns_paused(run: RunState, client: ClientRow) -> bool:
    """Return whether a client asks a dockerd that hangs, so its queries wait in the socket."""
    is_embedded = run.dns_costs[client.resolver.dns_cost_id].answer_cpu_ps > 0
    return is_embedded and run.nodes[client.node_id].is_daemon_paused != 0


def wait_for_paused_daemon(run: RunState, attempt_id: AttemptId) -> None:
    """Answer a query once dockerd goes on, or fail the lookup if the resolver gives up first."""
    attempt = run.attempts[attempt_id]
    node = run.nodes[get_sending_client(run, attempt_id).node_id]
    pause_ps = max(1, node.daemon_resumes_at_ps - run.now_ps)
    timeout_ps = run.settings.max_dns_attempts * run.settings.dns_retry_ps
    attempt.failure_reason = Reason.DAEMON_PAUSED
    attempt.is_dns_query_refused = pause_ps > timeout_ps
    schedule_after(
        run,
        add_cpu_time_to_latency(
            run, attempt_id, LatencyComponent.DNS_RETRY, Ps(min(pause_ps, timeout_ps))
        ),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(attempt.entity_key, RandomKeyPurpose.DNS_LOOKUP, 0),
        Event.handle_dns_answer(attempt_id)
        if attempt.is_dns_query_refused
        else Event.start_dns_server_cpu_work(attempt_id),
    )


def draw_lost_dns_queries(run: RunState, attempt_id: AttemptId) -> int:
    """Draw how many queries of a DNS lookup are lost to a race condition before one succeeds.

    A result of `run.max_dns_attempts` means that every query was lost, so the lookup fails.
    """
    resolver_race_loss_probability_ppb = run.dns_costs[
        get_sending_client(run, attempt_id).resolver.dns_cost_id
    ].resolver_race_loss_probability_ppb
    key = run.attempts[attempt_id].entity_key
    lost_count = 0
    while (
        resolver_race_loss_probability_ppb
        and lost_count < run.settings.max_dns_attempts
        and draw_uniform(run, key, DNS_QUERY_LOSS_RANDOM_KEY, lost_count) * PARTS_PER_BILLION
        < resolver_race_loss_probability_ppb
    ):
        lost_count += 1
    return lost_count


@event()
def start_dns_server_cpu_work(run: RunState, attempt_id: AttemptId) -> None:
    """Start the CPU work with which dockerd's embedded DNS server answers a request's lookup."""
    add_cpu_wait_to_latency(run, attempt_id)
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    if is_embedded_dns_paused(run, client):
        wait_for_paused_daemon(run, attempt_id)
        return
    if attempt.failure_reason == Reason.DAEMON_PAUSED:
        attempt.failure_reason = Reason.NONE
    dns_cost = run.dns_costs[client.resolver.dns_cost_id]
    thread_id = create_thread(
        run, derive_key(attempt.entity_key, RandomKeyPurpose.DNS_LOOKUP, 1), client.node_id
    )
    count = attempt.dns_record_count
    cost_ps = (dns_cost.answer_cpu_ps + dns_cost.per_record_cpu_ps * count) * (
        1 + (count > dns_cost.max_udp_records)
    )
    add_cpu_time_to_latency(run, attempt_id, LatencyComponent.DNS_ANSWER, cost_ps)
    start_cpu_work(run, thread_id, cost_ps, Event.finish_dns_server_cpu_work(attempt_id, thread_id))


@event(work=Work.ENDS_THREAD)
def finish_dns_server_cpu_work(run: RunState, attempt_id: AttemptId, thread_id: ThreadId) -> None:
    """Free dockerd's thread, and let the lookup go on."""
    free_row(run, run.threads, thread_id)
    schedule_dns_answer_arrival(run, attempt_id)


def take_resolver_tokens(run: RunState, client: ClientRow) -> bool:
    """Return whether the rate limit of its node's upstream resolver admits a client's lookup."""
    node = run.nodes[client.node_id]
    refilled_at_ps = max(node.resolver_refilled_at_ps, run.now_ps)
    if refilled_at_ps - run.now_ps >= run.settings.resolver_burst_ps:
        return False
    cost_ps = client.resolver.queries_per_lookup * node.resolver_interval_ps
    node.resolver_refilled_at_ps = refilled_at_ps + cost_ps
    return True


def wait_for_dropped_query(run: RunState, attempt_id: AttemptId) -> None:
    """Repeat a query that the upstream resolver has dropped after the timeout, or fail then."""
    attempt = run.attempts[attempt_id]
    attempt.dropped_dns_query_count += 1
    attempt.is_dns_query_refused = attempt.dropped_dns_query_count == run.settings.max_dns_attempts
    schedule_after(
        run,
        add_cpu_time_to_latency(
            run, attempt_id, LatencyComponent.DNS_RETRY, run.settings.dns_retry_ps
        ),
        SimultaneousEventPriority.TIMEOUT,
        derive_key(attempt.entity_key, RandomKeyPurpose.DNS_LOOKUP, 0),
        Event.handle_dns_answer(attempt_id)
        if attempt.is_dns_query_refused
        else Event.schedule_dns_answer_arrival(attempt_id),
    )


@event()
def schedule_dns_answer_arrival(run: RunState, attempt_id: AttemptId) -> None:
    """Schedule the arrival of a DNS answer at the client, once dockerd has done its CPU work.

    The delay consists of thread wakeups, the wait for an upstream DNS server, and retries of lost
    queries.
    """
    add_cpu_wait_to_latency(run, attempt_id)
    client = get_sending_client(run, attempt_id)
    dns_cost = run.dns_costs[client.resolver.dns_cost_id]
    if dns_cost.upstream_delay_ps and not take_resolver_tokens(run, client):
        wait_for_dropped_query(run, attempt_id)
        return
    count = run.attempts[attempt_id].dns_record_count
    upstream_ps = dns_cost.upstream_delay_ps if count else dns_cost.nxdomain_delay_ps
    wait_ps = add_cpu_time_to_latency(
        run,
        attempt_id,
        LatencyComponent.CORE_WAKE,
        dns_cost.wakeup_ps * (1 + (count > dns_cost.max_udp_records)),
    )
    wait_ps += add_cpu_time_to_latency(run, attempt_id, LatencyComponent.DNS_UPSTREAM, upstream_ps)
    wait_ps += add_cpu_time_to_latency(
        run,
        attempt_id,
        LatencyComponent.DNS_RETRY,
        draw_lost_dns_queries(run, attempt_id) * run.settings.dns_retry_ps,
    )
    if dns_cost.max_forwarded_queries and upstream_ps:
        wait_ps += reserve_upstream_dns_query_slot(run, attempt_id, dns_cost, upstream_ps)
    schedule_after(
        run,
        wait_ps,
        SimultaneousEventPriority.FINISH,
        derive_key(run.attempts[attempt_id].entity_key, RandomKeyPurpose.DNS_LOOKUP, 0),
        Event.handle_dns_answer(attempt_id),
    )


def reserve_upstream_dns_query_slot(
    run: RunState, attempt_id: AttemptId, dns_cost: DnsCostRow, upstream_ps: Ps
) -> Ps:
    """Return how long a DNS query waits (ps) until dockerd may forward it to an upstream server.

    dockerd limits the forwarded queries in flight for each container, and refuses one that has
    waited too long (`forwardExtDNS` in daemon/libnetwork/resolver.go). `upstream_ps` is the time
    that the upstream server takes for each query.
    """
    server = run.servers[get_sending_client(run, attempt_id).server_id]
    if server.connection_and_dns_limits_id == NULL_ROW_INDEX:
        return Ps(0)
    limits = run.task_limits[server.connection_and_dns_limits_id]
    queries_ahead = max(0, limits.forwarded_dns_query_count + 1 - dns_cost.max_forwarded_queries)
    wait_ps = queries_ahead * upstream_ps // dns_cost.max_forwarded_queries
    if wait_ps > dns_cost.max_upstream_queue_wait_ps:
        run.attempts[attempt_id].is_dns_query_refused = 1
        return add_cpu_time_to_latency(
            run, attempt_id, LatencyComponent.DNS_RETRY, dns_cost.max_upstream_queue_wait_ps
        )
    limits.forwarded_dns_query_count += 1
    run.attempts[attempt_id].is_dns_query_forwarded = 1
    return add_cpu_time_to_latency(run, attempt_id, LatencyComponent.DNS_RETRY, wait_ps)


def pick_service_with_shared_name(run: RunState, client: ClientRow, key: int) -> None:
    """Choose which of the services that share a DNS name a client connects to next.

    The choice is random, and weighted by each service's number of DNS records: one for a VIP, or
    one for each task. It is stored in `client`. `key` seeds the draws.
    """
    chosen_id = client.resolver.next_reach_id
    total = 0
    for index in range(client.resolver.same_dns_name_service_count):
        reach_id = run.int_lists[client.resolver.same_dns_name_reaches_offset + index]
        client.resolver.next_reach_id = reach_id
        count = count_dns_answer_addresses(run, client)
        total += count
        if draw_uniform(run, key, DNS_RECORD_CHOICE_RANDOM_KEY, index + 1) * total < count:
            chosen_id = reach_id
    client.resolver.next_reach_id = chosen_id


def track_lookup(run: RunState, attempt_id: AttemptId) -> None:
    """Add the conntrack entry of an attempt's DNS query, if its container has a table."""
    namespace_id = get_task_namespace_id(run, get_sending_client(run, attempt_id).server_id)
    if namespace_id:
        tables = conntrack_state_at(run.conntrack_tables_address)
        expire_entries(tables, run.now_ps)
        track_dns_query(tables, namespace_id, run.attempts[attempt_id].entity_key)


def pick_dns_address(run: RunState, attempt_id: AttemptId) -> bool:
    """Choose the address from a DNS answer that the client will connect to, and cache it.

    Return False if the answer contains no addresses.
    """
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    if client.resolver.same_dns_name_service_count:
        pick_service_with_shared_name(run, client, attempt.entity_key)
    use_next_reach(run, client)
    reach = run.reaches[client.resolver.reach_id]
    count = count_dns_answer_addresses(run, client)
    client.resolver.resolved_backend_index = 0
    if reach.dns_mode == DNS_MODE_ROUND_ROBIN:
        index = int(draw_uniform(run, attempt.entity_key, DNS_RECORD_CHOICE_RANDOM_KEY) * count)
        if reach.dns_address_list_id != NULL_ROW_INDEX:
            if client.backend_policy_id != NULL_ROW_INDEX:
                index = call_unit(run, Event.select_nearest_address(attempt_id, index))
            index = find_backend_of_nth_dns_record(
                conntrack_state_at(run.conntrack_tables_address),
                reach.dns_address_list_id,
                index,
            )
        client.resolver.resolved_backend_index = index
    client.resolver.dns_valid_until_ps = (
        run.now_ps + client.resolver.dns_cache_ps if count else -NEVER
    )
    return count > 0


def use_next_reach(run: RunState, client: ClientRow) -> None:
    """Let a client's new connections go to the network and the service that DNS now gives it."""
    run.reaches[client.resolver.reach_id].is_in_use = 0
    client.resolver.reach_id = client.resolver.next_reach_id
    run.reaches[client.resolver.reach_id].is_in_use = 1
