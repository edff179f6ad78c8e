"""Create one object of every type in the payments project, for tests that visit every URL."""

from datetime import timedelta
from uuid import UUID

from django.db import transaction
from django.utils import timezone

from assurance.access.actions.open_review import open_access_review
from assurance.destinations.actions.create import create_destination
from assurance.packs.request import request_pack
from assurance.packs.scope import PackScope
from assurance.saved_views.actions import save_view
from audit.models import Event
from audit.recording.record import record
from audit.streaming.spec import DestinationSpec
from catalog.actions.add_identity import add_identity
from catalog.actions.create_absence import create_absence
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.identity_claims import claim_identity
from catalog.actions.update_environment import update_environment
from catalog.models import ApiToken, Identity, Membership, get_system_user
from catalog.protection.proposal_context import review_together
from deployments.actions.create_cluster import create_cluster
from deployments.audit_events import DeploymentEvent
from deployments.models import Deployment
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.actions.templates import save_template
from integrations.alerts.actions.create_source import create_alert_source
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.git_providers.actions.add_repository import add_repository
from integrations.monitoring.actions.rules import create_rule
from integrations.monitoring.spec import RuleSpec
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.subscribe import subscribe
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import Finding, FindingKind, ModelVersion
from models_registry.sync.findings import open_model_finding
from releases.actions.add_quarantine import add_quarantine
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.create_period import create_calendar_period
from releases.actions.request_waiver import request_waiver
from releases.actions.save_card import save_model_card
from releases.actions.set_oci_registry import set_oci_registry
from releases.actions.validator_findings import raise_finding
from releases.actions.waive import waive_gate
from releases.models import Evidence
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.integrations.directory.helpers import create_provider
from tests.models_registry.scenario import create_model
from tests.releases.validation.helpers import condition, create_record, validate
from tests.support.api_scenario import ApiScenario
from tests.support.closed_port import CLOSED_URL
from tests.support.oidc_issuer import Signer
from tests.support.plots import store_plot


def create_sample_objects(world: ApiScenario) -> dict[str, object]:
    """Create the objects and return their URL arguments by name."""
    world.policy()
    world.as_("admin").put(world.at("environments/staging/target/"), {"executor": "manual"})
    change_request = world.request()
    factories.person("olga")
    admin = factories.admin()
    create_team(slug="team", name="Team", by=admin)
    create_provider("directory")
    create_role(slug="custom", title="C", permissions=["view_project"], by=admin)
    environment = world.project.environments.get(name="staging")
    now = timezone.now()
    with transaction.atomic():
        deployment = Deployment.objects.create(
            change_request_id=change_request["number"],
            environment=environment,
            give_up_at=now,
            lease_until=now,
        )
        record(DeploymentEvent.STARTED, subject=deployment, by=get_system_user(), worker="worker")
    finding = _model_finding(world.project)
    create_alert_source(name="prometheus", kind="alertmanager", project=world.project, by=admin)
    spec = DestinationSpec(name="siem", kind="file", file_name="audit.jsonl")
    destination = create_destination(spec, by=admin)
    subscription = subscribe(
        channel="slack", secret="chat", events=["deployed"], project=world.project, by=admin
    )
    retraining = _retraining_of(finding.model)
    plot = store_plot(_model_version(finding.model))
    event = Event.objects.filter(project="payments").first()
    return {
        "registry": finding.model.registry_id,
        "model": finding.model.pk,
        "model_version": plot.version_id,
        "model_plot": plot.pk,
        "inventory_model": save_inventory_record(
            world.project, "bureau", {"risk_tier": "low"}, by=admin
        ).pk,
        "trigger": retraining.trigger.pk,
        "retraining": retraining.pk,
        "monitoring_rule": create_rule(
            environment,
            RuleSpec(name="daily", artifact="payments-api", max_silence_hours=24),
            by=admin,
        ).pk,
        "finding": finding.pk,
        "found": _drift_finding(environment).pk,
        "review": open_access_review(world.project, owner=admin, by=admin).pk,
        "membership": Membership.objects.get(project=world.project, user__username="tom").pk,
        "token": ApiToken.objects.filter(user=world.service_account.user).first().pk,
        "version": world.version()["id"],
        "signer": add_trusted_signer(
            world.project, name="ci", issuer="https://ci.example", identity="release", by=admin
        ).pk,
        "oci_registry": set_oci_registry(world.project, url=CLOSED_URL, by=admin)[0].pk,
        "cluster": create_cluster("sample", server=CLOSED_URL, by=admin).name,
        "bar": add_quarantine(
            factories.version(world.project, "leaky"), reason="It leaks.", by=admin
        ).pk,
        "absence": _absence().pk,
        "subscription": subscription.pk,
        "delivery": queue_test_message(subscription.pk, by=admin).pk,
        "gate": connect_ci_system(world.project, system="pipeline", by=admin).pk,
        "repository": add_repository(
            world.project, address="https://github.com/acme/payments", by=admin
        ).pk,
        "claim": claim_identity(
            world.project, kind="email", value="wanda@example.com", by=admin
        ).pk,
        "of_machine": _identity_of(world.service_account.user).pk,
        "waiver": (waiver := _waiver(world)).pk,
        "waiver_request": waiver.change_request.waiver_requests.get().pk,
        **_validation(world.project),
        "freeze": _period(world.project, "freeze").pk,
        "window": _period(world.project, "window").pk,
        "train": (train := _train(waiver.change_request)).pk,
        "train_template": save_template(train, name="For payments", by=admin).pk,
        "source": world.project.environments.get(name="staging")
        .snapshot_sources.create(
            name="web-1", reported_at=timezone.now(), reported_by=world.service_account.user
        )
        .pk,
        "carded": _model_with_card(world.project).pk,
        "evidence": Evidence.objects.first().pk,
        "release": change_request["release"]["id"],
        "sealed": change_request["release"]["version"],
        "trust": _trust(world).pk,
        "number": change_request["number"],
        "deployment": deployment.pk,
        "destination": destination.pk,
        "view": save_view("Mine", "", by=admin).pk,
        "identity": Identity.objects.filter(user__username="tom").first().pk,
        "pack": request_pack(PackScope(project="payments"), by=admin).pk,
        "event": event.pk,
        "uid": event.uid,
        "stream": event.stream,
        "config_change": (change := _config_change(world.project)).pk,
        "config_review": change.review,
    }


