"""Git provider adapters. Each module defines ``FORGE``."""
