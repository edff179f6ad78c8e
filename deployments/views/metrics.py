"""The metric history page for an artifact in an environment."""

from typing import Any

from django.http import Http404
from django.utils import timezone

from catalog.views.projects import BaseEnvironmentPage
from deployments.metrics.charts import build_charts
from deployments.metrics.series import get_deployed_periods, get_metric_series


class MetricHistoryPage(BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/metrics/<artifact>/``."""

    template_name = "deployments/metrics_history.html"

    def get_context(self) -> dict[str, Any]:
        """Chart the artifact's metrics, or return 404 if it was never deployed here."""
        artifact = self.kwargs["artifact"]
        periods = get_deployed_periods(self.environment, artifact)
        if not periods:
            raise Http404("The artifact has never been deployed to this environment.")
        return {
            **super().get_context(),
            "artifact": self.project.artifacts.get(name=artifact).display_name,
            "arrivals": periods[::-1],
            "charts": build_charts(
                get_metric_series(self.environment, periods), periods, timezone.now()
            ),
        }
