"""Checks of a scenario that involve more than one value.

`validate.validate_scenario` runs all checks; there is one module for each section of a scenario.
The checks report to a `collector.ProblemCollector`. `schema_errors` and `partial` deal with values
that the schema has rejected, and `file_kind` and `compose_hints` recognize common mistakes.
"""
