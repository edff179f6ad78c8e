"""Baseline policies: gates and approval rules that apply in addition to an environment's own policy."""
