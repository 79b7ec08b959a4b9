"""Plain text and Markdown for the command line.

`layout` has the tables and sections that all commands share. `run_sections` builds the content of
a run's report, which `terminal` and `markdown` lay out. The other modules are named after the
command whose result they render.
"""
