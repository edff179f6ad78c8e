"""The manual executor, for environments that Gatehouse cannot access."""
