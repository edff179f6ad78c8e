"""Readers for test coverage formats."""
