"""OIDC authentication for CI jobs: a job exchanges its identity token for a 15-minute API token."""
