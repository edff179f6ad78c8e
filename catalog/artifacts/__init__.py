"""Authors and commits of artifact versions."""
