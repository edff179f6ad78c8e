"""Test scenario with a model, a retraining trigger and a fake training tool."""

from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import (
    TriggerSpec,
    create_trigger,
    update_retraining_trigger,
)
from models_registry.models import RegisteredModel, RetrainingRequest, RetrainingTrigger
from models_registry.workers import retraining_runs
from tests import factories
from tests.models_registry.scenario import create_model
from tests.support import fake_training_tools as tools

KINDS = {
    "airflow": tools.Airflow,
    "airflow-2": lambda: tools.Airflow(version=2),
    "azure": tools.Azure,
    "github": tools.GitHub,
    "gitlab": tools.GitLab,
    "gitlab_inputs": tools.GitLab,
    "gitlab_trigger": tools.GitLab,
    "jenkins": tools.Jenkins,
    "webhook": tools.Receiver,
}


@dataclass
class RetrainingScenario:
    """A ``model``, the fake ``tool`` that trains it, and the trigger that connects them."""

    model: RegisteredModel
    tool: Any
    trigger: RetrainingTrigger

    @classmethod
    def make(cls, model, kind, directory):
        tool = KINDS[kind]()
        slug = model.registry.project.slug
        secret = tool.trigger_token if kind == "gitlab_trigger" else tool.secret
        (directory / f"{slug}.train").write_text(secret)
        spec = build_trigger_spec(tool, kind, slug)
        trigger = create_trigger(model.registry.project, model, spec, by=factories.admin())
        return cls(model, tool, trigger)

    def change(self, **changes):
        fields = ("kind", "address", "ref", "secret", "parameters", "cooldown_seconds",
                  "timeout_seconds", "is_active")  # fmt: skip
        current = {name: getattr(self.trigger, name) for name in fields}
        spec = TriggerSpec(**{**current, **changes})
        self.trigger = update_retraining_trigger(self.trigger, spec, by=factories.admin())

    def request(self, by="tom", **more):
        more = {"reason": "Drift in the north.", **more}
        return request_retraining(self.model, by=factories.person(by), **more)

    def process(self, request):
        """Process the request as a worker would, and return it reloaded."""
        make_requests_due()
        retraining_runs.process_retraining_request(request.pk)
        return reload_request(request)

    def start_run(self, **more):
        return self.process(self.request(**more))


def make_model():
    project = factories.project("credit", environments=[])
    factories.member("tom", project)
    return create_model(project)


def build_trigger_spec(tool, kind, slug, **more):
    fields = {
        "kind": kind.partition("-")[0],
        "address": tool.address,
        "ref": "main",
        "secret": f"{slug}.train",
        "parameters": {"DATA" if kind == "jenkins" else "data": "2026-10"},
        "cooldown_seconds": 3600,
    }
    return TriggerSpec(**{**fields, **more})


def make_requests_due():
    """Make every request due now, which also expires the leases of dead workers."""
    RetrainingRequest.objects.update(try_at=timezone.now() - timedelta(seconds=1))


def reload_request(request):
    return RetrainingRequest.objects.select_related("model", "trigger", "version").get(
        pk=request.pk
    )


def get_event_descriptions(request):
    """Return the descriptions of the request's audit events, in order."""
    events = Event.objects.filter(stream=request.audit_stream).order_by("pk")
    return [event.sentence for event in attach_descriptions(events)]
