"""The metric history of an artifact in an environment."""
