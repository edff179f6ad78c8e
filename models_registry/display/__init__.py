"""Sections of the model version page."""
