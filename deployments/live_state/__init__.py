"""The versions deployed to each environment, and rollback candidates."""
