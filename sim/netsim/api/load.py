"""The public `load` function."""

from netsim.analysis.loading import load

__all__ = ["load"]
