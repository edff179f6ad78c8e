"""The Jobs and pods that deployments have started: migrations and Helm hooks. Also chart tests."""

from datetime import timedelta
from typing import Final

from django.db.models import Q
from django.utils import timezone

from deployments.executors.kubernetes.jobs import JOBS_KEY
from deployments.models import Deployment, DeploymentStep
from releases.state_history.reader import select_last_success

RECENT_DEPLOYMENTS: Final = 50
JOB_LIFETIME: Final = timedelta(days=1)
"""How long after the end of its deployment a Job is still expected."""


def get_deployment_jobs(environment_id: int) -> frozenset[tuple[str, str, str]]:
    """Return the kind, name and image of each Job or pod that a recent deployment started. One query."""
    recent = Deployment.objects.filter(environment=environment_id)[:RECENT_DEPLOYMENTS]
    steps = DeploymentStep.objects.filter(
        Q(finished_at=None) | Q(finished_at__gt=timezone.now() - JOB_LIFETIME),
        deployment__in=recent.values("pk"),
        record__has_key=JOBS_KEY,
    )
    return frozenset(
        (kind, name, image)
        for record in steps.values_list("record", flat=True)
        for kind, name, image in record[JOBS_KEY]
    )


def get_deployed_test_images(environment_id: int) -> frozenset[str]:
    """Return the references in the ``helm test`` hooks of the deployed chart. One query."""
    lists = select_last_success(environment_id).values_list(
        "change_request__dry_run__diff__test_images",
        "change_request__imported__source__test_images",
    )
    return frozenset(image for images in lists.first() or () for image in images or ())
