"""Policy and calendar checks for protected environments."""
