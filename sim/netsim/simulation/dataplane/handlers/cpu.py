"""Cores: softirq first, then threads in turns.

Receive work (softirq) is first come first served on its core and preempts threads. Threads share a core as `netsim.simulation.dataplane.handlers.eevdf`
says: a turn lasts until the thread's deadline, or until somebody wakes who lacks so much that the kernel lets it preempt; alone, a
thread runs until it is done. Who has more to do at the time at which its work ends has not slept: it goes on for the rest of its
turn. The event of its end stays where it is: receive work moves the end, so that it is queued again when it comes too early, and who loses the core
makes it void (`Core.serial`).
"""

from netsim.core.jit.compiled import always_inline, entry_point
from netsim.network.linux.cpu_speed import (
    MILLION,
    QUOTA_PERIOD_PS,
    QUOTA_SLICE_PS,
    compute_smt_slowdown_ppm,
)
from netsim.simulation.dataplane.handlers import eevdf
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers import run_queue as cores
from netsim.simulation.dataplane.handlers.attempt import caller_of
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import NEVER

SOFTIRQ_PS = 2 * 10**9  # MAX_SOFTIRQ_TIME: 2 ms


def softirq(run, node_id, index, cost):
    """Receive work arrives now; its start (its end is start + cost)."""
    core = cores.core_row(run, node_id, index)
    start = max(run.now, core.softirq_until)
    core.softirq_until = start + cost
    run.nodes[node_id].softirq_until = max(run.nodes[node_id].softirq_until, start + cost)
    if core.thread >= 0:
        core.end += cost
    rows.busy(run, core.station, start, start + cost)
    return start


def longer(cost, lost):
    """How long work takes at a speed of which so many millionths are lost."""
    rest = MILLION - lost
    return cost // rest * MILLION + cost % rest * MILLION // rest


def busy_cores(run, node_id):
    count = 0
    for index in range(run.nodes[node_id].cores):
        core = cores.core_row(run, node_id, index)
        count += core.thread >= 0 or core.softirq_until > run.now
    return count


def stretched(run, node_id, cost):
    """How long work that begins now takes on a machine that others use, too, or beside other hardware threads."""
    node = run.nodes[node_id]
    if node.smt > 0:
        cost = longer(
            cost,
            compute_smt_slowdown_ppm(
                min(busy_cores(run, node_id) + 1, node.cores), node.cores, node.smt
            ),
        )
    return cost if node.steal == 0 else longer(cost, node.steal)


def new_thread(run, key, node_id, quota_id=-1, server_id=-1):
    """A thread of a task, or of the node itself."""
    thread_id = rows.new_row(run, run.threads)
    thread = run.threads[thread_id]
    thread.key = key
    thread.quota = quota_id
    thread.core = -1
    thread.lag = 0
    thread.remaining = 0
    thread.node = node_id
    thread.slice = max(1, run.nodes[node_id].quantum)
    thread.server = server_id
    return thread_id


def start_work(run, thread_id, cost, kind, a, b=0):
    """Work of a thread on its node's cores, then the operation ``kind``; no work at all is done at once."""
    if cost == 0:
        rows.push(run, kind, a, b)
        return
    rows.hold(run, kind, a)
    thread = run.threads[thread_id]
    cost = stretched(run, thread.node, cost)
    thread.remaining = cost
    thread.cost = cost
    thread.since = run.now
    thread.kind = kind
    thread.a = a
    thread.b = b
    if goes_on(run, thread_id):
        return
    if thread.core >= 0:
        before = cores.core_row(run, thread.node, thread.core)
        eevdf.forgive(before, thread, eevdf.ran(run, before))
    if kind == Op.DID_COMPUTE:
        wake_on(run, thread_id, cores.place_computing(run, thread.node))
    else:
        wake_on(run, thread_id, cores.choose_core(run, thread.node, thread.core))


@always_inline
def wake_on(run, thread_id, index):
    """A thread comes to one of its node's cores."""
    thread = run.threads[thread_id]
    thread.core = index
    core_id = cores.core_number(run, thread.node, index)
    rows.came(run, run.cores[core_id].station)
    enqueue(run, core_id, thread_id)


def refund(run, thread, ps):
    """What a thread was granted and does not use goes back to its task's quota."""
    if thread.quota >= 0:
        run.quotas[thread.quota].left += ps


