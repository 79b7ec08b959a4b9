"""Supplies single runs, and counts what they cost.

A run comes from memory if it is still there, or else from the cache on disk, or else from the
simulator. Each distinct run is charged to the budget once, wherever it came from, so that no
decision depends on what happens to be cached.

Most of a large run is the counters of its resources, tasks and workloads. Before each new run, they
are paged out to a temporary file (`core/paging.py`). A step that reads them gets a copy, so it must
not change a record.
"""

from __future__ import annotations

import hashlib
import math
import operator
from collections import deque
from collections.abc import Callable, Hashable, Iterator, Sized
from contextlib import contextmanager
from copy import copy, deepcopy
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Self, TypeVar
from weakref import WeakValueDictionary

from netsim.analysis.experiment.budget import Ledger
from netsim.analysis.experiment.effort import EFFORTS, Effort
from netsim.analysis.experiment.experiment import (
    Experiment,
)
from netsim.analysis.experiment.observation import (
    CaseRun,
)
from netsim.core.digests import DigestCache
from netsim.core.errors import Interrupted, NetsimError
from netsim.core.missing_parts import discard_errors
from netsim.core.paging import Pageable, PagedMapping, PagedSequence, Pager
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.cache import RunCache
from netsim.simulation.runner.engines import check_engine, fit_executor
from netsim.simulation.runner.executor import Executor
from netsim.simulation.runner.models import ModelCache
from netsim.simulation.runner.run import SimulationJob, simulate_replication
from netsim.simulation.runner.work import RunSize, measure_run

#: The latest runs are kept even if no evidence refers to them, up to this many tasks in total.
MAX_KEPT_TASKS = 20_000
#: A run of a smaller swarm counts as this many tasks.
MIN_TASKS_PER_RUN = 200
#: A run with this many resources leaves about 2 MB behind. Fewer are not worth a file.
MIN_PAGED_RESOURCES = 300

_Run = TypeVar("_Run", RunRecord, CaseRun)


class NoRunError(NetsimError):
    """A run was not simulated, for lack of time or budget."""


class _EndOfPrefetchError(Exception):
    """Ends a prefetch. After a `NoRunError`, its experiment would ask for the run again."""


