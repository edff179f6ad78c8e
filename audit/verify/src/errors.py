"""Exceptions for failed checks and for checks that could not run."""

from __future__ import annotations


class CheckFailed(Exception):
    """A check failed: the input contradicts itself, its signature or its format."""


class MissingInput(Exception):
    """A check could not run because a required input is missing."""
