"""Supplies single runs, and counts what they cost.

A run comes from memory if it is still there, or else from the cache on disk, or else from the
simulator. Each distinct run is bid for once, wherever it comes from, so that no decision depends on
what happens to be cached.

Most of a large run is the counters of its resources, tasks and workloads. Before each new run, they
are paged out to a temporary file (`core/paging.py`). A step that reads them gets a copy, so it must
not change a record.
"""

from __future__ import annotations

import hashlib
import math
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Sequence, Sized
from dataclasses import InitVar, dataclass, field, replace
from functools import partial
from typing import Any, NamedTuple, TypeVar, cast
from weakref import WeakValueDictionary

from netsim.analysis.experiment.allowances import Allowances, load_allowances
from netsim.analysis.experiment.bids import Bid, Outcome
from netsim.analysis.experiment.effort import Budget
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.scheduler import Scheduler
from netsim.core.digests import DigestCache
from netsim.core.errors import Interrupted, NetsimError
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
from netsim.simulation.runner.workload_size import estimate_workload_size

#: The latest runs are kept even if no evidence refers to them, up to this many tasks in total.
MAX_KEPT_TASKS = 20_000
#: A run of a smaller swarm counts as this many tasks.
MIN_TASKS_PER_RUN = 200
#: A run with this many resources leaves about 2 MB behind. Fewer are not worth a file.
MIN_PAGED_RESOURCES = 300

_Run = TypeVar("_Run", RunRecord, CaseRun)
_Item = TypeVar("_Item")
_Result = TypeVar("_Result")


class NoRunError(NetsimError):
    """A run was not simulated, because the time for a precision is up."""


class Order(NamedTuple):
    """One run of a job.

    Attributes:
        key: Equal for orders that give the same record.
        job: The job.
        run_index: The index of the run.
        estimate_s: Returns its expected work.
        is_late: Returns True to give it up.
    """

    key: Hashable
    job: SimulationJob
    run_index: int
    estimate_s: Callable[[], float]
    is_late: Callable[[], bool] = lambda: False


@dataclass
class RunStore:
    """The runs of one command, with the means to simulate more and the totals of their cost.

    Attributes:
        executor: Where the runs are simulated.
        allowances: The sizes of experiments.
        seed: The seed that all experiments share, so that they differ only by their changes.
        engine: The simulation engine.
        stop: Returns True to interrupt.
        on_progress: Called regularly while a run is simulated.
        cache: Where runs are kept between commands.
        fitted_size: The number of jobs is fitted again to a swarm with more nodes and tasks.
        budget: Where the scheduler ends.
        runs: The distinct runs so far.
        events: Their events.
    """

    executor: Executor = field(default_factory=Executor)
    allowances: Allowances = field(default_factory=load_allowances)
    seed: int = 1
    engine: str = "fast"
    stop: Callable[[], bool] = lambda: False
    on_progress: Callable[[], None] = lambda: None
    cache: RunCache | None = None
    fitted_size: float = math.inf
    budget: InitVar[Budget | None] = None
    runs: int = 0
    events: int = 0

    def __post_init__(self, budget: Budget | None) -> None:
        """Start without models and runs."""
        self.models = ModelCache()
        self.scheduler = Scheduler(self.executor, budget or Budget())
        self._kept = WeakValueDictionary[Hashable, Any]()
        self._latest = deque[object]()
        self._paid = set[Hashable]()
        self._pager = Pager()

    def map(self, decide: Callable[[_Item], _Result], items: Iterable[_Item]) -> list[_Result]:
        """Return `decide` of each item. The experiments of all items are simulated side by side."""
        return self.scheduler.map(decide, list(items))

    def set_need(self, need: Need, after_s: float = 0.0) -> None:
        """Say how urgent the runs of the current figure are, after some more work."""
        self.scheduler.set_need(need, after_s)

    def estimate_run_work_s(self, experiment: Experiment) -> float:
        """Return the expected work of one run of an experiment without an event.

        Raises:
            ScenarioError: The experiment is not a valid scenario.
        """
        scenario = experiment.build()
        model = self.models.get(scenario)
        if experiment.length:
            length_ps = scenario.warmup_ps + scenario.duration
            events = experiment.length.events_per_ps * experiment.request_factor * length_ps
        else:
            events = estimate_workload_size(model)["event"]
        return RunSize.of_setup(model).with_steady_load(events).work_s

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

    def fetch_run(self, order: Order, likely: Sequence[Order] = ()) -> RunRecord:
        """Return a run once the scheduler has room for it. Every run starts here.

        Args:
            order: The run.
            likely: Those that will probably follow, which idle workers may start.

        Raises:
            Interrupted: `stop` returned True before the run had finished.
            NoRunError: `order.is_late` returned True before the run had finished.
            OutOfBudget: The run does not fit.
        """
        if order.key in self._paid:  # It has only left the memory.
            return cast("RunRecord", self._simulate(order, math.inf).value)
        following = [self._bid_for(each) for each in likely if each.key not in self._paid]
        record: RunRecord = self.scheduler.ask(self._bid_for(order)._replace(likely=following))
        if order.key not in self._paid:  # Another figure may have waited for the same run.
            self._paid.add(order.key)
            self.runs += 1
            self.events += record.events
        return record

    def _bid_for(self, order: Order) -> Bid:
        return Bid(order.key, order.estimate_s(), partial(self._simulate, order))

    def _simulate(self, order: Order, cap_s: float) -> Outcome:
        """Take a run from the cache on disk, or else simulate it."""

        def should_stop() -> bool:
            self.on_progress()
            return self.stop() or order.is_late()

        self.page_out()
        job = order.job._replace(max_work_s=cap_s)
        simulate = partial(simulate_replication, job, order.run_index, self.executor, should_stop)
        if self.cache and not should_stop():
            record = self.cache.get(job, order.run_index, simulate)
        else:
            record = simulate()
        if record:
            work_s = measure_run(job.model, record).work_s
            return Outcome(self._page_record(record), work_s)
        if self.stop():
            raise Interrupted
        if order.is_late():
            raise NoRunError
        return Outcome(None, math.inf)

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

    def count_calculations(self, model: Model, count: int) -> None:
        """Bid for variants of a swarm that are built and calculated, but not run.

        Raises:
            OutOfBudget: They do not fit.
        """
        self.count_work(count * RunSize.of_setup(model).calculation_work_s)

    def count_work(self, work_s: float) -> None:
        """Bid for some work that is no run."""
        if work_s:
            self.scheduler.ask(Bid(object(), work_s))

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
