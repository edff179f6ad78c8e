"""Settings for the three audit libraries, configured as their documentation recommends."""

import os

import dj_database_url

SECRET_KEY = os.environ["SECRET_KEY"]
USE_TZ = True
_OWNER = os.environ.get("GATEHOUSE_DB_ROLE") == "owner"
_URL = os.environ["DATABASE_OWNER_URL" if _OWNER else "DATABASE_URL"]
DATABASES = {"default": dj_database_url.parse(_URL, conn_max_age=600)}
INSTALLED_APPS = [
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "auditlog",
    "simple_history",
    "pgtrigger",
    "pghistory",
    "benchmarks.peers.flat",
    "benchmarks.peers.tracked",
]
