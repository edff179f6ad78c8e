"""Client interfaces for Kubernetes and KServe, and their implementations."""
