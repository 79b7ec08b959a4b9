"""The life of a TCP connection in conntrack and IPVS: open, schedule, track, use and close."""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.network.linux.conntrack.free_rows import give_back, take_row
from netsim.network.linux.conntrack.keys import flow_of_port, mix, port_key, put, tuple_key
from netsim.network.linux.conntrack.layout import (
    ADD,
    CLOSED,
    DELAYED,
    FINE,
    FULL,
    LOST,
    NAMESPACES,
    NAT_PER_DESTINATION,
    NEW,
    NO_PORT,
    NO_TUPLE,
    NOBODY,
    NOT_CLOSED,
    OPEN,
    PORT_FREE,
    REST,
    SENT,
    SYN,
    UNTIMED,
    WEIGHT,
    balancer_at,
    change_at,
    flow_at,
    namespace_at,
    state_at,
    template_at,
)
from netsim.network.linux.conntrack.namespaces import early_victim, enter, leave, want_scan
from netsim.network.linux.conntrack.scan import scan, tick
from netsim.network.linux.conntrack.templates import (
    due_templates,
    hold,
    link_by_due,
    remember,
    template_of,
)
from netsim.network.linux.conntrack.timers import (
    closes,
    drop_early,
    due_flows,
    forget,
    link,
    lose,
    no_destination,
    unlink,
    when_next,
)
from netsim.network.linux.ipvs.dispatch import schedule
from netsim.network.linux.ipvs.layout import AVAILABLE, dest_at, packet_at, service_at
from netsim.network.linux.ipvs.lazy_destinations import row_of_number
from netsim.network.linux.ipvs.service import add, bind, change, remove, unbind
from netsim.network.linux.linked_list import take_out
from netsim.network.linux.nat import choose_port

#: The client packets that IPVS counts for a handshake, and for a request.
SHAKEN, ASKED = 2, 2
#: A change to a lazy list can allocate the records of its destination and of the next one.
MADE_BY_CHANGE = 2


def expire(tables, now):
    """Process all timeouts and scans that are due, in order."""
    tables.now = now
    while tables.next <= now:
        look = min(tables.scan, tables.tick)
        if look > now:
            due_flows(tables, now)
        else:
            due_flows(tables, look)
            if tables.scan == look:
                scan(tables)
            if tables.tick == look:
                tick(tables)
        when_next(tables)
    tables.now = now


def _usable(tables, flow, now):
    """Return whether a client can reuse a flow's port, because it is not in TIME_WAIT."""
    if flow.owned == PORT_FREE:
        return True
    time_wait = state_at(tables, CLOSED).timeout
    return flow.state == CLOSED and flow.due - now <= time_wait - tables.client_time_wait


def _port(tables, client, towards, now, first, ports):
    """Return a client's next ephemeral port (0 if none) and the old flow on it, or `NO_ROW`.

    Even ports are tried first, then odd ones (__inet_hash_connect in net/ipv4/inet_hashtables.c). A
    failed search is not repeated until a port is freed.
    """
    cursors, cursor = view_ints_at(tables, tables.cursors), client & tables.cursor_mask
    full, pair = view_ints_at(tables, tables.full), mix(mix(client, towards), tables.freed)
    if full[cursor] == ~pair:  # Ports of both parities are exhausted.
        return 0, -1
    start = mix(client, 0) % ports + cursors[cursor]
    for parity in range(1 if full[cursor] == pair else 0, 2):
        ends = 0  # Ports that will become free by themselves.
        for i in range(0, ports - parity, 2):
            port = first + ((start + i) % ports & ~1) + parity
            if port >= first + ports:
                continue
            old_id = flow_of_port(tables, client, towards, port)
            if old_id < 0 or _usable(tables, flow_at(tables, old_id), now):
                cursors[cursor] += i + 2
                return port, old_id
            if flow_at(tables, old_id).state == CLOSED:
                ends += 1
        if ends == 0:
            full[cursor] = pair if parity == 0 else ~pair if full[cursor] == pair else 0
    return 0, -1


