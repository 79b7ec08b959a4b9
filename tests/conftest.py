"""Settings for all tests: the suites, deterministic examples, only verdicts, one compilation."""

from __future__ import annotations

import faulthandler
import gc
import os
import sys
from collections.abc import Generator, Iterator
from pathlib import Path
from unittest import mock

import numpy as np
import pytest
from hypothesis import settings

from tests import answers, suites
from tests.cpu_times import CpuTimes
from tests.resume import PassedTests
from tests.run_limit import RunLimit

# The searches are slow, so tests that need them request an effort explicitly.
os.environ.setdefault("NETSIM_EFFORT", "verdict")
# The test workers already use all cores.
os.environ.setdefault("NETSIM_JOBS", "1")
# Tests of the simulator must simulate.
os.environ["NETSIM_NO_CACHE"] = "1"
# Terminal output wraps at this width, also in the commands that tests start.
os.environ["COLUMNS"] = "100"

# Deadlines are off, because compilation and busy machines make timings unpredictable.
settings.register_profile("netsim", deadline=None, derandomize=True)
settings.load_profile("netsim")

_run_limit = RunLimit()
_MODULE_TIMEOUT_S = pytest.StashKey[float]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options with which `.ci/full` and `.ci/engine` run their jobs."""
    group = parser.getgroup("netsim")
    group.addoption("--job", action="append", choices=suites.JOBS, help="run its `full` tests")
    group.addoption("--gate", action="store_true", help="run only the fixed sample of `full` cases")
    group.addoption("--passed", type=Path, help="skip the tests in this file, and add new passes")
    group.addoption("--cpu-times", type=Path, help="write the CPU time of each test to this file")


def pytest_configure(config: pytest.Config) -> None:
    """Apply those options."""
    config.pluginmanager.register(CpuTimes(config.getoption("cpu_times")))
    if config.getoption("job"):
        config.option.markexpr = "full"
    if file := config.getoption("passed"):
        is_worker = hasattr(config, "workerinput")
        config.pluginmanager.register(PassedTests(file, records=not is_worker))
    if _is_default_suite(config):
        _use_baseline_code(config)
        # A timer for each test would take as long as most of these tests.
        config.stash[_MODULE_TIMEOUT_S] = config.option.timeout
        config.option.timeout = 0
        # A tiny run touches little of its tables, and Linux would clear 2 MiB for each part.
        os.environ.setdefault("NUMPY_MADVISE_HUGEPAGE", "0")
    gc.disable()  # Collecting the tests creates a million objects, and frees almost none.


def _is_default_suite(config: pytest.Config) -> bool:
    return config.option.markexpr == "not slow"


def _use_baseline_code(config: pytest.Config) -> None:
    """Leave the engine unoptimized. Optimizing takes several times as long as all tiny runs."""
    from netsim.core.jit.compiled import CompileJob

    is_hot = CompileJob.is_hot.fget

    def is_hot_test_code(job: CompileJob) -> bool:
        return is_hot(job) and not job.function.__module__.startswith("netsim.")

    patch = pytest.MonkeyPatch()
    patch.setattr(CompileJob, "is_hot", property(is_hot_test_code))
    config.add_cleanup(patch.undo)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not import a module that has no test of the selected suite or job."""
    if not collection_path.match("test_*.py"):
        return None
    if jobs := config.getoption("job"):
        file = collection_path.relative_to(config.rootpath).as_posix()
        return None if any(suites.can_have_tests_of_job(file, job) for job in jobs) else True
    is_skipped = _is_default_suite(config) and suites.has_only_long_tests(collection_path)
    return True if is_skipped else None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Let every other worker collect backward, so that it compiles other modules to bytecode.

    Workers that go in the same order each compile every module of a fresh checkout.
    """
    report = yield
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    if worker % 2 == 1 and isinstance(collector, pytest.Directory):
        report.result.reverse()
    return report


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Give all workers the same order, and keep only the tests of the selected jobs and sample."""
    items.sort(key=lambda item: (not item.nodeid.startswith(suites.LONGEST), item.path))
    if jobs := config.getoption("job"):
        items[:] = [item for item in items if suites.find_job(item.nodeid) in jobs]
    if config.getoption("gate"):
        long_ids = [item.nodeid for item in items if item.get_closest_marker("full")]
        left_out = set(long_ids) - suites.choose_gate_cases(long_ids, suites.read_failed_before())
        items[:] = [item for item in items if item.nodeid not in left_out]


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes() -> None:
    """Compile the engine once, in parallel, before the test workers start."""
    from netsim.simulation.runner.precompile import precompile_engine

    precompile_engine(everything=True)


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem() -> Generator[None, object, object]:
    """Assign the cases of each test function to their suites, before `-m` or an ID selects any."""
    collected = yield
    if isinstance(collected, list):
        suites.mark_suites(collected)
    return collected


