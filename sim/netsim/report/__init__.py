"""Turns typed results into text for people and for CI systems. No other package words a result.

Read the parts in this order:

1. `messages` is the catalog with the English wording of every `Message`.
2. `presentation` words the result of a run once, for all output formats. `hostnames` replaces
   netsim's node names with the user's own.
3. `text` renders the terminal output and Markdown, `ci` renders JUnit XML, SARIF and GitHub
   annotations, and `html` renders the dashboards from the files in `templates`.
4. `save` writes all files of a run.
"""
