"""Compare each section of a file with the database, and call the actions that close the gap."""
