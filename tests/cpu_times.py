"""A pytest plug-in that reports the CPU time of the tests. It never fails one."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

LISTED_TESTS = 10


def _read_cpu_s() -> float:
    """Return the CPU time of this process, and of the children that it has waited for."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


class CpuTimes:
    """Adds up each test's setup, call and teardown.

    A shared fixture counts for the first test that needs it. A child process counts for the test in
    which it is waited for, and on Windows not at all.

    Args:
        file: Gets the seconds and the ID of every test, the dearest first.
    """

    def __init__(self, file: Path | None) -> None:
        self._file = file
        self._read_s = 0.0
        self._cpu_s = Counter[str]()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self) -> None:
        self._read_s = _read_cpu_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        earlier_s, self._read_s = self._read_s, _read_cpu_s()
        report.cpu_s = self._read_s - earlier_s  # A worker sends all attributes of a report.
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._cpu_s[report.nodeid] += getattr(report, "cpu_s", 0)  # A crashed worker sends none.

    def pytest_terminal_summary(
        self, terminalreporter: pytest.TerminalReporter, config: pytest.Config
    ) -> None:
        if not self._cpu_s or hasattr(config, "workerinput"):
            return
        lines = [f"{cpu_s:8.2f} s  {test}" for test, cpu_s in self._cpu_s.most_common()]
        if self._file:
            self._file.write_text("\n".join(lines) + "\n", encoding="utf-8")
        if config.get_verbosity() >= 0:
            total = f"CPU time: {self._cpu_s.total():.1f} s in {len(lines):,} tests"
            terminalreporter.write_sep("=", total)
            terminalreporter.write_line("\n".join(lines[:LISTED_TESTS]))
