"""Erase the comments that a user wrote when reporting results or stopping deployments."""

from audit.models import Event
from audit.privacy.erasers import ErasureResult
from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.models import User
from deployments.audit_events import DeploymentEvent
from deployments.models import Deployment, DeploymentStep, StepType, Stop


def erase(user: User) -> ErasureResult:
    """Erase the user's comments and keep the results."""
    events = Event.objects.filter(
        actor=user.pseudonym, type=str(DeploymentEvent.ATTESTED)
    ).values_list("facts__object__id", flat=True)
    # Events written directly to the database may hold any ID. An invalid one must not stop the
    # erasure.
    attested = [event for event in events if type(event) is int]
    deployments = Deployment.objects.filter(pk__in=attested)
    steps = DeploymentStep.objects.filter(deployment__in=deployments, verb=StepType.ATTEST)
    erased_count = steps.exclude(sentence=ERASED_PLACEHOLDER).update(sentence=ERASED_PLACEHOLDER)
    deployments.exclude(reason="").update(reason=ERASED_PLACEHOLDER)
    stops = Stop.objects.filter(stopped_by=user).exclude(reason=ERASED_PLACEHOLDER)
    return ErasureResult(
        {"attestations": erased_count, "reasons for stops": stops.update(reason=ERASED_PLACEHOLDER)}
    )
