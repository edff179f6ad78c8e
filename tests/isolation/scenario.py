"""A hidden project with a marker in every kind of object, and a neighbor project that shares objects with it.

The hidden project is created first, so its objects have the lowest primary keys.
"""

import io
import json
from dataclasses import dataclass
from datetime import timedelta
from uuid import uuid4

import pytest
from django.db import transaction
from django.utils import timezone

from assurance.access.actions.decide import AccessDecisionInput, record_access_decisions
from assurance.access.actions.open_review import open_access_review
from assurance.access.project_access import get_project_access
from assurance.saved_views.actions import save_view
from audit.recording.record import record
from catalog.actions.add_identity import add_identity
from catalog.actions.add_team_member import add_team_member
from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.actions.identity_claims import claim_identity
from catalog.actions.invitations import create_invitation
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.actions.update_environment import update_environment
from catalog.artifacts.folders import compute_folder_digest
from catalog.models import (
    ArtifactVersion,
    ImageCheck,
    Membership,
    Role,
    Team,
    get_system_user,
)
from catalog.protection.errors import ApprovalRequired
from catalog.protection.proposal_context import review_together
from catalog.secrets.actions import set_secret
from catalog.secrets.models import ExposedSecret
from deployments.actions.accept_finding import accept_finding
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.audit_events import DeploymentEvent
from deployments.live_state.rollback import roll_back
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.models import Deployment, DeploymentStep, Dispatch, Snapshot, Stop, TargetTest
from deployments.tasks import sync_vulnerabilities
from deployments.trains.actions.advance_train import advance_train
from deployments.trains.actions.control import cancel_train
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.actions.templates import save_template
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.actions.receive_alerts import receive_alerts
from integrations.alerts.models import SignalSource
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.models import Comparison, ReviewLookup
from integrations.github_app.models import GitHubApp
from integrations.monitoring.actions.rules import create_rule
from integrations.monitoring.spec import RuleSpec
from integrations.notifications.actions.subscribe import subscribe
from integrations.tickets.models import DecidingSystem, Ticket
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import (
    AliasOrder,
    EnvironmentAlias,
    Finding,
    FindingKind,
    Hint,
    ModelVersion,
    StatusTagSync,
    Sync,
    WebhookDelivery,
)
from models_registry.sync.findings import open_model_finding
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.add_trusted_signer import add_trusted_signer
from releases.actions.approve import approve
from releases.actions.comment import add_comment
from releases.actions.create_period import create_calendar_period
from releases.actions.create_policy import create_policy
from releases.actions.create_release import create_release
from releases.actions.decline_waiver_request import decline_waiver_request
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.publish_policy import publish_policy
from releases.actions.request_waiver import request_waiver
from releases.actions.review_card import review_model_card
from releases.actions.save_card import get_model_card, save_model_card
from releases.actions.save_policy_version import save_policy_version
from releases.actions.set_oci_registry import set_oci_registry
from releases.actions.validator_findings import raise_finding
from releases.actions.waive import waive_gate
from releases.actions.withdraw import withdraw
from releases.models import ModelCandidate, PolicyVersion, Review
from releases.models.artifact_retirement import ArtifactRetirement
from tests import factories
from tests.deployments.advisories import mirror as feeds
from tests.deployments.inventory.reports import sbom, upload
from tests.models_registry.scenario import create_model
from tests.portal.pages.sample_project import FAILED, PASSED, World
from tests.releases.model_card_scenario import CONTENT
from tests.releases.model_review.test_data_changes import ONE, lock
from tests.releases.validation.helpers import condition, create_record, validate
from tests.support.oidc_issuer import Signer
from tests.support.plots import store_plot

MARKER = "xyzzy"
HIDDEN = f"{MARKER}-project"
STAGING, PRODUCTION = f"{MARKER}-staging", f"{MARKER}-production"
ARTIFACT, MODEL = f"{MARKER}-api", f"{MARKER}-model"
RELEASE = f"1.0.0-{MARKER}"
SERVICE_ACCOUNT, SOURCE = f"{MARKER}-ci", f"{MARKER}-alerts"
TEXT = f"The text is {MARKER}."
URL = f"https://{MARKER}.example.com"

