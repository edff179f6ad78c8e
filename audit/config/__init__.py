"""Configuration of the audit processes that run without Django."""
