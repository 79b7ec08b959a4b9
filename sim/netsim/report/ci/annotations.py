"""SARIF and GitHub annotations."""

from netsim.results.source_locations import github_command, github_commands, sarif_text

format_github_command = github_command
render_github_annotations = github_commands
render_sarif = sarif_text
