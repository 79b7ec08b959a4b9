"""What can break. A kind of fault is one class, which nothing else names; `kind.Kind` says what it has to hold.

1. `registry` finds the classes of all modules here: `hosts`, `links`, `processes`, `supplies`, `wear`.
2. Their fields are the words of a scenario (`netsim.scenario.schema.fault_spec`), and ``check`` adds what is wrong with them.
3. When its time has come, the control plane runs ``strike``: the fault begins, waits for its end, and mends.
4. ``told`` is its name in the result.
"""

import netsim.scenario  # noqa: F401  whose form of a fault is made of these classes: so either may be imported first
