"""Mechanisms shared by all apps. Defines no tables and imports no app."""