NEIGHBOR = "lending"
SHARED_DIGEST = factories.digest("a base image that both projects ship")
SHARED_CVE = "CVE-2021-44228"
FEED_CVES = ("CVE-2024-1001", "CVE-2024-1002")
SHARED_DATA = f"md5:{ONE}"


def in_days(days):
    return timezone.now() + timedelta(days=days)


@dataclass
class Scenario:
    """``lena`` has every privileged role in the neighbor project; ``olga`` has no roles."""

    hidden: World
    neighbor: World

    @classmethod
    def create_projects(cls) -> Scenario:
        admin = factories.admin()
        project = create_project(
            slug=HIDDEN, name=f"{MARKER} name", description=TEXT, risk_tier="high", by=admin
        )
        staging = create_environment(project, name=STAGING, tier="staging", by=admin)
        production = create_environment(project, name=PRODUCTION, tier="production", by=admin)
        hidden = World(project, staging, production)
        other = factories.project(NEIGHBOR)
        neighbor = World.for_project(other)
        hidden.policy("standard")
        document = PolicyVersion.objects.get(policy__name="standard").document | {
            "description": TEXT
        }
        own = create_policy(name=HIDDEN, title=TEXT, project=project, by=admin)
        publish_policy(save_policy_version(own, document=document, by=admin), by=admin)
        for world in (hidden, neighbor):
            for username in ("priya", "tom", "sofia", "rashid", "oskar"):
                factories.member(username, world.project)
            factories.member("omar", world.project, "operator")
            for environment in (world.staging, world.production):
                set_target(environment, TargetSpec(executor="manual"), by=admin)
        for environment in (neighbor.staging, neighbor.production):
            activate_policy(
                environment, PolicyVersion.objects.get(policy__name="standard"), by=admin
            )
        for role in ("project-admin", "release-manager", "auditor", "operator", "security"):
            factories.member("lena", other, role)
        return cls(hidden, neighbor)

    def populate(self) -> None:
        plant_changes(self.hidden)
        plant_models(self.hidden)
        plant_advisories(self.hidden, self.neighbor)
        plant_settings(self.hidden)
        plant_integrations(self.hidden)
        share(self.hidden, self.neighbor)
        plant_trains(self.hidden, self.neighbor)
        plant_controls(self.hidden, self.neighbor)


def create_marked_release(world, label, report=PASSED, **fields):
    commits = [{"id": "a" * 40, "title": TEXT}]
    version = factories.version(world.project, ARTIFACT, label, commits=commits, **fields)
    stream = io.BytesIO(report.replace(b'classname="t"', f'classname="{MARKER}"'.encode()))
    add_evidence(version, kind="junit", stream=stream, file_name=f"{MARKER}.xml", by=world.priya)
    package = {"bom-ref": "1", "name": f"shared-{MARKER}", "version": f"1.0-{MARKER}"}
    finding = {"id": SHARED_CVE, "references": [{"id": MARKER}], "affects": [{"ref": "1"}]}
    critical = {
        "id": f"OSV-{MARKER}",
        "ratings": [{"severity": "critical"}],
        "affects": [{"ref": "1"}],
    }
    bom = {
        "bomFormat": "CycloneDX",
        "components": [package],
        "vulnerabilities": [finding, critical],
    }
    for kind in ("sbom", "vulnerabilities"):
        add_evidence(
            version, kind=kind, stream=io.BytesIO(json.dumps(bom).encode()), by=world.priya
        )
    return create_release(
        world.project,
        version=label,
        notes=TEXT,
        artifact_versions=[version.pk],
        by=factories.admin(),
    )


