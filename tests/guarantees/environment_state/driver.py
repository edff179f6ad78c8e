"""Perform an operation in Gatehouse, record it in the oracle, and compare the two."""

from collections import Counter
from contextlib import contextmanager
from copy import copy, deepcopy
from datetime import timedelta

from django.utils import timezone

from catalog.models import ArtifactVersion, get_system_user
from deployments.actions.retire_artifact import retire_artifact
from integrations.alerts.actions.receive_alerts import receive_alerts
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.models import Signal
from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.actions.unpin import unpin_environment
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest, Pin
from tests.guarantees.environment_state.builds import build_digest, register_release
from tests.guarantees.environment_state.company import CLUSTER, ENVIRONMENTS, Company
from tests.guarantees.environment_state.oracle import (
    ARTIFACTS,
    COMMIT,
    SUCCEEDED,
    VALUES,
    Contents,
    Destination,
    Entry,
    Ledger,
)


class Driver:
    """Operations apply to the environment called ``name``. Both start with builds 1 and 2."""

    def __init__(self) -> None:
        self.company, quarantined = Company(), set()
        destinations = {name: Destination(quarantined) for name in ENVIRONMENTS}
        self.ledger = Ledger(timezone.now(), destinations)
        self.builds: list[tuple] = []
        self.steps: list[str] = []
        self.counts = Counter()
        for has_values in (False, True):
            build = self.build(ARTIFACTS)
            for name in ENVIRONMENTS:
                self.name = name
                self.deploy(build, has_values=has_values)
        self.ledger.now = timezone.now()

    def fork(self) -> Driver:
        """Return a driver for one run. All runs share ``counts``."""
        driver = copy(self)
        driver.ledger = deepcopy(self.ledger)
        driver.builds, driver.steps = list(self.builds), list(self.steps)
        return driver

    @property
    def environment(self):
        return self.company.environments[self.name]

    @property
    def target(self):
        return self.company.targets[self.name]

    @property
    def destination(self) -> Destination:
        return self.ledger.destinations[self.name]

    def log(self, message: str) -> None:
        self.steps.append(f"{self.name}: {message}")
        self.ledger.now += timedelta(seconds=2)

    @contextmanager
    def report_steps(self):
        try:
            yield
        except Exception as error:
            error.add_note("\n".join(self.steps))
            raise

    def check(self, *checks) -> None:
        for check in checks:
            check(self.company, self.ledger, self.name)
            self.counts[check.__name__] += 1

    # Promotions

    def build(self, artifacts, *, has_new_digests: bool = True) -> int:
        build = len(self.builds) + 1
        contents = {
            name: build if has_new_digests else self.destination.certain[name] for name in artifacts
        }
        release = register_release(self.company.project, build, contents, by=self.company.ci)
        self.builds.append((release, contents))
        return build

    def get_contents(self, build: int) -> Contents:
        return self.builds[build - 1][1]

    def deploy(self, build: int, outcome: str = SUCCEEDED, *, has_values: bool = False) -> None:
        self.finish(self.start_promotion(build, has_values=has_values), outcome)

    def start_promotion(self, build: int, *, has_values: bool = False) -> ChangeRequest:
        (release, requested), values = self.builds[build - 1], None
        if self.name != CLUSTER:
            requested = requested | {COMMIT: build}
        elif has_values:
            values = {"build": len(self.destination.history) + 1}
            requested = requested | {VALUES: values["build"]}
        self.log(f"promote {requested}")
        request = submit(
            release, self.environment, values=values, reason="Ship it.", by=self.company.requester
        )
        before = {VALUES: 0} | self.destination.certain
        sent = self._start(request)
        assert before | sent == before | requested, "The promotion deploys other content"
        return request

    def _start(self, request: ChangeRequest, restores: Entry | None = None) -> Contents:
        if request.state == "awaiting_approval":
            digest = request.statement.digest
            request = approve(request.number, statement_digest=digest, by=self.company.approver)
        assert request.state == "queued", (request.state, request.blocking)
        sent = self.target.start(request)
        self.log(f"  {request.label} sends {sent}")
        self.destination.start(request.number, sent, restores)
        return sent

    def finish(self, request: ChangeRequest, outcome: str) -> None:
        self.log(f"  {request.label}: {outcome}")
        self.target.finish(request, outcome)
        self.destination.finish(outcome)
        self.counts[outcome] += 1

    # Rollbacks

    def roll_back(self, outcome: str = SUCCEEDED) -> None:
        target = self.destination.find_rollback_target()
        if request := self.request_rollback(target):
            self.deploy_rollback(request, target, outcome)

    def request_rollback(self, target: Entry | None, **fields) -> ChangeRequest | None:
        """Request it through the API. Without a target, Gatehouse must reject or block it."""
        self.log(f"roll back {fields or 'by default'}, expecting {target and target.state}")
        path = f"/api/v1/projects/payments/environments/{self.name}/rollback/"
        response = self.company.api.post(path, {"reason": "Errors.", **fields}, format="json")
        if target is None and response.status_code in {409, 422}:
            return None
        assert response.status_code == 201, response.text
        body = response.json()
        request = ChangeRequest.objects.get(pk=body["number"])
        assert request.state == ("awaiting_approval" if target else "blocked"), (
            request.release,
            request.blocking,
        )
        if target is None:
            self.withdraw(request)
            return None
        self._check_risk(target, {risk["code"] for risk in body["risks"]})
        return request

    def _check_risk(self, target: Entry, codes: set[str]) -> None:
        """Skip states whose content is also that of an entry with the opposite status."""
        destination = self.destination
        contents = destination.predict_contents(target)
        statuses = {
            entry.is_undone
            for entry in destination.history
            if entry.state and destination.predict_contents(entry) == contents
        }
        has_returned = any(
            entry.is_revert or (entry.restores and entry.is_change) for entry in destination.history
        )
        if len(statuses) == 1 and not has_returned:
            assert ("rolled_back_state" in codes) == target.is_undone, codes

    def deploy_rollback(
        self,
        request: ChangeRequest,
        target: Entry,
        outcome: str = SUCCEEDED,
        *,
        only: Entry | None = None,
    ) -> None:
        """With ``only``, the items that other attempts left uncertain may stay so."""
        destination = self.destination
        expected = destination.predict_contents(target)
        sent = self._start(request, target)
        assert destination.certain | sent == expected, "The rollback restores another state"
        left = destination.uncertain - sent.keys()
        restorable = left & target.state.keys() & (only.sent.keys() if only else left)
        assert not restorable, "The rollback leaves items uncertain"
        expected |= {item: destination.actual[item] for item in left}
        self.finish(request, outcome)
        assert outcome != SUCCEEDED or destination.actual == expected
        self.counts["rollback" if outcome == SUCCEEDED else "failed rollback"] += 1
        if Pin.objects.active().filter(environment=self.environment).exists():
            unpin_environment(self.environment, reason="Resolved.", by=self.company.admin)

    def reevaluate(self, request: ChangeRequest) -> ChangeRequest:
        """Do what a worker does for the open requests after a deployment."""
        reevaluate(request.number, by=get_system_user())
        return ChangeRequest.objects.get(pk=request.pk)

    def withdraw(self, request: ChangeRequest) -> None:
        self.log(f"  withdraw {request.label}")
        withdraw(request.number, comment="Not needed.", by=self.company.admin)

    # Other events

    def retire(self, artifact: str) -> None:
        self.log(f"retire {artifact}")
        retire_artifact(
            self.environment, artifact=artifact, reason="Unused.", by=self.company.admin
        )
        self.destination.retire(artifact)

    def quarantine(self, artifact: str, build: int) -> None:
        self.log(f"quarantine {artifact} {build}")
        version = ArtifactVersion.objects.filter(digest=build_digest(artifact, build)).earliest(
            "pk"
        )
        add_quarantine(version, reason="Compromised.", by=self.company.admin)
        self.destination.quarantined.add((artifact, build))

    @contextmanager
    def fire_alert(self):
        """Yield the rollback that the alert opened, if any. Then resolve the alert."""
        self.log("an alert fires")
        alert = {
            "fingerprint": str(len(self.steps)),
            "startsAt": timezone.now().isoformat(),
            "labels": {"alertname": "Errors", "gatehouse_environment": self.name},
        }
        self._send_alert(alert | {"status": "firing"})
        signal = Signal.objects.latest("pk")
        react_to_alert(signal.pk)
        signal.refresh_from_db()
        self.log(f"  {signal.consequence}")
        yield signal.change_request
        self._send_alert(alert | {"status": "resolved"})

    def _send_alert(self, alert: dict) -> None:
        receive_alerts(self.company.alert_source, {"version": "4", "alerts": [alert]})
