"""Compares netsim with real servers, proxies, pools and links that lose capacity under load.

1. `cases` reads the tables of cases, and `draw` generates further ones.
2. `configs` has the commands and configuration files of the programs.
3. `predict` describes a case to netsim and simulates it.
4. `trial` runs a case on the real programs, or in a real `swarm`, under the `load`.
5. `grading` summarizes the requests of either side, and decides whether they agree.
"""
