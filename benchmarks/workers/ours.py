"""`celery --app benchmarks.workers.ours`: Gatehouse's Celery app."""

from portal.celery import app

app.conf.include = ["benchmarks.workers.task"]
