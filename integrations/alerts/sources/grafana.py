"""Alerts from a Grafana webhook contact point (payload version 1).

https://grafana.com/docs/grafana/latest/alerting/configure-notifications/manage-contact-points/integrations/webhook-notifier/
"""

from collections.abc import Mapping
from typing import Any, Final

from integrations.alerts.sources.alertmanager import Alertmanager


class Grafana(Alertmanager):
    """Uses Alertmanager's format, with added panel and dashboard links."""

    name = "grafana"
    title = "Grafana"
    help = (
        "Add a Webhook contact point with the URL {address}. Set the authorization scheme to "
        "Bearer and the credentials to the token."
    )
    sample = ""
    version = "1"

    def get_link(self, alert: Mapping[str, Any]) -> str:
        """Return the panel URL, falling back to the dashboard or the rule."""
        link_fields = ("panelURL", "dashboardURL", "generatorURL")
        return next((str(alert[field]) for field in link_fields if alert.get(field)), "")


SOURCE: Final = Grafana()