def goes_on(run, thread_id):
    """Whether its last work ended just now and its turn has not: then the core is still its own, and who came next has not
    run yet."""
    thread = run.threads[thread_id]
    if thread.core < 0:
        return False
    core_id = cores.core_number(run, thread.node, thread.core)
    core = run.cores[core_id]
    if core.last != thread_id or core.last_at != run.now:
        return False
    if core.thread >= 0:
        refund(run, run.threads[core.thread], core.grant)
        eevdf.push_first(run, core, core.thread)
    rows.came(run, core.station)
    eevdf.enter(core, thread)
    eevdf.push_last(run, core, thread_id)
    next_thread(run, core_id, thread_id)
    return True


def back(run, core_id, thread_id):
    """A throttled thread's next period has begun."""
    server_id = run.threads[thread_id].server
    if server_id >= 0 and run.servers[server_id].life & 1:
        rows.dropped(run, run.cores[core_id].station)
        forget_work(run, thread_id)
    else:
        core = run.cores[core_id]
        eevdf.forgive(core, run.threads[thread_id], eevdf.ran(run, core))
        enqueue(run, core_id, thread_id)


def forget_work(run, thread_id):
    """A thread's work will not be done: what held rows for it lets go."""
    thread = run.threads[thread_id]
    thread.remaining = 0
    kind, a = thread.kind, thread.a
    if kind in (Op.DID_SERVER_TLS, Op.DID_ANSWER_NAME, Op.DID_COMPUTE, Op.DID_DAEMON_WORK):
        rows.free_row(run, run.threads, thread_id)
    rows.release(run, kind, a)


def lose(run, core_id, thread_id):
    """A thread ends before its work is done."""
    core = run.cores[core_id]
    eevdf.leave(core, run.threads[thread_id])
    rows.dropped(run, core.station)
    forget_work(run, thread_id)


def killed(run, thread_id, node_id, server):
    thread = run.threads[thread_id]
    return thread.node == node_id if server < 0 else thread.server == server


@entry_point
def kill_threads(run, node_id, server):
    """The threads of a task end where they are; without one (-1) all of the node's: its power is gone, and softirq's
    work with it. A core that others share ends what receive work it has taken up."""
    now = run.now
    for index in range(run.nodes[node_id].cores):
        core_id = cores.core_number(run, node_id, index)
        core = run.cores[core_id]
        thread_id = core.thread
        if thread_id >= 0 and killed(run, thread_id, node_id, server):
            rows.busy(run, core.station, now - eevdf.ran(run, core), now)
            cores.had(run, core, thread_id, eevdf.ran(run, core))
            lose(run, core_id, thread_id)
            core.thread = -1
            core.serial += 1
        waiting = core.waiting
        following = core.first_waiting
        core.waiting = 0
        for _ in range(waiting):
            thread_id = following
            following = run.threads[thread_id].next
            if killed(run, thread_id, node_id, server):
                lose(run, core_id, thread_id)
            else:
                eevdf.push_last(run, core, thread_id)
        if server < 0 and not run.nodes[node_id].shared:
            core.softirq_until = -NEVER
        elif core.thread < 0:
            next_thread(run, core_id)


def enqueue(run, core_id, thread_id):
    """A thread wakes on a core."""
    core, thread = run.cores[core_id], run.threads[thread_id]
    so_far = eevdf.ran(run, core)
    eevdf.place(core, thread, so_far)
    eevdf.push_last(run, core, thread_id)
    if core.thread < 0:
        next_thread(run, core_id)
    elif preempts(run, core, thread_id, so_far):
        give_way(run, core, so_far)
        next_thread(run, core_id, thread_id)
    else:
        shorten(run, core_id, so_far)


def preempts(run, core, thread_id, ran):
    """Whether who woke is next at once."""
    if ran >= core.grant:  # the running one ends now
        return False
    thread, woken = run.threads[core.thread], run.threads[thread_id]
    vruntime = thread.vruntime + ran
    if eevdf.eligible(core, vruntime, ran) and (
        vruntime < core.protected or woken.deadline > eevdf.due(thread, vruntime)
    ):
        return False
    return eevdf.first(run, core, ran) == thread_id


def give_way(run, core, ran):
    """The running thread waits from now on."""
    thread_id, now = core.thread, run.now
    rows.busy(run, core.station, now - ran, now)
    refund(run, run.threads[thread_id], core.grant - ran)
    core.grant = ran
    cores.had(run, core, thread_id, ran)
    eevdf.granted(core, run.threads[thread_id])
    eevdf.push_last(run, core, thread_id)
    core.serial += 1


def queue_end(run, core_id):
    core = run.cores[core_id]
    key = fold(core.key, Tag.CORE, core.serial)
    rows.at(run, core.end, Phase.FINISH, key, Op.CORE_END, core_id, core.serial)


