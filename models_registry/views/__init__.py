"""HTML views of the model registry app."""
