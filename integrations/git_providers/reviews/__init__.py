"""Read pull request reviews for the code review gate (docs/adr/0043)."""
