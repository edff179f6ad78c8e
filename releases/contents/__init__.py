"""The versions, commits and authors that a release brings to an environment."""
