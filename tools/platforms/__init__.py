"""Helpers of `.ci/platforms` and `.ci/versions`."""
