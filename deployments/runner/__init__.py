"""Scheduling of the work that deployments give to workers."""
