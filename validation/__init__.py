"""Tools that compare netsim with real systems."""

import os

os.environ["NETSIM_NO_CACHE"] = "1"  # They test the simulator, not what it has stored.
