"""What a packet meets between two endpoints, before any clock runs.

`reach` says by which network and balancer a target is reached, `paths` puts the drivers' stages in order, `walk` goes from node to node and knows cards,
fabric and offloads; `stage` is one thing that is met, with its cost from a `profile`. `trace` shows it all to a person.
"""