def shorten(run, core_id, ran):
    """Somebody waits now: the running thread's turn ends with its time slice."""
    core = run.cores[core_id]
    thread = run.threads[core.thread]
    thread.deadline = eevdf.due(thread, thread.vruntime + ran)
    turn = thread.deadline - thread.vruntime
    if turn >= core.grant:
        return
    cut = core.grant - turn
    core.grant = turn
    core.end -= cut
    refund(run, thread, cut)
    core.serial += 1
    queue_end(run, core_id)


def next_thread(run, core_id, thread_id=-1):
    """The first of those that wait has the core, or this one of them."""
    core = run.cores[core_id]
    now = run.now
    core.thread = -1
    while core.waiting > 0:
        if thread_id < 0:
            thread_id = eevdf.first(run, core, 0)
        thread = run.threads[thread_id]
        eevdf.take_turn(run, core, thread_id)
        grant = thread.remaining
        if core.count > 1:
            grant = min(grant, thread.deadline - thread.vruntime)
        if thread.quota >= 0:
            quota, period = run.quotas[thread.quota], now // QUOTA_PERIOD_PS
            if period != quota.period:
                quota.period = period
                quota.left = quota.budget
            grant = min(grant, quota.left, QUOTA_SLICE_PS)
            if grant <= 0:
                eevdf.sleep(core, thread)
                key = fold(thread.key, Tag.THROTTLE, thread.core)
                rows.at(
                    run,
                    (period + 1) * QUOTA_PERIOD_PS,
                    Phase.FINISH,
                    key,
                    Op.ENQUEUE,
                    core_id,
                    thread_id,
                )
                thread_id = -1
                continue
            quota.left -= grant
        core.thread = thread_id
        core.protected = thread.deadline
        core.grant = grant
        core.end = max(now, core.softirq_until) + grant
        core.serial += 1
        queue_end(run, core_id)
        return


def moved(run, core_id):
    """A thread that receive work has held up for long goes to an idle core, if there is one: softirq gives way to ksoftirqd after
    MAX_SOFTIRQ_TIME (kernel/softirq.c), which is a thread itself, and who waits beside it is pulled away."""
    core, now = run.cores[core_id], run.now
    thread_id = core.thread
    thread = run.threads[thread_id]
    late = core.softirq_until > now and now - thread.since - thread.cost >= SOFTIRQ_PS
    if not late or thread.kind == Op.DID_COMPUTE:
        return False
    index = cores.choose_core(run, thread.node, -1)
    if cores.queue_length(run, cores.core_row(run, thread.node, index)) > 0:
        return False
    give_way(run, core, eevdf.ran(run, core))
    run.stations[core.station].served += 1
    eevdf.take_turn(run, core, thread_id)
    eevdf.sleep(core, thread)
    next_thread(run, core_id)
    wake_on(run, thread_id, index)
    return True


def core_end(run, core_id, serial):
    core = run.cores[core_id]
    if serial != core.serial or core.thread < 0:
        return
    now = run.now
    if now < core.end:  # softirq took some of the time
        if not moved(run, core_id):
            queue_end(run, core_id)
        return
    thread_id = core.thread
    thread = run.threads[thread_id]
    rows.busy(run, core.station, now - core.grant, now)
    over = thread.vruntime + core.grant >= thread.deadline
    cores.had(run, core, thread_id, core.grant)
    eevdf.granted(core, thread)
    if thread.remaining > 0:
        eevdf.push_last(run, core, thread_id)
        next_thread(run, core_id)
        return
    eevdf.sleep(core, thread)
    core.last, core.last_at = -1 if over else thread_id, now
    next_thread(run, core_id)
    cost, since, station_id = thread.cost, thread.since, core.station
    wait = now - since - cost
    rows.waited(run, station_id, since, wait)
    run.stations[station_id].served += 1
    run.visits += 1
    if thread.kind >= Op.REFUSED:
        call_over(run, thread.a, thread_id)
    elif thread.kind == Op.DID_PAY:
        call_over(run, run.transfers[thread.a].attempt, thread_id)
    rows.push_held(run, thread.kind, thread.a, thread.b, wait)


def call_over(run, attempt_id, thread_id):
    """A call that has ended while its caller's thread was at work ends after what follows from that."""
    attempt = run.attempts[attempt_id]
    if attempt.ends > 0 and caller_of(run, attempt_id) == thread_id:
        rows.push(run, Op.END, attempt_id, attempt.ends - 1)
        attempt.ends = 0
