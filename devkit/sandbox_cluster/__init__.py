"""A small simulated Kubernetes API server for the demo and the tests.

It implements a subset of the API, but that subset behaves like a real API server:
``tests/contract`` runs against both.

The server runs in its own process and does not depend on Django or Gatehouse.
"""
