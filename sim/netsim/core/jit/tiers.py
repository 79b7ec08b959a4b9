"""Tiered compilation: a first run starts on baseline code while another process optimizes it.

Optimizing the event loop is about 15x slower than compiling it plainly, and doubles its
speed. Both versions give the same results, so `adopt_optimized_code` can change over at any call.
Worker processes find either version in the code cache.
"""

from __future__ import annotations

import atexit
import multiprocessing
import sys
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress

from netsim.core.jit import compiled
from netsim.core.jit.backend import load_llvm
from netsim.core.jit.compiled import COMPILER_LOCK, CompileJob

#: The approximate ratio of LLVM's time to optimize IR to our time to generate it.
LLVM_TO_CODEGEN_TIME_RATIO = 25
#: The end of the optimizer is polled, because on Windows Ctrl-C cannot interrupt `Thread.join`.
POLL_INTERVAL_S = 0.1

#: Receives the fraction that is compiled and the estimated seconds left.
CompileProgressCallback = Callable[[float, float], None]


class _Optimizer(threading.Thread):
    """Lets a helper process compile some modules, and stores each result as it arrives."""

    def __init__(self, modules: Mapping[CompileJob, str]) -> None:
        super().__init__(daemon=True)
        self.jobs = list(modules)
        self.helper = load_llvm().Helper(list(modules.values()))

    def run(self) -> None:
        """Receive the code. If the helper dies, the baseline code stays in use."""
        for index, object_code in self.helper.iter_results():
            self.jobs[index].store(object_code)


_optimizers: list[_Optimizer] = []


def precompile_functions(
    jobs: Iterable[CompileJob],
    on_progress: CompileProgressCallback | None = None,
    *,
    is_tiered: bool = False,
) -> None:
    """Compile, in parallel, those of the given functions that are not in the code cache yet.

    Args:
        jobs: The functions and their argument types, the most important first.
        on_progress: Called only if the caller has to wait for something.
        is_tiered: Whether to return once there is baseline code, and optimize in the background.
    """
    # A worker is killed when its work is done, so its optimizer might never fill the cache.
    is_tiered = is_tiered and multiprocessing.parent_process() is None
    with COMPILER_LOCK:
        under_way = {job for each in _optimizers for job in each.jobs} if is_tiered else set()
        missing = [job for job in jobs if job not in under_way and job.find_code() is None]
        if not missing:
            return
        start_s = time.perf_counter()
        modules = {job: job.generate_ir() for job in missing}
        codegen_s_per_char = (time.perf_counter() - start_s) / sum(map(len, modules.values()))
        hot = {job: ir for job, ir in modules.items() if job.is_hot}
        if is_tiered and hot and _start_optimizer(hot):
            baselines = (job.baseline for job in missing)
            modules = {job: job.generate_ir() for job in baselines if job.find_code() is None}
        if modules:
            _compile(modules, codegen_s_per_char, on_progress or (lambda *_: None))


def _compile(
    modules: Mapping[CompileJob, str],
    codegen_s_per_char: float,
    on_progress: CompileProgressCallback,
) -> None:
    llvm = load_llvm()
    jobs = list(modules)
    texts = list(modules.values())
    costs = list(map(llvm.estimate_compile_cost, texts))
    groups = llvm.partition_modules_across_cores(texts)
    busiest_cost = max(sum(costs[index] for index in group) for group in groups)
    expected_s = LLVM_TO_CODEGEN_TIME_RATIO * codegen_s_per_char * busiest_cost
    done_cost = 0
    on_progress(0.0, expected_s)
    for index, object_code in llvm.compile_in_parallel(texts):
        jobs[index].store(object_code)
        done_cost += costs[index]
        fraction = done_cost / sum(costs)
        on_progress(fraction, expected_s * (1 - fraction))


def _start_optimizer(modules: Mapping[CompileJob, str]) -> bool:
    """Start to compile in the background. Return False if no process can be started."""
    try:
        optimizer = _Optimizer(modules)
    except OSError:
        return False
    optimizer.start()
    _optimizers.append(optimizer)
    return True


def is_filling_cache() -> bool:
    """Return whether optimized code for later commands is still being compiled."""
    return bool(compiled.CODE_CACHE_DIR) and any(each.is_alive() for each in _optimizers)


def stop_optimizing() -> None:
    """End the helper processes. The next command takes up what they have not finished."""
    while _optimizers:
        optimizer = _optimizers.pop()
        optimizer.helper.kill()
        optimizer.join()


@atexit.register
def finish_optimizing() -> None:
    """Wait for the optimized code, or short commands would never get it. Ctrl-C ends the wait."""
    has_uncaught_exception = hasattr(sys, "last_value")
    with suppress(KeyboardInterrupt):
        while is_filling_cache() and not has_uncaught_exception:
            time.sleep(POLL_INTERVAL_S)
    stop_optimizing()
