"""A deployed model, its reports and the workers that check them."""

import io
import json
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from django.db.models import F

from deployments.actions.submit_manual_result import submit_manual_result
from integrations.alerts.tasks import sweep as sweep_alerts
from integrations.monitoring.actions.rules import create_rule
from integrations.monitoring.models import MonitoringRule
from integrations.monitoring.queue import get_due_rules
from integrations.monitoring.spec import RuleSpec
from integrations.monitoring.tasks import check
from releases.actions.add_evidence import add_evidence
from releases.models import ChangeRequest, EnvironmentState, Evidence
from tests import factories
from tests.deployments.scenario import DeploymentScenario, run

FLOOR = {"name": "auc-floor", "artifact": "credit", "metric": "auc", "minimum": 0.75}
RULES = "projects/payments/environments/staging/monitoring-rules/"


def run_workers():
    """Do what the periodic sweeps do."""
    for pk in get_due_rules().order_by("pk").values_list("pk", flat=True):
        check(pk)
    sweep_alerts()


def finish(request):
    """Deploy a queued request to a manual target."""
    by = factories.person("priya")
    submit_manual_result(run(request).pk, result="succeeded", comment="done", by=by)
    request.refresh_from_db()
    return request


def pass_time(hours):
    """Move the times that rules read into the past."""
    for model, fields in (
        (Evidence, ["added_at"]),
        (ChangeRequest, ["deployed_at"]),
        (EnvironmentState, ["started_at", "finished_at"]),
        (MonitoringRule, ["created_at", "checked_at", "next_check_at"]),
    ):
        model.objects.update(**{name: F(name) - timedelta(hours=hours) for name in fields})
    run_workers()


@dataclass
class MonitoredSite:
    scenario: DeploymentScenario
    version: Any = None

    def deploy(self, version, **fields):
        request = finish(self.scenario.request(version, **fields))
        self.version = version
        run_workers()
        return request

    def add_rule(self, environment=None, **changes):
        spec = RuleSpec(**FLOOR | changes)
        rule = create_rule(environment or self.scenario.staging, spec, by=self.scenario.oskar)
        run_workers()
        return rule

    def report(self, document, kind="metrics", version=None, **options):
        data = document if isinstance(document, bytes) else json.dumps(document).encode()
        add_evidence(
            version or self.version,
            kind=kind,
            stream=io.BytesIO(data),
            by=factories.admin(),
            **options,
        )
        run_workers()


def get_status(rule):
    rule.refresh_from_db()
    return rule.status
