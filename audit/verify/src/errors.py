"""Exceptions for failed checks and for checks that could not run."""

from __future__ import annotations


class Refused(Exception):
    """What was read contradicts itself, its signature or its format: something is wrong."""


class Absent(Exception):
    """Something that a check needs is not there: the check could not be made."""
