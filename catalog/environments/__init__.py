"""Environment names and the promotion order."""
