"""Celery tasks for the audit log."""

from audit.tasks import looking_after as looking_after
from audit.tasks import searching as searching
