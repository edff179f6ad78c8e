"""Offline verification of signed reports and attestations."""
