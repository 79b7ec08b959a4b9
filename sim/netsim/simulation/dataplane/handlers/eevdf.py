"""Whose turn it is on a core: EEVDF, the kernel's fair scheduler since 6.6 (kernel/sched/fair.c; Stoica and Abdel-Wahab 1995), with equal
weights.

Each thread's processor time is its vruntime; the mean of all on a core is what each should have had. Who has had no more than that
is eligible, and of these the one with the earliest deadline is next, a time slice after its begin. What a thread lacks as it sleeps
(lag) it brings along when it wakes, at most two slices; what it had too much is forgotten as the others catch up (delayed dequeue, 6.12).
"""

#: Time slices that a lag is at most (entity_lag in fair.c).
MAX_LAG = 2


def due(thread, vruntime):
    """A thread's deadline once it has had so much."""
    deadline = thread.deadline
    if vruntime < deadline:
        return deadline
    return deadline + ((vruntime - deadline) // thread.slice + 1) * thread.slice


def mean(core, ran):
    return core.zero + (core.total + ran) // core.count


def eligible(core, vruntime, ran):
    return (vruntime - core.zero) * core.count <= core.total + ran


def enter(core, thread):
    core.count += 1
    core.total += thread.vruntime - core.zero


def leave(core, thread):
    core.count -= 1
    core.total -= thread.vruntime - core.zero
    if core.count == 0:
        core.zero = thread.vruntime + MAX_LAG * thread.slice


def place(core, thread, ran):
    """A thread wakes, with a new slice."""
    others = core.count
    thread.vruntime = core.zero
    if others > 0:
        thread.vruntime = mean(core, ran) - thread.lag * (others + 1) // others
    thread.deadline = thread.vruntime + thread.slice
    enter(core, thread)


def sleep(core, thread):
    """A thread has nothing more to do."""
    most = MAX_LAG * thread.slice
    thread.lag = min(most, max(-most, mean(core, 0) - thread.vruntime))
    leave(core, thread)


def forgive(core, thread, ran):
    """What a thread had too much when it slept here is less by what the others have had since."""
    if thread.lag < 0:
        ahead = mean(core, ran) - thread.vruntime if core.count > 0 else 0
        thread.lag = min(0, ahead * core.count // (core.count + 1))


def first(run, core, ran):
    """Who is next of those that wait, who stand in order of their deadlines; -1: nobody."""
    thread_id = core.first_waiting
    for _ in range(core.waiting):
        thread = run.threads[thread_id]
        if eligible(core, thread.vruntime, ran):
            return thread_id
        thread_id = thread.next
    return -1


def ran(run, core):
    """How much of its grant the running thread has had."""
    if core.thread < 0:
        return 0
    now = run.now
    return core.grant - min(core.grant, max(0, core.end - max(now, core.softirq_until)))


def granted(core, thread):
    """What a thread was granted is over."""
    thread.remaining -= core.grant
    thread.vruntime += core.grant
    thread.deadline = due(thread, thread.vruntime)
    core.total += core.grant


def push_last(run, core, thread_id):
    """A thread waits, behind others of its deadline."""
    insert(run, core, thread_id, run.threads[thread_id].deadline + 1)


def push_first(run, core, thread_id):
    """A thread waits, before others of its deadline."""
    insert(run, core, thread_id, run.threads[thread_id].deadline)


def insert(run, core, thread_id, deadline):
    """A thread waits behind all with an earlier deadline than this. Who comes last has the latest one mostly, so the last one is looked
    at first: thousands may wait."""
    before, after = -1, -1
    if core.waiting > 0:
        if run.threads[core.last_waiting].deadline < deadline:
            before = core.last_waiting
        else:
            after = core.first_waiting
            while run.threads[after].deadline < deadline:
                before, after = after, run.threads[after].next
    run.threads[thread_id].next = after
    if before < 0:
        core.first_waiting = thread_id
    else:
        run.threads[before].next = thread_id
    if after < 0:
        core.last_waiting = thread_id
    core.waiting += 1


def take_turn(run, core, thread_id):
    """A thread that waited has its turn; times are counted from what it has had."""
    before, at = -1, core.first_waiting
    while at != thread_id:
        before, at = at, run.threads[at].next
    thread = run.threads[thread_id]
    if before < 0:
        core.first_waiting = thread.next
    else:
        run.threads[before].next = thread.next
    if core.last_waiting == thread_id:
        core.last_waiting = before
    core.waiting -= 1
    core.total -= core.count * (thread.vruntime - core.zero)
    core.zero = thread.vruntime
