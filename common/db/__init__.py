"""Helpers for hand-written SQL."""
