"""Readers for Evidently reports."""
