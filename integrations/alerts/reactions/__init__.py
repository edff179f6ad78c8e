"""Automatic reactions apply only to the subject of an alert, and only while its cause lasts."""
