"""Executors, which deploy to a kind of target. Each one is a subpackage.

A subpackage's ``executor.py`` defines an ``EXECUTOR``, which ``registry`` discovers.
"""
