"""API for audit streaming destinations."""
