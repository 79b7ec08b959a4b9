"""The ci package."""
