"""Audit log pages: filtering, search, event details and proofs."""
