"""The Django project package: settings, URLs, Celery, sign-in and pages that span apps."""

from portal.celery import app as celery_app

__all__ = ["celery_app"]
