"""Compliance frameworks, their controls, and the checks that evaluate them."""
