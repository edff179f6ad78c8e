"""Clearance: the one decision that a change request may be deployed right now."""

from releases.clearance.check import Clearance, check_clearance

__all__ = ["Clearance", "check_clearance"]
