"""Pages for OIDC trusts."""
