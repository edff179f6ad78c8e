"""User and service accounts: lookup, passwords and API tokens."""
