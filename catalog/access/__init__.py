"""Access rules: project permissions, delegates and authority over accounts."""
