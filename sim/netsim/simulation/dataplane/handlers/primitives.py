"""Basic moves in the memory: rows, the stack of operations, queues, meters."""

from netsim.core.jit.compiled import always_inline
from netsim.core.jit.records import int32_view_at, view_ints
from netsim.results.records.histogram import BUCKET_COUNT, get_bucket_index
from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.simulation.dataplane.events.queue import order, queue
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.tables import NEVER


def new_row(run, table):
    """Take a free row of a table, whose first fields link the free ones: its number."""
    number = table.free
    table.free = view_ints(run)[table.first + number * table.width]
    table.left -= 1
    return number


def free_row(run, table, number):
    """The row is free again."""
    view_ints(run)[table.first + number * table.width] = table.free
    table.free = number
    table.left += 1


@always_inline
def copy_numbers(target, source, count):
    for place in range(count):
        target[place] = source[place]


@always_inline
def clear_parts(parts):
    """No time has been spent on anything."""
    for part in range(COMPONENT_COUNT):
        parts[part] = 0


def hold(run, op, a):
    """An operation names a transfer or an attempt: its row stays."""
    if op >= Op.REFUSED:
        run.attempts[a].refs += 1
    elif op >= Op.START_TRANSFER:
        run.transfers[a].refs += 1


def release(run, op, a):
    """The operation is done."""
    if op >= Op.REFUSED:
        release_attempt(run, a)
    elif op >= Op.START_TRANSFER:
        release_transfer(run, a)


def release_attempt(run, attempt_id):
    """One name less; the last one frees the attempt, its connection and the place that it was left with."""
    attempt = run.attempts[attempt_id]
    attempt.refs -= 1
    if attempt.refs > 0:
        return
    slot_id = attempt.left_slot
    if slot_id >= 0:
        slot = run.slots[slot_id]
        if slot.connection >= 0:
            release_connection(run, slot.connection)
        if slot.thread >= 0:
            free_row(run, run.threads, slot.thread)
        free_row(run, run.slots, slot_id)
    if attempt.connection >= 0:
        release_connection(run, attempt.connection)
    free_row(run, run.attempts, attempt_id)


def release_transfer(run, transfer_id):
    """One skb, timer or operation of a transfer less; without any it is over."""
    transfer = run.transfers[transfer_id]
    transfer.refs -= 1
    if transfer.refs == 0:
        release_attempt(run, transfer.attempt)
        empty(run, transfer.unread)
        empty(run, transfer.unknown)
        empty(run, transfer.lost)
        empty(run, transfer.leaving)
        if transfer.reader >= 0:
            free_row(run, run.threads, transfer.reader)
        free_row(run, run.transfers, transfer_id)


def release_connection(run, conn_id):
    """A place or an attempt less that knows it."""
    conn = run.connections[conn_id]
    conn.refs -= 1
    if conn.refs == 0:
        empty(run, conn.there.rate_snapshots)
        empty(run, conn.back.rate_snapshots)
        free_row(run, run.connections, conn_id)


def push(run, op, a, b=0, c=0):
    """Do this next: before everything that was put here earlier."""
    hold(run, op, a)
    push_held(run, op, a, b, c)


def push_held(run, op, a, b, c):
    """The same for an operation whose rows are held already."""
    top = run.stack[run.stack_depth]
    top.operation = op
    top.a = a
    top.b = b
    top.c = c
    run.stack_depth += 1


@always_inline
def at(run, time, phase, key, op, a, b=0, c=0):
    """Queue an event by (time, phase, key)."""
    hold(run, op, a)
    queue(run, time, order(phase, key), op, a, b, c)


def later(run, wait, phase, key, op, a):
    """An event in so long a time; without any, the operation is done next."""
    if wait <= 0:
        push(run, op, a)
    else:
        at(run, run.now + wait, phase, key, op, a)


def append(run, queue, a, b=0, c=0):
    """Append three numbers to a queue."""
    entry_id = run.queued.free
    entry = run.queued[entry_id]
    run.queued.free = entry.next
    run.queued.left -= 1
    entry.first = a
    entry.second = b
    entry.third = c
    entry.next = -1
    if queue.head < 0:
        queue.head = entry_id
    else:
        run.queued[queue.tail].next = entry_id
    queue.tail = entry_id


def pop_front(run, queue):
    """Take the first of a queue; it stays readable until the next one is appended anywhere."""
    entry_id = queue.head
    entry = run.queued[entry_id]
    queue.head = entry.next
    entry.next = run.queued.free
    run.queued.free = entry_id
    run.queued.left += 1
    return entry


def empty(run, queue):
    """Forget all that waits in a queue."""
    while queue.head >= 0:
        pop_front(run, queue)


def measuring(run):
    """Whether it is the measured period now."""
    return 0 <= run.now < run.duration


def busy(run, station_id, start, end):
    """A server of a station was busy from start to end."""
    start = max(start, 0)
    end = min(end, run.duration)
    if end <= start:
        return
    run.stations[station_id].busy += end - start
    if start < run.slice_from or end > run.slice_to:
        busy_elsewhere(run, station_id, start, end, 1)


def busy_elsewhere(run, station_id, start, end, sign):
    """Busy time that is not all in the present slice: so much more (``sign`` 1), or less (-1)."""
    run.stations[station_id].sliced += sign * (end - start)
    width, busy = run.slice, run.slices_busy[station_id * run.slices]
    for k in range(start // width, (end - 1) // width + 1):
        busy[k] += sign * (min(end, (k + 1) * width) - max(start, k * width))


def no_longer_busy(run, station_id, start, end):
    """A server that was to be busy then is not."""
    start, end = max(start, 0), min(end, run.duration)
    if end <= start:
        return
    run.stations[station_id].busy -= end - start
    if end > run.slice_to:
        busy_elsewhere(run, station_id, start, end, -1)


def fill_slice(run):
    """All other busy time since the last call was in the slice that is the present one still."""
    for station_id in range(run.stations.rows):
        station = run.stations[station_id]
        if station.busy != station.sliced:
            run.slices_busy[station_id * run.slices + run.slice_now][0] += (
                station.busy - station.sliced
            )
            station.sliced = station.busy


def find_slice(run):
    """Remember in which slice it is now: most of what is counted falls into it, so stations do not look for it."""
    fill_slice(run)
    k = max(run.now, 0) // run.slice
    run.slice_now = min(k, run.slices - 1)
    run.slice_from = run.slice_now * run.slice
    last = run.slice_now == run.slices - 1  # what follows the measured period is not counted
    run.slice_to = NEVER if last else run.slice_from + run.slice


def waited(run, station_id, arrived, wait):
    """Somebody who arrived then waited that long."""
    if 0 <= arrived < run.duration:
        station = run.stations[station_id]
        station.waits += 1
        if wait > 0:  # who does not wait is counted by what is missing in the histogram
            station.waited += wait
            int32_view_at(run.histograms)[station_id * BUCKET_COUNT + get_bucket_index(wait)] += 1


def dropped(run, station_id):
    """Somebody found no room."""
    station = run.stations[station_id]
    station.dropped += 1
    if measuring(run):
        station.drops += 1


def came(run, station_id):
    """Somebody arrived at a station."""
    run.stations[station_id].arrived += 1
