"""Hostile input, made from real input: ``python -m tools.fuzz FILE... --seconds 60 --out FOLDER``.

A file goes through these modules: `words` knows what the schema allows, `mutations` changes the file, `judging` gives it to netsim in a
process of its own and looks at what comes back, and `shrinking` takes away what a fault does not need.
"""
