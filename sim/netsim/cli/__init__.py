"""The command line: one module for each command, named as it is.

1. `main` knows the commands, and calls the function ``command`` of the one that was asked for.
2. That reads its options (`common`; `live` for those that ask a running swarm), and only then imports what does the work, so that help is fast.
3. While it works, `progress` says how far it is, on standard error.
4. It prints the answer (a run's is `summary`), and `ci` writes what build servers get.
5. It ends with an exit code of `common.Code`; `common.explain` makes a message and such a code of whatever was raised.
"""