def plant_changes(world):
    admin = factories.admin()
    world.deployed(world.request(create_marked_release(world, RELEASE), reason=TEXT))
    emergency = create_marked_release(world, f"1.1.0-{MARKER}", digest=SHARED_DIGEST)
    world.deployed(world.request(emergency, kind="emergency", reason=TEXT))
    Review.objects.update(notes=TEXT)
    roll_back(world.staging, reason=TEXT, by=admin)
    request = world.request(create_marked_release(world, f"1.2.0-{MARKER}", FAILED), reason=TEXT)
    declined = request_waiver(request.number, gate="tests", reason=TEXT, by=world.priya)
    decline_waiver_request(declined, reason=TEXT, by=world.rashid)
    request_waiver(request.number, gate="tests", reason=TEXT, by=world.priya)
    waive_gate(request.number, gate="tests", reason=TEXT, expires_at=in_days(9), by=world.rashid)
    add_comment(request.number, text=TEXT, kind="question", person=world.tom, by=world.sofia)
    request.refresh_from_db()
    conditions = [condition("priya", text=TEXT)]
    digest = request.statement.digest
    approve(
        request.number, statement_digest=digest, comment=TEXT, conditions=conditions, by=world.tom
    )
    validated = create_record(world.project, f"validated-{MARKER}")
    validate(validated, summary=TEXT, conditions=conditions, by=world.rashid)
    raise_finding(validated, description=TEXT, severity="high", by=world.rashid)
    lock_environment(world.staging, reason=TEXT, by=admin)
    override_restrictions(request.number, reason=TEXT, by=admin)
    add_quarantine(
        factories.version(world.project, ARTIFACT, f"0.1.0-{MARKER}"), reason=TEXT, by=admin
    )
    for kind in ("freeze", "window"):
        times = {"starts_at": in_days(2), "ends_at": in_days(3)}
        create_calendar_period(
            kind, name=MARKER, reason=TEXT, projects=[world.project], **times, by=admin
        )
    with transaction.atomic():
        finding = Finding.objects.create(
            project=world.project,
            environment=world.staging,
            kind="changed_by_hand",
            place=MARKER,
            sentence=TEXT,
            facts={"artifact": ARTIFACT, "digest": SHARED_DIGEST, "image": MARKER},
        )
        facts = {"what": TEXT, "severity": "high", "finding": finding.pk}
        record(DeploymentEvent.FINDING_OPENED, subject=world.staging, by=get_system_user(), **facts)
    # Workers write these from what a cluster reports.
    Snapshot.objects.create(environment=world.staging, images=[], is_known=False, why_not=TEXT)
    world.staging.snapshot_sources.create(
        name=MARKER,
        artifacts={ARTIFACT: 0},
        unverified={ARTIFACT: TEXT},
        reported_at=timezone.now(),
        reported_by=admin,
    )
    files = [{"path": MARKER, "size": 0, "sha256": "0" * 64}]
    folder = {"digest": compute_folder_digest(files), "files": files, "exclude": [f"/{MARKER}.log"]}
    factories.version(world.project, f"{MARKER}-site", RELEASE, kind="file", uri="", **folder)
    ArtifactRetirement.objects.create(
        environment=world.production,
        artifact=world.project.artifacts.first(),
    )
    DeploymentStep.objects.update(sentence=TEXT)
    deployment = Deployment.objects.filter(environment__project=world.project).first()
    Stop.objects.create(
        deployment=deployment, stopped_by=factories.admin(), reason=TEXT, may_need_rollback=False
    )
    for request in world.project.change_requests.all():
        Dispatch.objects.create(
            change_request=request, state="failed", target_revision=1, detail=TEXT, url=URL
        )


