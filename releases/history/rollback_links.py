"""Links to the rollback dialog."""

from typing import Final

from django.urls import reverse

from catalog.models import Environment

DEFAULT_STATE: Final = "default"


def get_rollback_url(environment: Environment, to: str = DEFAULT_STATE) -> str:
    """Return the environment's page with the dialog open, optionally for the state after a request."""
    page = reverse("deployments:environment", args=[environment.project.slug, environment.name])
    return f"{page}?rollback={to}"
