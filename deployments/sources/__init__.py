"""The live state of environments outside Kubernetes, as hosts and scheduled jobs report it."""