def plant_models(world):
    admin, project = factories.admin(), world.project
    registry = create_registry(
        project, MARKER, RegistrySpec(tracking_url=URL, webhook_secret=HIDDEN), by=admin
    )
    model = create_model(project, MODEL)
    version = factories.version(project, MODEL, "1", kind="model")
    add_evidence(version, kind="dvc", stream=io.BytesIO(lock(ONE)), file_name="dvc.lock", by=admin)
    save_model_card(
        version, {**CONTENT, "overview": TEXT}, owner=world.tom, risk_tier="high", by=admin
    )
    review_model_card(get_model_card(version), revision=1, comment=TEXT, by=world.rashid)
    create_trigger(
        project, model, TriggerSpec(kind="webhook", address=URL, secret=HIDDEN), by=admin
    )
    request_retraining(model, reason=TEXT, by=admin)
    save_inventory_record(project, MODEL, {"purpose": TEXT, "vendor": MARKER}, by=admin)
    with transaction.atomic():
        open_model_finding(model, FindingKind.MODEL_DELETED, TEXT, by=admin)
    # Workers write these from what MLflow reports.
    imported = ModelVersion.objects.create(
        model=model,
        number=1,
        artifact_version=version,
        intake="complete",
        digest_basis="files",
        description=TEXT,
    )
    ModelCandidate.objects.create(version=imported, skip_reason=TEXT, task_since=timezone.now())
    store_plot(imported, f"{MARKER}.png")
    imported.vouchers.create(vouched_by=imported.artifact_version.registered_by, commit=MARKER)
    imported.earlier_metrics.create(
        metrics=[{"key": MARKER, "value": 1, "step": 0, "at": 0}], parameters={}
    )
    Sync.objects.update(sentence=TEXT)
    Hint.objects.create(registry=registry, model_name=MODEL)
    StatusTagSync.objects.create(model=registry.models.get(name=MODEL), error=TEXT)
    WebhookDelivery.objects.create(registry=registry, delivery_id=MARKER)
    EnvironmentAlias.objects.create(environment=world.staging, alias=MARKER)
    AliasOrder.objects.create(
        model=model, version=imported, environment=world.staging, alias=MARKER, change_request=1
    )


def plant_settings(world):
    admin, project = factories.admin(), world.project
    cluster = create_cluster("east", by=admin)
    spec = TargetSpec(executor="kubernetes", cluster=cluster, namespace=MARKER)
    target = set_target(world.staging, spec, by=admin)
    TargetTest.objects.filter(target=target).update(sentence=TEXT)
    artifact = project.artifacts.get(name=ARTIFACT)
    add_binding(world.staging, artifact, BindingSpec(workload=MARKER, container=MARKER), by=admin)
    service_account = factories.service_account(project, SERVICE_ACCOUNT)
    factories.token(service_account.user)
    factories.token(admin)
    factories.version(project, MODEL, "0", kind="model", authors=[{"name": TEXT, "login": MARKER}])
    claim_identity(project, kind="scm_login", value=MARKER, by=admin)
    add_identity(service_account.user, kind="email", value=f"{MARKER}@example.com", by=admin)
    claims = {
        "sub": f"system:serviceaccount:{MARKER}:ci",
        "kubernetes.io/serviceaccount/uid": str(uuid4()),
    }
    create_oidc_trust(
        service_account,
        kind="kubernetes",
        issuer=URL,
        claims=claims,
        keys={"keys": [Signer(curve=True).public]},
        by=admin,
    )
    register_artifact_version(
        project,
        artifact=f"prompt-{MARKER}",
        version="1",
        kind="prompt",
        definition={"template": TEXT},
        by=admin,
    )
    registry, _ = set_oci_registry(project, url=f"{MARKER}.invalid", by=admin)
    ImageCheck.objects.create(
        version=ArtifactVersion.objects.filter(artifact__project=project).earliest("pk"),
        registry=registry,
        result="found",
        checked_at=timezone.now(),
        valid_until=timezone.now(),
    )
    add_trusted_signer(project, name=MARKER, issuer=URL, identity=MARKER, by=admin)
    review = open_access_review(project, owner=admin, by=admin)
    grant = next(
        grant for grant in get_project_access(project).rights if grant.account == world.tom
    )
    record_access_decisions(review, {grant.key: AccessDecisionInput("keep", TEXT)}, by=admin)
    save_view(MARKER, f"project={HIDDEN}", share_with=HIDDEN, by=admin)


