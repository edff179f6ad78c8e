"""The standalone verifier: a single file that auditors run without Gatehouse."""
