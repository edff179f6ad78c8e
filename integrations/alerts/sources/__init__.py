"""Alert source types. Each module defines ``SOURCE``."""
