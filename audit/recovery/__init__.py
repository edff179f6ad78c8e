"""Recover the log after a database restore, by importing lost entries or opening a new log."""
