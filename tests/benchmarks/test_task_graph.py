"""The computed time of a command's tasks, against schedules that were worked out by hand."""

from __future__ import annotations

import pytest

from benchmarks.task_graph import Branch, Work, compute_elapsed_s


@pytest.mark.parametrize(("workers", "elapsed_s"), [(1, 34), (2, 24), (8, 16)])
def test_tasks_share_the_workers_and_one_main_process(workers: int, elapsed_s: float) -> None:
    main = Work("main", "", 1)
    task = Work("worker", "", 10)
    root: Branch = [main, [[task, main], [task, main], [task, main]]]

    assert compute_elapsed_s(root, workers, startup_s=2) == elapsed_s
