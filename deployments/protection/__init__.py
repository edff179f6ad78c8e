"""Reviews of deployment target changes in protected environments."""
