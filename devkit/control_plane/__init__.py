"""A local Kubernetes control plane that uses the real binaries and a simulated node."""
