"""Middleware for pages and the API."""
