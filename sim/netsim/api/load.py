"""The public `load` function."""

from netsim.analysis.inputs.loading import load

__all__ = ["load"]
