"""What the names and patterns in a policy match, and which of them are mistakes."""