def plant_integrations(world):
    admin, project = factories.admin(), world.project
    request = project.change_requests.earliest("number")
    gate = connect_ci_system(
        project, system="terraform", url=URL, environment=STAGING, secret=f"{HIDDEN}.ci", by=admin
    )
    ExposedSecret.objects.create(project=project, name="f" * 40, host=f"{MARKER}.example.com")
    set_secret(project, name=MARKER, value=TEXT, hosts=[f"{MARKER}.example.com"], by=admin)
    repository = add_repository(project, address=f"https://github.com/acme/{MARKER}", by=admin)
    subscription = subscribe(
        channel="email",
        address=f"{MARKER}@example.com",
        events=["finding"],
        project=project,
        by=admin,
    )
    rule = RuleSpec(name=MARKER, artifact=ARTIFACT, max_silence_hours=24)
    create_rule(world.staging, rule, by=admin)
    create_alert_source(name=SOURCE, kind="alertmanager", project=project, by=admin)
    create_alert_source(name="prometheus", kind="alertmanager", by=admin)
    for source in SignalSource.objects.all():
        labels = {
            "gatehouse_project": HIDDEN,
            "gatehouse_environment": STAGING,
            "alertname": MARKER,
        }
        alerts = [{"fingerprint": "1", "labels": labels}]
        receive_alerts(source, {"version": "4", "alerts": alerts})
    # The notifier writes these from what other systems report.
    GateRequest.objects.create(
        connection=gate,
        external_id=MARKER,
        run=MARKER,
        environment=world.staging,
        change_request=request,
        expires_at=in_days(1),
    )
    app = GitHubApp.objects.create(url="https://github.com", app_id=1)
    app.assignments.create(
        project=project, repository_id=1, installation_id=1, name=f"acme/{MARKER}", connection=gate
    )
    Comparison.objects.create(repository=repository, base="a" * 40, head="b" * 40, missing=TEXT)
    ReviewLookup.objects.create(
        repository=repository, base="a" * 40, head="b" * 40, commits=[MARKER]
    )
    people = {"authors": [{"login": MARKER}], "reviews": []}
    repository.merges.create(
        commit="b" * 40, version=request.release.artifact_versions.first(), data=people
    )
    system = DecidingSystem.objects.create(subscription=subscription, trouble=TEXT)
    Ticket.objects.create(system=system, change_request=request, number=MARKER, state=MARKER)


def share(hidden, neighbor):
    """Create objects that the neighbor may see and that also involve the hidden project."""
    admin, projects = factories.admin(), [hidden.project, neighbor.project]
    team = create_team(slug="platform", name="Platform", by=admin)
    add_team_member(team, hidden.tom, by=admin)
    for project in projects:
        grant_membership(project, role=Role.objects.get(slug="viewer"), team=team, by=admin)
    create_invitation(
        email=f"{MARKER}-invited@example.com",
        project=hidden.project,
        role=Role.objects.get(slug="viewer"),
        by=admin,
    )
    factories.service_account(neighbor.project, "lending-ci")
    model = factories.version(neighbor.project, "scorer", "1", kind="model")
    add_evidence(model, kind="dvc", stream=io.BytesIO(lock(ONE)), file_name="dvc.lock", by=admin)
    release = neighbor.release(neighbor.version("base", digest=SHARED_DIGEST))
    neighbor.deployed(neighbor.request(release))
    neighbor.request(release, neighbor.production)
    version = hidden.project.artifacts.get(name=ARTIFACT).versions.get(digest=SHARED_DIGEST)
    add_quarantine(version, reason="It has a backdoor.", everywhere=True, by=admin)
    for kind in ("freeze", "window"):
        times = {"starts_at": in_days(0), "ends_at": in_days(1)}
        create_calendar_period(
            kind, name="Year end", reason="Closing.", projects=projects, **times, by=admin
        )
    create_calendar_period(
        "freeze",
        name="Migration",
        reason="New network.",
        projects=projects,
        environments=[STAGING, "staging"],
        **times,
        by=admin,
    )
    absence = create_absence(hidden.sofia, starts_at=in_days(0), ends_at=in_days(1), by=admin)
    membership = Membership.objects.get(project=hidden.project, user=hidden.sofia)
    assign_delegate(absence, membership, person=factories.person("dana"), by=admin)