def begin(tables, client, towards, source, balancer_id, first, ports, now):
    """Open a connection from a client's next ephemeral port.

    Args:
        tables: The conntrack state.
        client: Identifies the client.
        server: Identifies the server. Ports are unique for each client and server.
        source: The client's address, 32 bits in host order.
        balancer_id: The balancer that will schedule the connection, or `NO_ROW`.
        first: The client's lowest ephemeral port.
        ports: The number of its ephemeral ports.
        now_ps: The current time.

    Returns:
        The ID of the new flow, or `NO_PORT`.
    """
    expire(tables, now)
    port, old_id = _port(tables, client, towards, now, first, ports)
    if port == 0:
        tables.no_port += 1
        return NO_PORT
    flow_id = take_row(tables)
    flow = flow_at(tables, flow_id)
    flow.state = NEW
    flow.owned = NOT_CLOSED
    flow.client = client
    flow.towards = towards
    flow.source = source
    flow.balancer_id = balancer_id
    flow.dest_id = -1
    flow.active = 0
    flow.space = 0
    flow.nat_port = 0
    flow.held = 0
    flow.control = -1
    flow.in_pkts = 0
    flow.replaced = 0
    if old_id >= 0:
        _reuse(tables, flow, old_id)
    flow.port = port
    put(tables, port_key(client, towards, port), flow_id)
    return flow_id


def changes(tables, balancer_id, now):
    """Apply the scheduled changes to a balancer's destinations that are due."""
    balancer = balancer_at(tables, balancer_id)
    while balancer.changes.head >= 0 and change_at(tables, balancer.changes.head).due <= now:
        change_id = balancer.changes.head
        take_out(tables, balancer.changes, change_id)
        told, dest_id = change_at(tables, change_id), change_at(tables, change_id).dest_id
        service_id = balancer.service_id
        if balancer.dests < 0:
            tables.left += MADE_BY_CHANGE
            dest_id = row_of_number(tables, service_at(tables, service_id), dest_id)
        dest = dest_at(tables, dest_id)
        there = dest.flags & AVAILABLE
        upper, lower = dest.u_threshold, dest.l_threshold
        if told.what == ADD:
            if not there:
                add(tables, service_id, dest_id, told.weight, upper, lower)
        elif there:
            if told.what == WEIGHT:
                change(tables, service_id, dest_id, told.weight, upper, lower)
            else:
                remove(tables, service_id, dest_id)
        give_back(tables, change_id)


def _reuse(tables, flow, old_id):
    """Handle a SYN that matches the TIME_WAIT entry of an earlier connection.

    With conn_reuse_mode 0, the connection goes to the same backend, unless its weight is 0 and
    expire_nodest_conn is set. With mode 1, it is scheduled again (is_new_conn_expected in
    net/netfilter/ipvs/ip_vs_core.c). The conntrack entry is replaced.
    """
    old = flow_at(tables, old_id)
    tables.reused += 1
    if old.dest_id >= 0 and flow.balancer_id >= 0:
        changes(tables, flow.balancer_id, tables.now)
        balancer, dest = balancer_at(tables, flow.balancer_id), dest_at(tables, old.dest_id)
        if balancer.conn_reuse_mode:
            flow.active = DELAYED if balancer.drops_reused else 0
        elif dest.flags & AVAILABLE and (dest.weight > 0 or not balancer.expire_nodest_conn):
            _bind(tables, flow, old.dest_id)
            flow.control = old.control
            if old.control >= 0:
                template_at(tables, old.control).n_control += 1
        if flow.dest_id < 0:
            # The old entry is counted until the next jiffy (ip_vs_conn_expire_now).
            dest.inactconns += 1
            flow.replaced = old.dest_id
    forget(tables, old_id)


def _bind(tables, flow, dest_id):
    """Create a flow's IPVS entry."""
    flow.dest_id = dest_id
    flow.active = 1
    bind(dest_at(tables, dest_id), 1)


def _gone(tables, flow):
    """Stop counting the entry that a flow has replaced."""
    if flow.replaced:
        unbind(dest_at(tables, flow.replaced), 0)
        flow.replaced = 0


def later(tables, balancer_id, dest_id, what, weight, due):
    """Schedule a change to a balancer. In a lazy list, `dest_id` is the destination number."""
    change_id = take_row(tables)
    if balancer_at(tables, balancer_id).dests < 0:
        tables.left -= MADE_BY_CHANGE
    told = change_at(tables, change_id)
    told.what = what
    told.dest_id = dest_id
    told.weight = weight
    link_by_due(tables, balancer_at(tables, balancer_id).changes, change_id, due)


