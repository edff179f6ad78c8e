"""The notifier process and its background jobs."""