def pytest_collection_finish() -> None:
    """Collect garbage as rarely as the command does, and skip the modules and tests."""
    from netsim.core.process_pool import GC_THRESHOLDS

    gc.freeze()
    gc.set_threshold(*GC_THRESHOLDS)
    gc.enable()


@pytest.fixture(autouse=True, scope="session")
def share_answers(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Give all workers one folder for the default answers."""
    folder = tmp_path_factory.getbasetemp()
    answers.share_in(folder.parent if "PYTEST_XDIST_WORKER" in os.environ else folder)


@pytest.fixture(autouse=True, scope="session")
def limit_runs() -> Iterator[None]:
    """Fail a default test that starts more than a few runs, itself or through its fixtures."""
    from netsim.simulation.run import SimulationRun

    start = SimulationRun.__init__

    def start_within_limit(*args: object, **options: object) -> None:
        _run_limit.count_run()
        start(*args, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SimulationRun, "__init__", start_within_limit)
        yield


@pytest.fixture(autouse=True, scope="module")
def freeze_survivors() -> None:
    """Spare later collections the imports, compiled code and cached values of earlier modules.

    netsim collects garbage between answers, which would take up to a second each time.
    """
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True, scope="module")
def limit_time(pytestconfig: pytest.Config) -> Iterator[None]:
    """End the process if a module of the default suite hangs, even in compiled code."""
    if timeout_s := pytestconfig.stash.get(_MODULE_TIMEOUT_S, 0):
        faulthandler.dump_traceback_later(timeout_s, exit=True, file=sys.__stderr__)
    yield
    faulthandler.cancel_dump_traceback_later()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Start to count the runs of a test."""
    _run_limit.reset(applies=item.get_closest_marker("slow") is None)


@pytest.fixture
def fixed_timer_phases(monkeypatch: pytest.MonkeyPatch) -> None:
    """Start the load balancer's checks with the warm-up, and the autoscalers' timers after it."""
    monkeypatch.setattr(
        "netsim.simulation.coupling.lb_health_checks.LoadBalancerHealthChecks.draw_phase_ps",
        lambda self, node: -self.scenario.warmup_ps,
    )
    monkeypatch.setattr(
        "netsim.simulation.controlplane.managers.autoscale.Autoscaler.draw_first_evaluation_ps",
        lambda self, service, interval_ps: interval_ps,
    )


@pytest.fixture
def fixed_backend_order(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make every node list the initial tasks as if they had started one by one, in slot order."""
    monkeypatch.setattr(
        "netsim.simulation.dataplane.setup.flow_tables.ConntrackAndIpvsRegistry._draw_order",
        lambda self, copies: np.arange(copies.initial_count),
    )


@pytest.fixture
def run_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Turn on an empty cache of runs in this process, and return its folder."""
    monkeypatch.delenv("NETSIM_NO_CACHE")
    monkeypatch.setattr("netsim.simulation.runner.cache.get_cache_root", lambda: str(tmp_path))
    return tmp_path / "runs"


@pytest.fixture(autouse=True)
def reuse_runs(request: pytest.FixtureRequest) -> Iterator[None]:
    """Let the long tests of `analysis` share their runs, also with later sessions."""
    if not suites.can_reuse_runs(request.node):
        yield
        return
    folder = str(request.config.rootpath / "out" / "ci")
    with (
        mock.patch.dict(os.environ, NETSIM_NO_CACHE=""),
        mock.patch("netsim.simulation.runner.cache.get_cache_root", lambda: folder),
    ):
        yield


@pytest.fixture
def ideal_shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the file of a scenario, and calculate all runs instead of simulating them."""
    from tests.analysis import ideal_swarm

    ideal_swarm.replace_simulator(monkeypatch)
    return ideal_swarm.write_shop(tmp_path)


@pytest.fixture
def range_of_guesses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Search for the max load and its range, as if the user had given one of the CPU times."""
    monkeypatch.setattr("netsim.scenario.unknowns._are_all_cpu_times_assumed", lambda _: False)


@pytest.fixture
def only_thresholds() -> Iterator[None]:
    """End each answer after its thresholds, which still get the runs of its effort."""
    from netsim.analysis.answer import plan

    with mock.patch.object(plan, "STEPS", (plan.THRESHOLDS,)):
        yield


@pytest.fixture
def only_max_load() -> Iterator[None]:
    """End each answer after the max load and its range, which the later steps do not change."""
    from netsim.analysis.answer import plan

    steps = plan.THRESHOLDS, plan.GUESSES, plan.MAX_LOAD, plan.CAPACITY_RANGE
    with mock.patch.object(plan, "STEPS", steps):
        yield


@pytest.fixture
def only_until_matrix() -> Iterator[None]:
    """End each answer after the failure matrix, without recommendations for it or for headroom."""
    from netsim.analysis.answer import plan

    kept = plan.PRESENT_PROBLEMS, plan.OTHER_VALUES
    steps = [each for each in plan.STEPS if each not in plan.CHANGE_STEPS or each in kept]
    with mock.patch.object(plan, "STEPS", steps):
        yield
