"""Tools for testing network drivers and IPVS schedulers, including third-party ones.

- `drivers`: `DriverContract`, the tests that every network driver must pass.
- `ipvs_service`: `SchedulerHarness`, which calls a scheduler from Python.
"""

from netsim.testing.drivers import DriverContract, installed
from netsim.testing.ipvs_service import SchedulerHarness

__all__ = ["DriverContract", "SchedulerHarness", "installed"]
