"""Health checks for the system status page. Each module in ``groups`` defines one section."""
