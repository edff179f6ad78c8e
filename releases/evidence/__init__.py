"""Uploading, storing, replacing and displaying evidence reports."""
