"""Read-only data and presentation logic for the change request page."""
