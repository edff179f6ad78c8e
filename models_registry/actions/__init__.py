"""State-changing operations of the model registry app."""
