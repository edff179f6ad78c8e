"""The Kubernetes executor: applies changes, waits for the rollout and verifies digests."""
