"""Readers for the file formats of individual tools, grouped by evidence kind."""
