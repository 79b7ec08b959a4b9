"""Replications side by side, in processes of this machine or on the workers of a Dask cluster. Each process makes the model once; the records, whose stations are
columns, come back in the order of their numbers."""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import logging
import multiprocessing
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from functools import cached_property, partial
from multiprocessing.synchronize import Event
from typing import TYPE_CHECKING, Any

from netsim.core.errors import EngineError
from netsim.core.gc_tuning import free_cycles
from netsim.core.process_pool import workers

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

LOOK_EVERY_S = 0.2
#: Work in whose company processes died this often is given up.
MAX_DEATHS = 3
#: A Dask scheduler that is there answers within so many seconds, even if the first packets are lost.
ANSWERS_WITHIN_S = 5.0


@dataclass
class Sent:
    """What a process is sent once for all its replications."""

    scenario: Scenario
    engine: str
    seed: int

    @cached_property
    def model(self) -> Model:
        """Made where it is needed: that takes less than to send it."""
        from netsim.network.build import build_model

        return build_model(self.scenario)

    def replicate(
        self,
        replication: int,
        on_clock: Callable[[int], None] | None = None,
        stop: Callable[[], bool] | None = None,
    ) -> RunRecord:
        """One replication."""
        from netsim.simulation.runner.run import simulator

        free_cycles()
        return simulator(self.engine)(
            self.scenario, self.model, self.seed, replication, on_clock, stop
        )


# What a process of this machine was given when it started: with the shared flag, and the clocks of all replications.
_sent: Sent
_stop: Event
_clocks: Any


def _begin(sent: Sent, stop: Event, clocks: Any) -> None:
    global _sent, _stop, _clocks
    _sent, _stop, _clocks = sent, stop, clocks


def _replicate(replication: int) -> RunRecord:
    return _sent.replicate(replication, partial(_clocks.__setitem__, replication), _stop.is_set)


@dataclass(frozen=True)
class Pool:
    """Who simulates, from the first round to the last. ``submit(number)`` begins a replication; ``clocks``: of each, as far as it is known (ps); ``end_ps``: that of one
    which is over; ``halt()`` ends those under way, where that can be done."""

    submit: Callable[[int], Future[RunRecord]]
    clocks: Any
    end_ps: int
    halt: Callable[[], None] = lambda: None

    def run(
        self,
        numbers: range,
        stop: Callable[[], bool],
        on_clocks: Callable[[list[int]], None] | None,
    ) -> list[RunRecord]:
        """The replications of these numbers, in their order; fewer if ``stop()`` said so. ``on_clocks`` gets the clock of every replication from 0 on now and then."""
        numbered = {self.submit(number): number for number in numbers}
        waiting = set(numbered)
        while waiting:
            over, waiting = wait(waiting, LOOK_EVERY_S, FIRST_COMPLETED)
            for future in over:
                if future.cancelled():  # not by us: those are not waited for
                    raise EngineError(
                        "the Dask scheduler has gone, or has cancelled a replication: is it still running?"
                    )
                future.result()  # what went wrong is told now, not after all others
                self.clocks[numbered[future]] = self.end_ps
            if on_clocks is not None:
                on_clocks(self.clocks[: numbers.stop])
            if stop():
                self.halt()
                waiting = {future for future in waiting if not future.cancel()}
        return [future.result() for future in numbered if not future.cancelled()]


def pool_at(
    where: int | str, scenario: Scenario, engine: str, seed: int, most: int
) -> AbstractContextManager[Pool]:
    """At most so many processes, or the workers of the Dask scheduler at this address, for replications below the number ``most``. Raises `EngineError` where they
    cannot be had, or die."""
    sent, clocks = Sent(scenario, engine, seed), [-scenario.warmup_ps] * most
    return (
        _on_dask(where, sent, clocks)
        if isinstance(where, str)
        else _here(min(where, most), sent, clocks)
    )


@contextmanager
def _here(jobs: int, sent: Sent, clocks: list[int]) -> Iterator[Pool]:
    context = multiprocessing.get_context("spawn")
    flag, shared = context.Event(), context.Array("q", clocks)
    executor = workers(jobs, _begin, sent, flag, shared)
    try:
        yield Pool(
            lambda number: executor.submit(_replicate, number),
            shared,
            sent.scenario.duration,
            flag.set,
        )
    except BrokenProcessPool:
        raise EngineError(
            "a process that simulated died (out of memory?): try fewer --jobs"
        ) from None
    finally:
        flag.set()
        executor.shutdown()


@contextmanager
def _on_dask(address: str, sent: Sent, clocks: list[int]) -> Iterator[Pool]:
    """The scenario is a task of its own, which the scheduler keeps: so it is there again after all workers that had it have died."""
    with dask_client(address) as client:
        from distributed import KilledWorker

        there = client.submit(Sent, sent.scenario, sent.engine, sent.seed, pure=False)
        executor = client.get_executor(pure=False, retries=MAX_DEATHS)
        try:
            yield Pool(
                partial(executor.submit, Sent.replicate, there), clocks, sent.scenario.duration
            )
        except KilledWorker:
            raise EngineError(
                f"workers of {address} died again and again of one replication (out of memory?)"
            ) from None


@contextmanager
def dask_client(address: str) -> Iterator[Any]:
    """That of a Dask cluster, whose workers need netsim, and the scenario's own profile files at the same place. Raises `EngineError` without Dask or a scheduler at
    this address."""
    try:
        from distributed import Client
    except ImportError:
        raise EngineError("--dask needs Dask: pip install 'swarm-netsim[dask]'") from None
    try:
        client = Client(address, timeout=ANSWERS_WITHIN_S, set_as_default=False)
    except (OSError, ValueError, TimeoutError) as error:
        raise EngineError(f"no Dask scheduler at {address}: {str(error).splitlines()[0]}") from None
    try:
        if not client.nthreads():  # no error: a cluster may start them when there is work
            logging.getLogger("netsim").warning(
                "netsim: the Dask scheduler at %s has no workers yet; waiting for one (dask worker %s)",
                address,
                address,
            )
        yield client
    finally:
        client.close()
