"""Tokens that versions before 0.6.0 accepted as the names of secrets."""
