"""The metric history page for an artifact in an environment."""

from typing import Any

from django.http import Http404
from django.utils import timezone

from catalog.views.projects import EnvironmentPart
from deployments.measured.courses import arrivals_of, courses_of
from deployments.measured.drawn import HEIGHT, WIDTH, charts_of


class MeasuredPage(EnvironmentPart):
    """``/projects/<slug>/environments/<name>/metrics/<artifact>/``."""

    template_name = "deployments/measured.html"

    def context(self) -> dict[str, Any]:
        """Chart the artifact's metrics, or return 404 if it was never deployed here."""
        artifact = self.kwargs["artifact"]
        periods = arrivals_of(self.environment, artifact)
        if not periods:
            raise Http404("The artifact has never been deployed to this environment.")
        return {
            **super().context(),
            "artifact": artifact,
            "arrivals": periods[::-1],
            "charts": charts_of(courses_of(self.environment, periods), periods, timezone.now()),
            "width": WIDTH,
            "height": HEIGHT,
        }
