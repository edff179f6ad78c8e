"""Celery tasks for the audit log."""

from audit.tasks import maintenance as maintenance
from audit.tasks import search_index as search_index
