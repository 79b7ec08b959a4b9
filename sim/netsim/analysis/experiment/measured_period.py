"""Lets the run of an event go on into a measured period, which shows the state that it leaves.

The watch opens another window whenever one misses a threshold, so its last one is better than the
average. The measured period begins once the watch is done, and counts whatever it shows.
"""

from __future__ import annotations

from dataclasses import dataclass

from netsim.analysis.experiment.recovery_watch import RecoveryWatch
from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.measurement.window import Window
from netsim.simulation.run import SimulationRun


@dataclass
class MeasuringWatch:
    """Ends a run after a watch would, and a further period. That becomes its tail.

    Attributes:
        watch: Decides when the event is over.
        length_s: The measured period. A short one is enough if the run has been cut short.
    """

    watch: RecoveryWatch
    length_s: int
    _period: Window | None = None

    def __call__(self, run: SimulationRun, *, is_changing: bool = False) -> bool:
        """Return whether to end a run now."""
        if self._period:
            return run.env.now_ps >= self._period.until_ps
        if not self.watch(run, is_changing=is_changing):
            return False
        plane = run.data_plane
        if plane is None:
            return True
        quiet_s = self.watch.schedule.quiet_s
        length_s = min(quiet_s, self.length_s) if run.cut_short_by else self.length_s
        self._period = run.window = Window(plane.memory, plane.accounting, length_s * PS_PER_S)
        return False
