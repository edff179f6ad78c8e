"""Gatehouse as a customer meets it: an empty installation, unedited presets, a browser and a terminal.

Write the steps as the manual would (see `tests.support.manual_reader`). Journeys import nothing from
Gatehouse, and use no factories or demo data.
"""
