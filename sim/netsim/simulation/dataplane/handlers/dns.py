"""A name is looked up before a connection is opened: by the client's thread, the engine's, and waiting for both."""

from netsim.core.jit.compiled import call_at
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.conntrack.names import (
    count_dns_records,
    find_nth_dns_record,
    has_vip_record,
)
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.attempt import chance, client_of, thread_of
from netsim.simulation.dataplane.handlers.cpu import new_thread, start_work
from netsim.simulation.dataplane.handlers.latency_breakdown import add_cost, worked
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import free_row, later
from netsim.simulation.dataplane.keys import Phase, Tag, fold, name_key
from netsim.simulation.dataplane.tables import DNS_ONE, DNS_PICK, KEPT, NEVER

RECORD = name_key("dns")
RACE = name_key("dns race")
PER_RACE = 10**9


def records(run, asker):
    """How many addresses a client's name has now, in the engine of its node."""
    client = run.clients[asker.answer]
    if client.names < 0:
        return client.candidates if client.dns != DNS_ONE else min(1, client.candidates)
    if client.dns == DNS_ONE:
        return has_vip_record(tables_at(run.flow_table), client.names, run.now)
    return count_dns_records(tables_at(run.flow_table), client.names, client.candidates, run.now)


def look_up(run, attempt_id):
    """The client asks DNS for the name."""
    client = client_of(run, attempt_id)
    count = records(run, client)
    run.attempts[attempt_id].looking_up = count + 1
    lookup = run.lookups[client.dns_cost]
    more = count > lookup.over
    cost = add_cost(run, attempt_id, LatencyComponent.DNS_QUERY, lookup.query * (1 + more))
    cost += add_cost(run, attempt_id, LatencyComponent.DNS_TCP, lookup.tcp * more)
    start_work(run, thread_of(run, attempt_id), cost, Op.DID_ASK_NAME, attempt_id)


def raced(run, attempt_id):
    """How many tries of a look-up are lost before an answer comes; all of them if the name stays unknown."""
    race, key, lost = (
        run.lookups[client_of(run, attempt_id).dns_cost].race,
        run.attempts[attempt_id].key,
        0,
    )
    while race and lost < run.dns_tries and chance(run, key, RACE, lost) * PER_RACE < race:
        lost += 1
    return lost


def engine_asked(run, attempt_id):
    """The query is at the node's engine."""
    worked(run, attempt_id)
    attempt, client = run.attempts[attempt_id], client_of(run, attempt_id)
    lookup = run.lookups[client.dns_cost]
    thread_id = new_thread(run, fold(attempt.key, Tag.LOOKUP, 1), client.node)
    count = attempt.looking_up - 1
    cost = (lookup.answer + lookup.record * count) * (1 + (count > lookup.over))
    add_cost(run, attempt_id, LatencyComponent.DNS_ANSWER, cost)
    start_work(run, thread_id, cost, Op.DID_ANSWER_NAME, attempt_id, thread_id)


def engine_answered(run, attempt_id, thread_id):
    """The engine has answered, or waits for the world outside."""
    worked(run, attempt_id)
    free_row(run, run.threads, thread_id)
    lookup = run.lookups[client_of(run, attempt_id).dns_cost]
    count = run.attempts[attempt_id].looking_up - 1
    outside = lookup.upstream if count else lookup.absent
    wait = add_cost(
        run, attempt_id, LatencyComponent.CORE_WAKE, lookup.wake * (1 + (count > lookup.over))
    )
    wait += add_cost(run, attempt_id, LatencyComponent.OUTSIDE, outside)
    wait += add_cost(
        run, attempt_id, LatencyComponent.DNS_RETRY, raced(run, attempt_id) * run.dns_retry
    )
    if lookup.max_forwarded and outside:
        wait += forwarded(run, attempt_id, lookup, outside)
    later(
        run,
        wait,
        Phase.FINISH,
        fold(run.attempts[attempt_id].key, Tag.LOOKUP, 0),
        Op.ADDRESS,
        attempt_id,
    )


def forwarded(run, attempt_id, lookup, takes):
    """How long a query for a name outside waits for its turn at the engine, which has a limited number of them in flight for each container.
    One that has waited for too long is refused (``forwardExtDNS`` in daemon/libnetwork/resolver.go)."""
    server = run.servers[client_of(run, attempt_id).server]
    if server.bound == 0:
        return 0
    bound = run.bounds[server.bound - 1]
    wait = (
        max(0, bound.forwarded + 1 - lookup.max_forwarded) * takes // lookup.max_forwarded
    )  # so often one is answered
    if wait > lookup.patience:
        run.attempts[attempt_id].looking_up = -1
        return add_cost(run, attempt_id, LatencyComponent.DNS_RETRY, lookup.patience)
    bound.forwarded += 1
    run.attempts[attempt_id].forwarded = 1
    return add_cost(run, attempt_id, LatencyComponent.DNS_RETRY, wait)


def name_known(run, attempt_id):
    """The answer of a query made for an attempt, in random order, of which the client takes the first address. False: there
    is none."""
    attempt, client = run.attempts[attempt_id], client_of(run, attempt_id)
    client.by = client.answer
    by = run.clients[client.by]
    count = records(run, client)
    client.record = 0
    if by.dns == DNS_PICK:
        place = int(chance(run, attempt.key, RECORD) * count)
        if by.names >= 0:
            if client.manner:
                place = call_at(run.choice_code, run, Op.SEND, attempt_id, place)
            place = find_nth_dns_record(tables_at(run.flow_table), by.names, by.candidates, place)
        client.record = place
    client.known_until = -NEVER
    if count:
        client.known_until = NEVER if client.cache == KEPT else run.now + run.dns_ttl
    return count > 0
