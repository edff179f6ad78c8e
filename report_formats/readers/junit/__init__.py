"""Reader for JUnit XML."""
