"""Process infrastructure: the cache backend, logging and the Celery beat scheduler."""
