"""The pydantic models that define `result.json`."""
