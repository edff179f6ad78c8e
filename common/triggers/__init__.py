"""Clients that start a run in a CI system or another tool, for deployments and retraining."""