@review_together()
def _config_change(project):
    """A pending proposal to turn off the protection of production."""
    production, oskar = project.environments.get(name="production"), factories.person("oskar")
    update_environment(production, protected=True, by=oskar)
    return proposed(lambda: update_environment(production, protected=False, by=oskar))


def _absence():
    """Create an absence for a project member."""
    tom, now = factories.person("tom"), timezone.now()
    return create_absence(tom, starts_at=now, ends_at=now + timedelta(days=1), by=tom)


def _identity_of(user):
    """Add a commit identity to the project's service account."""
    return add_identity(user, kind="email", value="bot@example.com", by=factories.admin())


def _trust(world):
    """Create an OIDC trust for the project's service account."""
    return create_oidc_trust(
        world.service_account,
        issuer="https://agent.buildkite.com",
        claims=dict.fromkeys(["organization_id", "pipeline_id"], str(UUID(int=7))),
        keys={"keys": [Signer(curve=True).public]},
        by=factories.admin(),
    )


def _validation(project):
    validator = factories.person("tom")
    model = create_record(project, "vendor-score", validator=validator)
    validation = validate(model, by=validator, conditions=[condition("tom")])
    finding = raise_finding(model, description="Unstable.", severity="low", by=validator)
    return {
        "validated": model.pk,
        "validation_document": validation.documents.get().pk,
        "condition": validation.conditions.get().pk,
        "validator_finding": finding.pk,
    }


def _waiver(world):
    """Create a waiver for a gate that has no evidence."""
    untested = world.request(world.release(tested=False))
    request_waiver(
        untested["number"], gate="tests", reason="No runner.", by=world.service_account.user
    )
    until = timezone.now() + timedelta(days=1)
    by = factories.person("sofia")
    return waive_gate(untested["number"], gate="tests", reason="payments", expires_at=until, by=by)


def _train(change_request):
    stages = [StageSpec(change_requests=[change_request.number])]
    return create_train(name="For payments", stages=stages, by=factories.admin())


def _period(project, kind):
    """Create a freeze or change window that blocks nothing in this scenario."""
    times = {
        "starts_at": timezone.now() + timedelta(days=60),
        "ends_at": timezone.now() + timedelta(days=61),
    }
    fields = {
        "name": "Closing",
        "reason": "For payments.",
        "projects": [project],
        "tiers": ["testing"],
    }
    return create_calendar_period(kind, **fields, **times, by=factories.admin())


def _model_with_card(project):
    """Create a model version with a model card."""
    version = factories.version(project, "scorer", kind="model")
    save_model_card(version, {"task": "classification"}, by=factories.admin())
    return version


def _model_finding(project):
    """Create a finding for the project's model registry."""
    sentence, by = "It was deleted in MLflow.", factories.admin()
    model = create_model(project)
    with transaction.atomic():
        return open_model_finding(model, FindingKind.MODEL_DELETED, sentence, by=by)


def _model_version(model):
    """Create an imported version of the model."""
    version = factories.version(model.registry.project, "imported", kind="model")
    return ModelVersion.objects.create(
        model=model,
        number=1,
        run_id="0",
        artifact_version=version,
        intake="complete",
        digest_basis="record",
    )


def _drift_finding(environment):
    """Create a drift finding for the environment."""
    with transaction.atomic():
        sentence = "api/app was changed to another image by kubectl-set."
        finding = Finding.objects.create(
            project=environment.project,
            environment=environment,
            kind="changed_by_hand",
            place="api/app",
            sentence=sentence,
        )
        record(
            DeploymentEvent.FINDING_OPENED, subject=environment, by=get_system_user(), what=sentence
        )
    return finding


def _retraining_of(model):
    """Create a retraining request for the model."""
    admin = factories.admin()
    spec = TriggerSpec(kind="webhook", address="https://t.example.com/", secret="payments")
    create_trigger(model.registry.project, model, spec, by=admin)
    return request_retraining(model, reason="drift", by=admin)
