"""Alerts from Prometheus Alertmanager (webhook payload version 4).

Fields are from ``template.Data`` and ``notify/webhook/webhook.go`` in prometheus/alertmanager.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from integrations.signals.errors import SignalRefused
from integrations.signals.source import Body, Heard, Source, moment_of, severity_of, texts


class Alertmanager(Source):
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

    def read(self, body: Body, mapping: Mapping[str, str]) -> Sequence[Heard]:
        """Return every alert in the group."""
        alerts = body.get("alerts")
        if str(body.get("version")) != self.version or not isinstance(alerts, list):
            raise SignalRefused(
                f"Invalid {self.title} payload. Expected version {self.version} and a list of alerts."
            )
        return list(self._alerts(alerts))

    def _alerts(self, alerts: Sequence[Any]) -> Iterator[Heard]:
        for alert in alerts:
            if not isinstance(alert, Mapping) or not alert.get("fingerprint"):
                continue
            labels, annotations = texts(alert.get("labels")), texts(alert.get("annotations"))
            title = (
                annotations.get("summary")
                or annotations.get("description")
                or labels.get("alertname")
            )
            yield Heard(
                # The fingerprint covers only the labels, so it repeats when the alert fires again.
                key=f"{alert['fingerprint']}/{alert.get('startsAt', '')}",
                is_open=alert.get("status") != "resolved",
                title=title or "Unnamed alert",
                severity=severity_of(labels.get("severity")),
                link=self.link_of(alert),
                labels=labels,
                at=moment_of(alert.get("startsAt")),
            )

    def link_of(self, alert: Mapping[str, Any]) -> str:
        """Return the URL that shows the alert."""
        return str(alert.get("generatorURL") or "")


SOURCE: Final = Alertmanager()
