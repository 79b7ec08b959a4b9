"""Output for CI servers.

`junit` is for test views, and `annotations` for SARIF and GitHub Actions. `ending` describes a
command that has no result.
"""
