"""Protected environments: changes that could weaken one need a second person."""