@dataclass
class RunStore:
    """The runs of one command, with the means to simulate more and the totals of their cost.

    Read the totals only while nothing is being simulated, so that no decision depends on the
    number of jobs.

    Attributes:
        executor: Where the runs are simulated.
        effort: The budget, and the other limits on the work.
        seed: The seed that all experiments share, so that they differ only by their changes.
        engine: The simulation engine.
        stop: Returns True to interrupt.
        on_progress: Called regularly while a run is simulated.
        cache: Where runs are kept between commands.
        fitted_size: The number of jobs is fitted again to a swarm with more nodes and tasks.
        runs: The distinct runs so far.
        events: Their events.
    """

    executor: Executor = field(default_factory=Executor)
    effort: Effort = field(default_factory=Effort)
    seed: int = 1
    engine: str = "fast"
    stop: Callable[[], bool] = lambda: False
    on_progress: Callable[[], None] = lambda: None
    cache: RunCache | None = None
    fitted_size: float = math.inf
    runs: int = 0
    events: int = 0

    def __post_init__(self) -> None:
        """Start without models and runs."""
        self.models = ModelCache()
        self._kept = WeakValueDictionary[Hashable, Any]()
        self._latest = deque[object]()
        self.ledger = Ledger()
        self._pager = Pager()
        self._may_start: Callable[[], bool] = lambda: True

    @property
    def work_s(self) -> float:
        """The work of the runs so far, and of the calculations between them."""
        return self.ledger.work_s

    @property
    def left_s(self) -> float:
        """The work that is left of the current share. It is negative once that is exceeded."""
        return self.ledger.compute_left_s(self.effort.budget_s)

    def can_afford(self, work_s: float) -> bool:
        """Return whether the budget has room for this much work."""
        return work_s <= max(0.0, self.left_s)

    def is_over_budget(self) -> bool:
        """Return whether the budget is spent."""
        return self.left_s <= 0

    @contextmanager
    def outside_budget(self) -> Iterator[None]:
        """Do work that the user has asked for. Only the largest budget limits it."""
        started_s = self.work_s
        self.ledger.grant(EFFORTS["full"].budget_s)
        try:
            yield
        finally:
            self.ledger.grant(self.work_s - started_s - EFFORTS["full"].budget_s)

    def prefetch_during(self, work: Callable[[], None], later: Callable[[Self], None]) -> None:
        """Do some work, while idle workers fill the cache with the runs that `later` asks for.

        That gets a copy of this store with its own budget, so it changes no result. It ends at the
        first run that it wants after the work is done.
        """
        if not (self.cache and self.executor.uses_workers):
            work()
            return
        is_done = False

        def work_and_finish() -> None:
            nonlocal is_done
            work()
            is_done = True

        def prefetch() -> None:
            if is_done:
                return
            other = copy(self)
            other.ledger = deepcopy(self.ledger)
            other._kept, other._latest = self._kept.copy(), deque()
            other._may_start = lambda: not is_done
            with discard_errors():
                later(other)

        self.executor.map(operator.call, [work_and_finish, prefetch])

    def create_job(self, experiment: Experiment, model: Model) -> SimulationJob:
        """Return the job for an experiment's runs, and fit the executor to its swarm."""
        size = len(model.nodes) + len(model.tasks)
        if size > self.fitted_size:
            self.fitted_size = size
            fit_executor(self.executor, model)
        is_trial = experiment.event != "planned" or bool(experiment.changes)
        engine = self.engine
        if is_trial:
            # The compiled engine gives the same numbers as the reference engine, 100 times as fast.
            engine = engine.replace("reference", "fast")
        seed = self.seed + experiment.seed_offset
        return SimulationJob(model, check_engine(engine, model.scenario), seed, is_trial)

    def fetch_run(
        self, job: SimulationJob, index: int, is_late: Callable[[], bool] = lambda: False
    ) -> RunRecord:
        """Return a run from the cache on disk, or else simulate it.

        Raises:
            Interrupted: `stop` returned True before the run had finished.
            NoRunError: `is_late` returned True before the run had finished.
        """

        def should_stop() -> bool:
            self.on_progress()
            return self.stop() or is_late()

        if not self._may_start():
            raise _EndOfPrefetchError
        self.page_out()
        simulate = partial(simulate_replication, job, index, self.executor, should_stop)
        if self.cache and not should_stop():
            record = self.cache.get(job, index, simulate)
        else:
            record = simulate()
        if record is None:
            if is_late() and not self.stop():
                raise NoRunError
            raise Interrupted
        return self._page_record(record)

    def _page_record(self, record: RunRecord) -> RunRecord:
        """Return a record whose large parts leave the memory before each later run."""
        if len(record.resources) < MIN_PAGED_RESOURCES:
            return record
        self.keep_on_disk(record.resources)
        page = self._pager.add
        network = record.network
        if network:
            network = network._replace(
                link_users=page(PagedMapping(network.link_users)),
                devices=page(PagedMapping(network.devices)),
                backends=page(PagedMapping(network.backends)),
            )
        return replace(
            record,
            network=network,
            tail=record.tail and self._page_record(record.tail),
            workloads=page(PagedMapping(record.workloads)),
            endpoints=page(PagedMapping(record.endpoints)),
            accounts=page(PagedMapping(record.accounts)),
            calls=page(PagedMapping(record.calls)),
            timeline=page(PagedSequence(record.timeline)),
            connections=page(PagedMapping(record.connections)),
            failures=page(PagedSequence(record.failures)),
            repairs=page(PagedSequence(record.repairs)),
        )

    def page_out(self) -> None:
        """Free the memory of the large records and statistics that have been read."""
        self._pager.page_out()

    def keep_on_disk(self, resources: Sized) -> None:
        """Let the counters or statistics of a large swarm leave the memory before each run."""
        if len(resources) >= MIN_PAGED_RESOURCES and isinstance(resources, Pageable):
            self._pager.add(resources)

    def count_run(self, job: SimulationJob, scenario_key: Hashable, record: RunRecord) -> None:
        """Charge a run to the budget, unless it has been charged before."""
        run_key = (scenario_key, job.seed, record.replication, record.events)
        if self.ledger.claim(run_key):
            return
        self.runs += 1
        self.events += record.events
        self.ledger.charge(measure_run(job.model, record).work_s, run_key)

    def count_calculations(self, model: Model, count: int) -> None:
        """Charge the budget for variants of a swarm that were built and calculated, but not run."""
        self.ledger.charge(count * RunSize.of_setup(model).calculation_work_s)

    def get_or_create_run(self, key: Hashable, model: Model, create: Callable[[], _Run]) -> _Run:
        """Return the run that is in memory under a key, or else create it and keep it there."""
        run: _Run = self._kept.get(key) or create()
        self._kept[key] = run
        # `_kept` holds weak references, so a run lasts only while `_latest` or evidence has it.
        self._latest.append(run)
        tasks_per_run = max(MIN_TASKS_PER_RUN, len(model.tasks))
        while len(self._latest) * tasks_per_run > MAX_KEPT_TASKS:
            self._latest.popleft()
        return run


_DIGESTS = DigestCache(lambda model: repr(model).encode())


def fingerprint_scenario(scenario: Scenario) -> bytes:
    """Return a hash of everything that affects a scenario's runs. Its thresholds do not."""
    fields = vars(scenario) | {"thresholds": None, "load": scenario.workloads}
    digests = _DIGESTS.replace_models(fields)
    return hashlib.sha256(repr(digests).encode()).digest()
