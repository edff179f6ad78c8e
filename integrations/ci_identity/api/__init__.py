"""REST API for OIDC trusts and token exchange."""
