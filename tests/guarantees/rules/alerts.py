"""Alerts from a monitoring system that is configured to request rollbacks (G4)."""

from datetime import timedelta

from hypothesis import strategies as st

from integrations.alerts.actions.receive_alerts import receive_alerts
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.models import Signal
from releases.models import ChangeRequest
from tests.guarantees.ledger import Alert, Request
from tests.guarantees.oracle import ARTIFACT
from tests.guarantees.rules.base import step
from tests.guarantees.rules.changes import ChangeRules


class AlertRules(ChangeRules):
    def __init__(self, *args) -> None:
        super().__init__(*args)
        self.alerts: list[tuple[Alert, dict]] = []

    def send(self, payload: dict, status: str) -> None:
        self.log(f"alert {status}: {payload}")
        body = {"version": "4", "alerts": [{**payload, "status": status}]}
        receive_alerts(self.company.alert_source, body)

    @step(artifact=st.sampled_from(["", ARTIFACT]), is_late=st.booleans())
    def fire_alerts(self, artifact, is_late):
        self.fire_alert("fraud", is_late=False)
        self.fire_alert(artifact, is_late=is_late)

    def fire_alert(self, artifact, is_late):
        """A late alert started before the last deployment and arrives after it."""
        deployed = self.ledger.deployed
        started_under = deployed[-2 if is_late else -1]
        alert = Alert(artifact, started_under.build)
        labels = {"alertname": "Errors", "gatehouse_environment": "production"}
        payload = {
            "fingerprint": str(next(self.sequence)),
            "startsAt": (started_under.deployed_at + timedelta(minutes=5)).isoformat(),
            "labels": labels | ({"gatehouse_artifact": artifact} if artifact else {}),
        }
        self.alerts.append((alert, payload))
        self.send(payload, "firing")
        react_to_alert(Signal.objects.latest("pk").pk)
        for row in ChangeRequest.objects.exclude(pk__in=self.ledger.requests):
            released = next(
                released for released in self.releases if released.release == row.release
            )
            self.log(f"  opened CR-{row.number} for build {released.build.number}")
            self.ledger.requests[row.number] = Request(
                released.build,
                released.version.version,
                row.kind,
                "gatehouse",
                released.creator,
                alert,
            )

    @step()
    def resolve_alerts(self):
        if not self.alerts:
            self.fire_alert(ARTIFACT, is_late=False)
            self.run_workers_and_approve()
        while self.alerts:
            alert, payload = self.alerts.pop()
            self.send(payload, "resolved")
            alert.is_firing = False
