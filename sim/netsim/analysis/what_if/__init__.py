"""What-if questions about one scenario, which the page of `netsim serve` asks.

1. `controls` lists the settings that a user can change, and reads what was typed into each.
2. `changes` turns that into overrides, and those into a patch.
3. `state` holds all changes, and drops those that the file has taken or overruled.
4. `stages` simulates a changed scenario: first roughly, for a quick answer, and then in full.

A question is a set of overrides, so the same flags reproduce its answer.
"""