def plant_trains(hidden, neighbor):
    """Add a train in the hidden project, and shared trains that a hidden member has stopped or outlived."""
    admin, release = factories.admin(), hidden.project.releases.get(version=RELEASE)
    request = hidden.request(release, hidden.production, reason=TEXT)
    own = create_train(name=TEXT, stages=[StageSpec(change_requests=[request.pk])], by=admin)
    save_template(own, name=TEXT, by=admin)
    cancel_train(own, reason=TEXT, by=admin)
    first = hidden.request(release, hidden.production, reason=TEXT)
    stages = [StageSpec(change_requests=[row.pk]) for row in (first, neighbor.request())]
    shared = create_train(name="Spring", stages=stages, by=admin)
    save_template(shared, name=TEXT, by=admin)
    withdraw(first.pk, comment=TEXT, by=admin)
    advance_train(shared.pk)
    shared.members.filter(change_request=first).update(problem=TEXT)
    kept = hidden.request(release, hidden.production, reason=TEXT)
    stages = [StageSpec(change_requests=[row.pk]) for row in (kept, neighbor.request())]
    cancel_train(create_train(name="Summer", stages=stages, by=admin), keep_existing=True, by=admin)


def plant_advisories(hidden, neighbor):
    """Publish advisories about one package in each project's production, and accept a hidden risk."""
    admin, packages = factories.admin(), (f"shared-{MARKER}", "left-pad")
    for world, package in zip((hidden, neighbor), packages, strict=True):
        environment = create_environment(world.project, name=package, tier="production", by=admin)
        set_target(environment, TargetSpec(executor="manual"), by=admin)
        activate_policy(environment, PolicyVersion.objects.get(policy__name="standard"), by=admin)
        version = world.version(package)
        upload(version, sbom(f"pkg:npm/{package}@1.0.0"))
        request = world.request(world.release(version), environment)
        if world is hidden:  # Its change window is closed.
            override_restrictions(request.number, reason=TEXT, by=admin)
        world.deployed(request)
    affected = [feeds.affected("npm", package, "introduced 0") for package in packages]
    with feeds.Mirror() as mirror:
        mirror.publish(*(feeds.record(cve, "npm", "", affected=affected) for cve in FEED_CVES))
        mirror.set_exploited(*FEED_CVES)
        mirror.sync()
    for world in (hidden, neighbor):
        sync_vulnerabilities(world.project.pk)
    accept_finding(hidden.project.findings.filter(kind="vulnerability")[0], reason=TEXT, by=admin)
    record_manual_fix(hidden.staging, artifact=ARTIFACT, version=MARKER, reason=TEXT, by=admin)


def plant_controls(hidden, neighbor):
    """Add a baseline for both projects, and proposals for the hidden project and for both."""
    admin, team = factories.admin(), Team.objects.get()
    hidden.policy(
        "baseline", approvals=[{"name": "platform", "teams": ["platform"], "required": 1}]
    )
    version = PolicyVersion.objects.get(policy__name="baseline")
    activate_baseline(version, projects=[hidden.project, neighbor.project], by=admin)
    for world in (hidden, neighbor):
        update_environment(world.production, protected=True, by=admin)
    with review_together():
        with pytest.raises(ApprovalRequired):
            update_environment(hidden.production, protected=False, by=hidden.oskar)
        with pytest.raises(ApprovalRequired):
            add_team_member(team, hidden.priya, by=admin)
        with pytest.raises(ApprovalRequired):
            activate_baseline(version, projects=[neighbor.project], by=admin)
