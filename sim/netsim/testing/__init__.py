"""Tools for testing network drivers and IPVS schedulers, including third-party ones.

- `drivers`: `DriverContract`, the tests that every network driver must pass.
- `ipvs`: replays traces of a real kernel's IPVS. It uses `ipvs_service`, a Python interface to the
  schedulers, and `ipvs_tables` for traces that depend on time.
"""

from netsim.testing.drivers import DriverContract, installed

__all__ = ["DriverContract", "installed"]
