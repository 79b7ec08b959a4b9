"""Tools that compare netsim with real systems."""
