"""The unit of simulated time. The engines count time in integer picoseconds."""

from __future__ import annotations

PS_PER_NS = 1_000
PS_PER_US = 1_000_000
PS_PER_MS = 1_000_000_000
PS_PER_S = 1_000_000_000_000
#: A time later than any in a simulation. Its negative stands for "long ago".
NEVER_PS = 1 << 62
