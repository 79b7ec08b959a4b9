"""What-if questions about one scenario, which the page of `netsim serve` asks.

1. `controls` lists the settings that a user can change, and turns a change into overrides.
2. `stages` simulates a changed scenario: first roughly, for a quick answer, and then in full.

A question is a set of overrides, so the same flags reproduce its answer. The browser sends only
numbers and listed names, and so cannot name a file.
"""
