"""Stops work on requests whose clients have left (`work.cancel_on_disconnect`).

A server does not start such a request, and checks again after each step. A handler that is
computing learns of the disconnect only when its runtime interrupts it, as in Go.
"""

from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import get_server_id
from netsim.simulation.dataplane.tables import CpuThread, RunState

#: Go preempts a goroutine after this much wall time: forcePreemptNS in runtime/proc.go, 10 ms.
PREEMPTION_INTERVAL_PS = 10 * 10**9


def cancel_if_client_left(run: RunState, attempt_id: int) -> bool:
    """Fail a request at its server, and return True, if the server abandons it now."""
    attempt = run.attempts[attempt_id]
    if attempt.is_finished and run.servers[get_server_id(run, attempt_id)].cancels_on_disconnect:
        attempt.downstream_calls_outcome = RequestOutcome.RESET
        return True
    return False


def limit_turn_or_cancel_work_ps(run: RunState, thread: CpuThread) -> int:
    """Return how long a cancelable handler that gets a core may run before it checks again."""
    if run.now_ps - thread.work_started_ps >= PREEMPTION_INTERVAL_PS and cancel_if_client_left(
        run, thread.completion_object_id
    ):
        thread.work_ps -= thread.remaining_ps - 1
        thread.remaining_ps = 1
    return min(thread.remaining_ps, PREEMPTION_INTERVAL_PS)


def shorten_wait_to_client_timeout_ps(run: RunState, attempt_id: int, wait_ps: int) -> int:
    """Return how long a cancelable handler waits for I/O: at most until its client gives up."""
    attempt = run.attempts[attempt_id]
    if cancel_if_client_left(run, attempt_id):
        return 0
    if attempt.has_deadline and attempt.deadline_ps - run.now_ps < wait_ps:
        attempt.downstream_calls_outcome = RequestOutcome.TIMEOUT
        return attempt.deadline_ps - run.now_ps + 1
    return wait_ps
