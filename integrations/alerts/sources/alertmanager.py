"""Alerts from Prometheus Alertmanager (webhook payload version 4).

Fields are from ``template.Data`` and ``notify/webhook/webhook.go`` in prometheus/alertmanager.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from integrations.alerts.base import (
    AlertPayload,
    AlertSourceType,
    IncomingAlert,
    parse_severity,
    parse_timestamp,
    to_string_dict,
)
from integrations.alerts.errors import InvalidAlertPayload


class Alertmanager(AlertSourceType):
    """Each alert in a group has its own state."""

    name = "alertmanager"
    title = "Prometheus Alertmanager"
    help = (
        "Store the token in a file that Alertmanager can read, and route alerts to this receiver."
    )
    sample = """\
route:
  receiver: gatehouse
receivers:
  - name: gatehouse
    webhook_configs:
      - url: {address}
        http_config:
          authorization:
            credentials_file: /etc/prometheus/gatehouse-token"""
    version = "4"

    def parse(self, body: AlertPayload, mapping: Mapping[str, str]) -> Sequence[IncomingAlert]:
        """Return every alert in the group."""
        alerts = body.get("alerts")
        if str(body.get("version")) != self.version or not isinstance(alerts, list):
            raise InvalidAlertPayload(
                f"Invalid {self.title} payload. Expected version {self.version} and a list of alerts."
            )
        return list(self._parse_alerts(alerts))

    def _parse_alerts(self, alerts: Sequence[Any]) -> Iterator[IncomingAlert]:
        for alert in alerts:
            if not isinstance(alert, Mapping) or not alert.get("fingerprint"):
                continue
            labels, annotations = (
                to_string_dict(alert.get("labels")),
                to_string_dict(alert.get("annotations")),
            )
            title = (
                annotations.get("summary")
                or annotations.get("description")
                or labels.get("alertname")
            )
            yield IncomingAlert(
                # The fingerprint covers only the labels, so it repeats when the alert fires again.
                key=f"{alert['fingerprint']}/{alert.get('startsAt', '')}",
                is_open=alert.get("status") != "resolved",
                title=title or "Unnamed alert",
                severity=parse_severity(labels.get("severity")),
                link=self.get_link(alert),
                labels=labels,
                started_at=parse_timestamp(alert.get("startsAt")),
            )

    def get_link(self, alert: Mapping[str, Any]) -> str:
        """Return the URL that shows the alert."""
        return str(alert.get("generatorURL") or "")


SOURCE: Final = Alertmanager()
