"""A team of four plays 19 incidents. `tests/cluster/test_incidents.py` repeats those for Kubernetes."""
