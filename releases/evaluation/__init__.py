"""Evaluation of a change request against its policy."""
