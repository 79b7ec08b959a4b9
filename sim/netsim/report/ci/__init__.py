"""Output for CI servers: `junit` for test views, `annotations` for SARIF and GitHub Actions."""
