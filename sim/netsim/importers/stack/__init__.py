"""Stack files: read as `docker stack` reads them, so that the file that is deployed is the one that is simulated.

1. `files` puts a stack together: `values` and `variables` read what stands in a file, `words` says what Docker refuses, `normal` gives each
   value one form, `merging` makes one stack of several files, and `notes` collects what the owner should know.
2. `translate` says it in a scenario's words, and `joined` puts these under what the scenario says itself.
3. `graph` finds who calls whom, `deploying` what keeps the stack from being deployed, `findings` what goes wrong at any load.
4. For `importing`, `sketch` guesses the rest (`entrances`, `machines`), and `writing` writes the scenario.

`override` goes the other way: advice that was tried, as a second stack file.
"""
