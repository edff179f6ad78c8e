"""Celery apps that run the same task with Gatehouse's settings and with Celery's defaults."""
