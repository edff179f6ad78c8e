"""Requests to erase personal data."""
