"""Simulated managed services and their makers' clients. Run them with `make test-managed-mlflow`."""
