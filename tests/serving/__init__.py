"""Journeys that check which model serves. Run them with `make test-serving`."""
