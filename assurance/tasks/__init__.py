"""Celery tasks for controls, evidence packs, privacy and log verification."""

from assurance.tasks import controls as controls
from assurance.tasks import packs as packs
from assurance.tasks import privacy as privacy
from assurance.tasks import verification as verification
