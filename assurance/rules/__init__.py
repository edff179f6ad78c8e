"""Compliance rules that apply to every change, each defined once.

Controls, evidence packs and the nightly reconciliation all use these definitions. The standalone
``gatehouse_verify.py`` has its own copy of the titles and event types, which a test compares.

The ``releases`` app enforces the rules before deployment. This package verifies them afterward,
from the records alone.
"""