def choose(tables, flow_id, now):
    """Schedule a SYN. A retransmitted SYN keeps its destination unless that was removed.

    Returns:
        The number of the destination, `NO_DESTINATION`, or `DELAYED` if the SYN is dropped.
    """
    expire(tables, now)
    flow = flow_at(tables, flow_id)
    changes(tables, flow.balancer_id, now)
    if flow.dest_id >= 0:
        dest = dest_at(tables, flow.dest_id)
        if dest.flags & AVAILABLE:
            return dest.number
        if flow.state == SYN:
            forget(tables, flow_id)
        else:
            no_destination(tables, flow)
    if flow.active == DELAYED:
        flow.active = 0
        tables.delayed += 1
        return DELAYED
    balancer, packet = balancer_at(tables, flow.balancer_id), packet_at(tables, tables.packet)
    tables.draws += 1
    packet.source = flow.source
    packet.source_port = flow.port
    packet.target = balancer.vip
    packet.now = now
    packet.random = mix(tables.draws, balancer.key) & 0xFFFFFFFF
    packet.random_2 = mix(tables.draws, ~balancer.key) & 0xFFFFFFFF
    if balancer.timeout:
        dest_id = _persistent(tables, flow_id, now)
    else:
        dest_id = schedule(tables, balancer.service_id, tables.packet)
    _gone(tables, flow)
    if dest_id < 0:
        return NOBODY
    _bind(tables, flow, dest_id)
    return dest_at(tables, dest_id).number


def _persistent(tables, flow_id, now):
    """Return the destination in the client's template, creating the template if needed."""
    flow = flow_at(tables, flow_id)
    due_templates(tables, flow.balancer_id, now)
    template_id = template_of(tables, flow.balancer_id, flow.source)
    if template_id < 0:
        service_id = balancer_at(tables, flow.balancer_id).service_id
        dest_id = schedule(tables, service_id, tables.packet)
        if dest_id < 0:
            return -1
        template_id = take_row(tables)
        remember(tables, template_id, flow.balancer_id, flow.source, dest_id, now)
    hold(tables, template_id, flow_id, now)
    return template_at(tables, template_id).dest_id


def pass_tables(tables, flow_id, namespaces, space, now):
    """Create the conntrack entries of a SYN and translate its source port.

    Args:
        tables: The conntrack state.
        flow_id: The flow.
        namespaces: The offset of the IDs of the namespaces that the SYN passes.
        space: 0 without NAT, `NAT_PER_DESTINATION`, or another identifier of the tuple space.
        now_ps: The current time.

    Returns:
        `ACCEPTED`, `TABLE_FULL` or `NO_NAT_PORT`.
    """
    expire(tables, now)
    flow = flow_at(tables, flow_id)
    if flow.state in (SYN, SENT):  # A retransmitted SYN refreshes its entries.
        unlink(tables, flow_id)
        link(tables, flow_id, flow.state, now)
        return FINE
    if flow.state == REST:
        unlink(tables, flow_id)
        leave(tables, flow, fragile=1)
        flow.state = LOST
    evicts, ids = 0, view_ints_at(tables, namespaces)
    for i in range(NAMESPACES):
        if ids[i] == 0:
            continue
        namespace = namespace_at(tables, ids[i])
        evicts |= namespace.evicts
        if namespace.count >= namespace.most:
            victim_id = early_victim(tables, ids[i])
            if victim_id < 0:
                tables.drop += 1
                want_scan(tables, namespace, now)
                return FULL
            tables.early_drop += 1
            drop_early(tables, victim_id)
    if space:
        flow.space = flow.dest_id if space == NAT_PER_DESTINATION else space
        port = choose_port(tables, flow.space, flow.port, evicts)
        if port == 0:
            tables.insert_failed += 1
            return NO_TUPLE
        flow.nat_port = port
        put(tables, tuple_key(flow.space, port), flow_id)
    flow.namespaces = namespaces
    flow.in_pkts = SHAKEN
    enter(tables, flow)
    link(tables, flow_id, SYN if flow.dest_id >= 0 else SENT, now)
    return FINE


def use(tables, flow_id, now):
    """Send a request on an open connection. Return False if IPVS has lost it and sends an RST."""
    expire(tables, now)
    flow = flow_at(tables, flow_id)
    if flow.state == OPEN:
        changes(tables, flow.balancer_id, now)
        if dest_at(tables, flow.dest_id).flags & AVAILABLE:
            flow.in_pkts += ASKED
            unlink(tables, flow_id)
            link(tables, flow_id, OPEN, now)
        else:
            lose(tables, flow_id)
    if flow.state == LOST:
        tables.broken += 1
        return False
    return True


def end(tables, flow_id, now, owned):
    """Close a connection. Its entries remain until they time out.

    `close_state` is `CLOSED_BY_CLIENT` or `CLOSED_BY_SERVER`.
    """
    expire(tables, now)
    flow = flow_at(tables, flow_id)
    flow.owned = owned
    tables.freed += 1
    if flow.state in (OPEN, UNTIMED):
        closes(tables, flow_id, CLOSED, now)
    elif flow.state in (LOST, NEW):
        if flow.state == NEW:
            _gone(tables, flow)
        forget(tables, flow_id)
