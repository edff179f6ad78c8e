"""`celery --app benchmarks.workers.plain`: a Celery app with default settings."""

import os

from celery import Celery

app = Celery("plain", broker=os.environ["REDIS_URL"], include=["benchmarks.workers.task"])
