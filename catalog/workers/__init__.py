"""Infrastructure for Celery workers."""
