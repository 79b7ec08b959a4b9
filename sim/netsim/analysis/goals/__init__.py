"""What a swarm must achieve, and the one test of whether it does.

Begin with `goal`. `spares` has the experiments on the loss of nodes, zones and spines.
"""
