"""Requests that differ: which route one asks for, which of its calls it makes, for which of them it waits, and which address they go to.

Each draw belongs to the name of the request, so a variant of a scenario has the same requests. Only scenarios with routes, shares, calls
that nobody waits for or callers with manners of their own have this code (`netsim.simulation.dataplane.handlers.lazy_units`).
"""

from netsim.network.linux.conntrack.layout import balancer_at, tables_at
from netsim.network.linux.conntrack.names import (
    DESTINATION_WIDTH,
    count_dns_records,
    find_nth_dns_record,
    has_dns_record,
)
from netsim.network.linux.ipvs.layout import dest_at
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import chance
from netsim.simulation.dataplane.handlers.requests import new_call
from netsim.simulation.dataplane.handlers.server import work_of
from netsim.simulation.dataplane.keys import name_key
from netsim.simulation.dataplane.random_streams import DRAW_STEPS
from netsim.simulation.dataplane.tables import AFTER_CONNECT, AFTER_SILENCE, DNS_SHOWN, NEVER

ROUTE = name_key("route")
SHARE = name_key("share")
NEAR = name_key("nearest address")
GOLDEN = 0.6180339887498949


def drawn(run, key, purpose, index=0):
    """A number below `DRAW_STEPS`, each as likely."""
    return int(chance(run, key, purpose, index) * DRAW_STEPS)


def evenly(turn):
    """The same for so many turns, as evenly as can be: steps of the golden section."""
    steps = turn * GOLDEN
    return int((steps - int(steps)) * DRAW_STEPS)


def route_of(run, client_id, key):
    """The route that a request asks for, which is named by its key."""
    client, steps = run.clients[client_id], drawn(run, key, ROUTE)
    if run.even:
        client.routed += 1
        steps = evenly(client.routed)
    for number in range(client.routes):
        if steps < run.lists[client.shares + number]:
            return client.route + number
    return client.route + client.routes - 1


def shown(run, request_id):
    """The client by which a request goes to the next task in the list that its caller knows; -1 if that is empty, or all are left out."""
    request = run.requests[request_id]
    client, tables = run.clients[request.client], tables_at(run.flow_table)
    if client.manner and request.tries > 1 and manner_of(run, client).stays:
        return request.user
    listed = count_dns_records(tables, client.names, client.candidates, run.now)
    for _ in range(listed):
        client.routed += 1
        place = find_nth_dns_record(tables, client.names, client.candidates, client.routed % listed)
        taker_id = run.lists[client.takers + place]
        if listed == 1 or not client.manner or takes_part(run, manner_of(run, client), taker_id):
            request.user = taker_id
            return taker_id
    return -1


def manner_of(run, client):
    return run.manners[client.manner - 1]


def takes_part(run, manner, taker_id):
    """Whether an address is asked: it has not failed too often, or it is time to try it once."""
    if manner.max_fails == 0:
        return True
    one = manner_of(run, run.clients[taker_id])
    if one.fails >= manner.max_fails:
        if run.now - one.checked <= manner.fail_timeout:
            return False
        one.checked = run.now
    return True


def ended(run, attempt_id, fate):
    """What an attempt's end says of the address that was asked, and how often its request may be repeated."""
    attempt = run.attempts[attempt_id]
    client = run.clients[run.requests[attempt.request].client]
    manner, taker = manner_of(run, client), run.clients[attempt.client]
    answered = fate == RequestOutcome.COMPLETED or fate == attempt.outcome
    if manner.max_fails and taker.manner:
        one = manner_of(run, taker)
        if not answered:
            one.fails += 1
            one.failed = run.now
            one.checked = run.now
        elif one.checked > one.failed:
            one.fails = 0
    unopened = attempt.opening or fate == RequestOutcome.NO_BACKEND
    if (manner.repeats == AFTER_SILENCE and answered) or (
        manner.repeats == AFTER_CONNECT and not unopened
    ):
        return 0
    if not manner.each:
        return client.retries
    if client.dns != DNS_SHOWN:
        return 0
    return (
        count_dns_records(tables_at(run.flow_table), client.names, client.candidates, run.now) - 1
    )


def nearest(run, attempt_id, place):
    """Which of the addresses in an answer a client takes, by their order there: ``place``, or of those that share the longest prefix with its own
    address any one, as glibc sorts them (RFC 6724, rule 9)."""
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client]
    by, tables = run.clients[client.by], tables_at(run.flow_table)
    if not manner_of(run, client).nearest or by.address == 0:
        return place
    first, least, equal = balancer_at(tables, by.names).first_dest_id, NEVER, 0
    for turn in range(2):
        which, chosen = 0, 0
        if turn:
            chosen = drawn(run, attempt.key, NEAR) * equal // DRAW_STEPS
        for number in range(by.candidates):
            if not has_dns_record(tables, first, number):
                continue
            bits = (
                dest_at(tables, first + number * DESTINATION_WIDTH).addr ^ by.address
            ).bit_length()
            if turn == 0:
                if bits < least:
                    least, equal = bits, 0
                equal += bits == least
            elif bits == least:
                if chosen == 0:
                    return which
                chosen -= 1
            which += 1
    return place


def waits(run, attempt_id, number):
    """Whether a request makes this call and waits for it; one that nobody waits for is on its way then."""
    attempt = run.attempts[attempt_id]
    client_id = work_of(run, attempt_id).first_call + number
    client = run.clients[client_id]
    if client.share < DRAW_STEPS:
        steps = drawn(run, attempt.key, SHARE, number)
        if run.even:
            client.drawn += 1
            steps = evenly(client.drawn)
        if steps >= client.share:
            return False
    if not client.unwaited:
        return True
    if run.deepest and attempt.depth + 1 >= run.deepest:
        return False
    for copy in range(client.count - 1, -1, -1):  # the stack turns them round
        new_call(run, attempt_id, client_id, number, copy, waited_for=False)
    return False
