"""Supported OIDC issuers, one module per CI system."""
