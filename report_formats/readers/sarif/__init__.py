"""Readers for SARIF logs and GitLab security reports."""
