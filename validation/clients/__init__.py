"""Compares the reaction of real proxies and client libraries to failures with the model."""
