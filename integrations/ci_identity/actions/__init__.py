"""Actions that manage OIDC trusts and exchange identity tokens."""
