"""Local development tools: the launcher, sandbox cluster and demo. Not in the production image."""
