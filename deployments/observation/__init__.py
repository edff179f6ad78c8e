"""Watch Kubernetes targets and record changes to their live state."""
