"""Ways between two nodes: made when a connection first goes there, by the pattern of ways between nodes that are like them.

What has been made is found in a hash table under two numbers. A pattern is a set of routes whose visits say at whose card, port or cores they
are; `netsim.simulation.dataplane.setup.route_patterns` makes it from the path's stages when the first ways of its kind are needed.
"""

from __future__ import annotations

from typing import Any

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import clear_row, view_ints, view_ints_at
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.network.linux.conntrack.layout import MAX_NAMESPACES, namespace_at, tables_at
from netsim.simulation.dataplane.handlers.primitives import copy_numbers
from netsim.simulation.dataplane.tables import SPACE_OF, Node, Pattern, Route, Routes, Visit

# What the first of two numbers begins with: ways to a target, ways between the same nodes, a pattern, that of two nodes alone, a visit at a
# place, a namespace
TO, BETWEEN, PATTERN, ALONE, VISIT, SPACE = range(1, 7)
KIND, OF = 60, 40  # bits above which that stands, and the number of who asks
#: What has to be asked of Python each time (`netsim.simulation.dataplane.address_holders`).
ASK = -2
#: Free rows that new ways find: of routes, of visits, and of what is known.
ROUTES, VISITS, MAX_KNOWN = 256, 256, 512
#: Namespaces that a SYN passes (`Pattern.passed`): its node's own, a task's, and from 3 on that of a network's balancer on the node.
HOST_SPACE, TASK_SPACE = 1, 2
#: Where a visit of a pattern is: always in the same place, at a node, or at the link that stands so far behind `Node.card`.
FIXED, AT_NODE, AT_LINK = range(3)
ROLES = 3  # who asks, the entry, the target; a larger number is a node's own, and these more
WHERE_BITS, ROLE_BITS = 6, 2
FIRST_LINK, PASSED = Node.PLACES["card"], Pattern.PLACES["passed"]
HASHES = (1 << 30) - 1  # of connections that nobody tells apart


def place_of(run, first, second):
    """Where it stands, or would, what is known under two numbers."""
    mask = run.known.rows - 1
    place = hash_pair(first, second) >> 1 & mask  # its lowest bit is always 1
    while run.known[place].first != 0:
        known = run.known[place]
        if known.first == first and known.second == second:
            break
        place = (place + 1) & mask
    return place


def recall(run, first, second):
    """What is known under two numbers; -1: nothing."""
    known = run.known[place_of(run, first, second)]
    return known.value if known.first else -1


def note(run, first, second, value):
    """This is known from now on."""
    known = run.known[place_of(run, first, second)]
    if known.first == 0:
        run.known.left -= 1
    known.first = first
    known.second = second
    known.value = value


def add_rows(table, count):
    """So many new rows of a table that only grows: the number of the first."""
    number = table.free
    table.free += count
    table.left -= count
    return number


def target_node(run, target):
    """The node of a target: a server, or from -2 on downwards a node itself; -1 outside."""
    return run.servers[target].node if target >= 0 else -2 - target


def by_target(client, target):
    """The first number of a client's ways to a target."""
    return TO << KIND | client.alike << OF | target + (1 << (OF - 1))


def to_node(what, client, where):
    """The same of what is known of its ways to a node, whoever is the target there."""
    return what << KIND | client.alike << OF | where + 1


def ends(client, entry_id):
    """The second one: where they begin, and by which node they come in."""
    return client.node + 1 << 32 | entry_id + 1


def entry_of(run, client, via):
    """The node by which a client comes in, -1 if it goes straight to its target."""
    return run.lists[client.entries + via] if client.vias else -1


def need(run, client_id, via, cand):
    """The ways to a candidate by one of a client's rows, or -1: Python has to see to it first (`netsim.simulation.dataplane.memory.Memory.make_ways`)."""
    client = run.clients[client_id]
    entry_id, target = entry_of(run, client, via), run.lists[client.targets + cand]
    ways_id = recall(run, by_target(client, target), ends(client, entry_id))
    if ways_id == -1:
        ways_id = make(run, client, entry_id, target)
        if ways_id >= 0:
            note(run, by_target(client, target), ends(client, entry_id), ways_id)
    if ways_id < 0:
        run.need_client = client_id
        run.need_via = via
        run.need_candidate = cand
        return -1
    return ways_id


def cramped(run: Any) -> Any:
    """Whether new ways might not find room."""
    return (
        run.ways.left < 2
        or run.patterns.left < 2
        or run.routes.left < ROUTES
        or run.visit_rows.left < VISITS
        or run.known.left < MAX_KNOWN
    )


def shared(run, a, b):
    """What two nodes have in common: a bit each for themselves, rack and site, and hypervisor."""
    if a < 0 or b < 0:
        return 0
    one, other = run.nodes[a], run.nodes[b]
    return (a == b) + 2 * (one.place == other.place) + 4 * (one.machine == other.machine)


def kind_of(run, client, entry_id, where):
    """The two numbers of the pattern of a way."""
    like = 0 if entry_id < 0 else run.nodes[entry_id].like
    there = 0 if where < 0 else run.nodes[where].like
    src = client.node
    common = (
        shared(run, src, entry_id) + 8 * shared(run, src, where) + 64 * shared(run, entry_id, where)
    )
    return PATTERN << KIND | client.alike << OF | like << 20 | there, common


