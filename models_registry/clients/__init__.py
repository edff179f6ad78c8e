"""The model registry client interface and its MLflow implementation."""
