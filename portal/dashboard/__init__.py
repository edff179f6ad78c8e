"""The dashboard: a grid of projects and environments, as a page and in the API."""
