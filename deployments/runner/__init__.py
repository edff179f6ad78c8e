"""Worker entry points for deployments, and their scheduling."""