def make(run, client, entry_id, target):
    """New ways to a target; -1 where there is no room, or no pattern yet."""
    if cramped(run):
        return -1
    where, between = target_node(run, target), ends(client, entry_id)
    old_id, pattern_id = recall(run, to_node(BETWEEN, client, where), between), -1
    if old_id < 0:
        first, second = kind_of(run, client, entry_id, where)
        pattern_id = recall(run, first, second)
        if pattern_id < 0:
            pattern_id = recall(run, to_node(ALONE, client, where), between)
        if pattern_id < 0:
            return -1
    else:
        pattern_id = run.ways[old_id].pattern
    ways_id = add_rows(run.ways, 1)
    ways, pattern = run.ways[ways_id], run.patterns[pattern_id]
    if old_id < 0:
        for place in range(Routes.WIDTH):
            view_ints(ways)[place] = filled(
                run, view_ints(pattern)[place], client.node, entry_id, where
            )
        note(run, to_node(BETWEEN, client, where), between, ways_id)
    else:
        copy_numbers(view_ints(ways), view_ints(run.ways[old_id]), Routes.WIDTH)
    ways.pattern = pattern_id
    ways.server = max(target, -1)
    ways.card = 1 if client.node != where else 0
    ways.hidden = 0
    if pattern.hides and ways.card:
        ways.hidden = 1 + (hash_pair(client.node + 1, where + 1) >> 1 & HASHES)
    if target >= 0:
        ways.towards = run.servers[target].key
    else:
        ways.towards = run.nodes[where].key if where >= 0 else -1
    ways.namespaces = namespaces(run, pattern, client.node, entry_id, target)
    ways.space = pattern.space
    if pattern.space >= SPACE_OF:
        ways.space = hash_pair(
            whose(pattern.space - SPACE_OF, client.node, entry_id, where), ways.towards
        )
    return ways_id


def whose(role, source, entry_id, where):
    """The node that has a role in a way."""
    if role >= ROLES:
        return role - ROLES
    if role == 0:
        return source
    return entry_id if role == 1 else where


def filled(run, route_id, source, entry_id, where):
    """A pattern's route between these nodes."""
    visits = run.routes[route_id].visits
    made_id = add_rows(run.routes, 1 + (visits + Route.WIDTH - 1) // Route.WIDTH)
    old, new = view_ints(run.routes[route_id]), view_ints(run.routes[made_id])
    copy_numbers(new, old, Route.WIDTH)
    for place in range(Route.WIDTH, Route.WIDTH + visits):
        new[place] = placed(run, old[place], source, entry_id, where)
    return made_id


def placed(run, number, source, entry_id, where):
    """A pattern's visit at these nodes. Its number: the row of a visit without a place, then `FIXED`, ..., then the role."""
    visit_id, role = number >> WHERE_BITS, number & ((1 << ROLE_BITS) - 1)
    at = number >> ROLE_BITS & ((1 << (WHERE_BITS - ROLE_BITS)) - 1)
    if at == FIXED:
        return visit_id
    place = whose(role, source, entry_id, where)
    if at >= AT_LINK:
        place = view_ints(run.nodes[place])[FIRST_LINK + at - AT_LINK]
    placed_id = recall(run, VISIT << KIND | visit_id, place)
    if placed_id < 0:
        placed_id = add_rows(run.visit_rows, 1)
        copy_numbers(
            view_ints(run.visit_rows[placed_id]), view_ints(run.visit_rows[visit_id]), Visit.WIDTH
        )
        run.visit_rows[placed_id].where = place
        note(run, VISIT << KIND | visit_id, place, placed_id)
    return placed_id


def namespaces(run, pattern, source, entry_id, target):
    """The set of namespaces whose conntrack a SYN passes, in the tables of flows."""
    tables = tables_at(run.flow_table)
    set_id, passed = allocate_record(tables), view_ints(pattern)
    ids = view_ints_at(tables, set_id)
    for i in range(MAX_NAMESPACES):
        kind = passed[PASSED + 2 * i]
        ids[i] = 0
        if kind:
            node = whose(passed[PASSED + 2 * i + 1], source, entry_id, target_node(run, target))
            ids[i] = namespace(run, kind, node, target)
    return set_id


def namespace(run, kind, node_id, target):
    """One of these, which is made when it is first passed."""
    first, second = SPACE << KIND | kind, target if kind == TASK_SPACE else node_id
    namespace_id = recall(run, first, second)
    if namespace_id < 0:
        tables, node = tables_at(run.flow_table), run.nodes[node_id]
        namespace_id = allocate_record(tables)
        row = namespace_at(tables, namespace_id)
        clear_row(row)
        row.max_entries = node.max_tracked
        row.node_id = node.tracked
        row.can_evict_nat = node.evicts
        row.has_ipvs = 1 if kind > TASK_SPACE else 0
        note(run, first, second, namespace_id)
    return namespace_id


@entry_point
def make_ways(run, client_id, via, target):
    """New ways of one of a client's rows to a target; -1 where there is no room, or no pattern yet."""
    client = run.clients[client_id]
    return make(run, client, entry_of(run, client, via), target)


@entry_point
def note_ways(run, client_id, via, target, what, number):
    """From now on it is known which row the ways to a target are (`TO`), or their pattern: that of all nodes like these, or of these
    `ALONE`."""
    client = run.clients[client_id]
    entry_id, where = entry_of(run, client, via), target_node(run, target)
    if what == TO:
        note(run, by_target(client, target), ends(client, entry_id), number)
    elif what == ALONE:
        note(run, to_node(ALONE, client, where), ends(client, entry_id), number)
    else:
        first, second = kind_of(run, client, entry_id, where)
        note(run, first, second, number)


@entry_point
def note_again(run, known):
    """What was known in a smaller table, three numbers each."""
    for i in range(0, len(known), 3):
        if known[i]:
            note(run, known[i], known[i + 1], known[i + 2])
