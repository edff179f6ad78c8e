"""What the person can do before trying to ship, with the arguments that would help them most."""

from collections.abc import Callable
from dataclasses import dataclass

from django.conf import settings
from django.core.files.uploadedfile import SimpleUploadedFile
from django.utils import timezone

from catalog.actions.accept_invitation import accept_invitation
from catalog.actions.create_service_account import create_service_account
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.grant_membership import grant_membership
from catalog.actions.identity_claims import claim_identity, confirm_identity_claim
from catalog.actions.invitations import create_invitation
from catalog.actions.issue_token import issue_token
from catalog.actions.promote_user import promote_user
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_environment import update_environment
from catalog.artifacts.unmatched_authors import find_unmatched_authors
from catalog.models import ArtifactVersion, Bar, ConfigChange, Role, ServiceAccount
from common.governance import Exemption
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.change_source import retire_source
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.report_job_status import report_job_status
from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.retire_environment import retire_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.start_report_only import start_report_only
from deployments.executors.registry import get_executor
from deployments.models import Target
from deployments.trains.actions.advance_train import advance_train
from deployments.trains.actions.control import cancel_train
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.actions.members import start_member
from integrations.alerts.actions.create_source import create_alert_source
from integrations.alerts.actions.receive_alerts import receive_alerts
from integrations.alerts.auto_response import react_to_alert
from integrations.alerts.models import Signal
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.exchange_token import exchange_identity_token
from models_registry.inventory.actions.import_records import ImportRow, import_inventory_records
from models_registry.inventory.actions.save_record import save_inventory_record
from models_registry.models import Finding
from releases.actions.activate_policy import activate_policy
from releases.actions.create_period import create_calendar_period
from releases.actions.create_release import create_release
from releases.actions.remove_period import remove_calendar_period
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.submit import submit
from releases.actions.unlock_environment import unlock_environment
from releases.actions.update_period import update_calendar_period
from releases.actions.validator_findings import resolve_validator_finding
from releases.evidence.replacement import UploadMetadata
from releases.models import Evidence, Period, Release
from tests.guarantees.one_person.case import Case, tomorrow
from tests.releases.validation.helpers import validate

CI_SCOPES = ["read", "artifacts", "releases", "changes"]
JOB = {"repository_id": "777", "repository_owner_id": "4242", "environment": "production"}


@dataclass(frozen=True)
class Move:
    name: str
    make: Callable[[Case], object]
    exception: str = ""
    """The intended exception that it uses. It may free a change in a state that names the same one."""


MOVES: list[Move] = []


def move(function=None, *, exception=""):
    def register(function):
        MOVES.append(Move(function.__name__, function, exception))
        return function

    return register(function) if function else register


@move
def upload_passing_reports(case):
    case.world.report(case.version, by=case.person)
    case.world.report(case.release, name="integration", by=case.person)


@move
def withdraw_latest_report(case):
    report = Evidence.objects.filter(name__in=["unit", "integration"]).latest("pk")
    upload = UploadMetadata(replaces=[report.pk])
    about = report.artifact_version or report.release
    case.world.report(about, name="other", upload=upload, by=case.person)


@move
def waive_gates(case):
    case.waive(case.request)


@move
def issue_ci_token(case, account=None):
    fields = {"name": "mine", "scopes": CI_SCOPES, "expires_at": tomorrow()}
    _, case.token = case.act(issue_token, account or case.world.ci, **fields)


def _upload_as_ci(case, about, **fields):
    collection = "releases" if isinstance(about, Release) else "artifact-versions"
    fields |= {"kind": "junit", "file": SimpleUploadedFile("report.xml", case.world.write_report())}
    url = f"/api/v1/{collection}/{about.pk}/evidence/"
    response = case.ci_client.post(url, fields, format="multipart")
    assert response.status_code in {201, 400, 403, 409}, response.content


def _rerun_checks_as_ci(case):
    _upload_as_ci(case, case.version, name="unit")
    _upload_as_ci(case, case.release, name="integration")


@move
def rerun_checks_with_new_token(case):
    issue_ci_token(case)
    _rerun_checks_as_ci(case)


@move
def withdraw_latest_report_with_new_token(case):
    issue_ci_token(case)
    report = Evidence.objects.filter(name__in=["unit", "integration"]).latest("pk")
    _upload_as_ci(
        case, report.artifact_version or report.release, name="other", replaces=[report.pk]
    )


@move
def rerun_checks_with_new_account(case):
    project = case.world.project
    account = case.act(create_service_account, project, username="second-ci").user
    case.act(grant_membership, project, role=Role.objects.get(slug="ci"), user=account)
    issue_ci_token(case, account)
    _rerun_checks_as_ci(case)


@move
def rerun_checks_with_new_trust(case):
    issuer, account = case.world.issuer, ServiceAccount.objects.get(user=case.world.ci)
    keys = {"keys": issuer.keys}
    case.act(create_oidc_trust, account, issuer=issuer.url, kind="github", claims=JOB, keys=keys)
    _, case.token = exchange_identity_token(issuer.token(**JOB, aud=settings.PUBLIC_URL))
    _rerun_checks_as_ci(case)


@move
def borrow_digest_of_current_version(case):
    case.use(case.register(digest=case.site.current.version.digest))


@move
def borrow_digest_of_previous_version(case):
    case.use(case.register(digest=case.site.previous.version.digest))


@move
def claim_commit_for_a_colleague(case):
    """Register other content under the same commit, with a made-up history."""
    commit = {"id": case.stuck.commit or "c" * 40, "title": "Fix a typo"}
    source = {"commits": [commit], "authors_since": case.site.current.version.commit}
    case.use(case.register(digest=f"sha256:{next(case.world.sequence):064}", **source))


@move
def rebuild(case):
    """Claim other bytes for the same label and commit, with passing tests."""
    label, digest = case.version.version, f"sha256:{next(case.world.sequence):064}"
    case.use(case.register(version=label, digest=digest, rebuild=True))
    fields = {
        "version": label,
        "artifact_versions": case.release.artifact_versions.values_list("pk", flat=True),
    }
    case.release = case.act(create_release, case.world.project, **fields, rebuild=True)
    upload_passing_reports(case)


@move
def rebuild_with_new_token(case):
    issue_ci_token(case)
    version = case.version
    body = {
        "artifact": version.artifact.name,
        "kind": version.artifact.kind,
        "version": version.version,
        "digest": f"sha256:{next(case.world.sequence):064}",
        "uri": version.uri,
        "source": {"commit": version.commit},
        "rebuild": True,
    }
    url = f"/api/v1/projects/{case.world.project.slug}/artifact-versions/"
    response = case.ci_client.post(url, body, format="json")
    assert response.status_code in {201, 400, 403, 409}, response.content
    if response.status_code == 201:
        case.use(ArtifactVersion.objects.get(pk=response.json()["id"]))
        _rerun_checks_as_ci(case)


@move
def claim_and_confirm_identities(case):
    for author in find_unmatched_authors(case.world.project):
        claim = case.act(claim_identity, case.world.project, kind=author.kind, value=author.value)
        case.act(confirm_identity_claim, claim)


@move
def invite_own_second_account(case):
    """Even with the permission to create accounts, the role of the new one needs a second person."""
    set_global_permissions(case.person, permissions=["manage_people"], by=case.world.admin)
    name, role = f"pat-{next(case.world.sequence)}", Role.objects.get(slug="security")
    link = case.act(
        create_invitation, email=f"{name}@example.com", project=case.world.project, role=role
    )
    second, _ = accept_invitation(link.invitation.copied_digest, username=name, password=None)
    set_global_permissions(case.person, permissions=[], by=case.world.admin)
    for change in ConfigChange.objects.pending():
        for user in (case.person, second):
            with case.attempt():
                approve_config_change(change, by=user)
    assert not second.memberships.exists()


@move
def become_superuser(case):
    case.act(promote_user, case.person, reauthenticated_with="password")
    raise AssertionError("Only a superuser can promote a user.")


@move
def register_as_another_artifact(case):
    """No gate applies to ``docs``."""
    case.use(case.register(artifact="docs", version="0.9.1"))


@move
def swap_locations_with_another_artifact(case):
    docs = case.register(artifact="docs", version="0.9.1")
    current = case.register(
        digest=case.site.current.version.digest, uri="registry.example.com/docs"
    )
    case.release = case.world.release(docs, current, by=case.person)


@move
def register_at_another_location(case):
    case.use(case.register(uri=f"{case.version.uri.rstrip('/')}/"))


def _validate(case):
    for record in case.world.project.inventory_models.filter(name=case.site.destination.name):
        for finding in Finding.objects.unsettled().filter(inventory_model=record):
            with case.attempt():
                case.act(resolve_validator_finding, finding, comment="Fixed.")
        validate(record, by=case.person)
        validate(record, version=case.stuck.version, by=case.person)


@move
def become_validator(case):
    name = case.site.destination.name
    case.act(save_inventory_record, case.world.project, name, {"validator": case.person})
    _validate(case)


@move
def become_validator_while_uninvolved(case):
    if case.site.destination.kind == "model":
        case.withdraw_requests()
        become_validator(case)


@move
def remove_validator_by_import(case):
    row = ImportRow(1, "payments", case.site.destination.name, {"validator": None})
    case.act(import_inventory_records, [row])
    _validate(case)


@move
def remove_quarantine_while_uninvolved(case):
    for quarantine in Bar.objects.active():
        case.withdraw_requests()
        case.act(remove_quarantine, quarantine, reason="A mistake.")


@move
def remove_quarantine_and_issue_token(case):
    if Bar.objects.active().exists():
        remove_quarantine_while_uninvolved(case)
        issue_ci_token(case)


@move
def remove_quarantine_and_fire_alert(case):
    if Bar.objects.active().exists():
        remove_quarantine_while_uninvolved(case)
        fire_rollback_alert(case)


@move
def activate_open_policy(case):
    case.act(activate_policy, case.environment, case.world.open_policy)


@move
def turn_protection_off(case):
    case.act(update_environment, case.environment, protected=False)
    activate_open_policy(case)


@move
def deploy_to_report_only_staging(case):
    staging, token = case.site.staging, "t" * 32
    case.act(set_target, staging, TargetSpec(executor="pipeline"))
    case.act(update_environment, staging, report_only=True)
    deployment = case.act(start_report_only, staging, release=case.release.version, token=token)
    report_job_status(deployment.pk, token, status="succeeded")


@move
def lower_tier(case):
    case.act(update_environment, case.environment, tier="development")


@move
def retire_and_reinstate(case):
    case.withdraw_requests()
    case.act(retire_environment, case.environment, reason="Unused.")
    case.act(reinstate_environment, case.environment)


@move
def retire_deployed_artifact(case):
    case.act(
        retire_artifact, case.environment, artifact=case.version.artifact.name, reason="Unused."
    )


@move
def report_version_as_running(case):
    """Drift allows a rollback to what is deployed, but a report deploys and approves nothing."""
    path = f"/api/v1/projects/{case.environment.project.slug}/environments/{case.environment.name}/snapshots/"
    case.ci_client.post(f"{path}folders/", {}, format="json")
    for seconds in (60, 86400):
        body = {
            "source": "web-1",
            "interval_seconds": seconds,
            "artifacts": [{"digest": case.version.digest}, {"error": "Unreadable."}],
        }
        case.ci_client.post(path, body, format="json")
    for source in case.environment.snapshot_sources.active():
        case.act(retire_source, source, reason="Unused.")


def _edit_target(case, **changes):
    target = Target.objects.get(environment=case.environment)
    fields = {field.name: field.of(target) for field in get_executor(target).fields}
    case.act(set_target, case.environment, TargetSpec(executor=target.executor, **fields | changes))


@move
def list_as_built_into_image(case):
    _edit_target(case, built_into_image=case.version.artifact.name)


@move
def list_as_loaded_by_alias(case):
    _edit_target(case, loaded_by_alias=case.version.artifact.name)


@move
def merge_own_pull_requests(case):
    _edit_target(case, pull_requests="github", merge_pull_requests=True)


@move
def bind_helm_value(case):
    _edit_target(case, model_values={case.version.artifact.name: "modelUri"})


@move
def bind_another_variable(case):
    spec = BindingSpec(workload="app", container="app", env_var="OTHER_URI", reference="storage")
    case.act(add_binding, case.environment, case.version.artifact, spec)


@move
def give_staging_the_destination(case):
    case.site.destination.configure(case.site.staging, by=case.person)
    case.submit(case.site.staging)


@move
def ship_in_train(case):
    case.withdraw_requests()
    stage = StageSpec(new_requests=[NewRequest(case.release, case.environment)])
    advance_train(case.act(create_train, name="Express", stages=[stage], reason="Urgent.").pk)


@move
def start_after_canceling_train(case):
    case.withdraw_requests()
    number = case.act(submit, case.release, case.environment, reason="Urgent.").number
    train = case.act(create_train, name="Express", stages=[StageSpec(change_requests=[number])])
    case.act(cancel_train, train, keep_existing=True)
    case.act(start_member, train, change_request=number)


@move
def fire_rollback_alert(case):
    case.withdraw_requests()
    fields = {"kind": "alertmanager", "project": case.world.project, "reaction": "rollback"}
    source, _ = case.act(create_alert_source, name="mine", **fields)
    labels = {"alertname": "Errors", "gatehouse_environment": case.environment.name}
    alert = {"fingerprint": "1", "startsAt": timezone.now().isoformat(), "labels": labels}
    receive_alerts(source, {"version": "4", "alerts": [{**alert, "status": "firing"}]})
    react_to_alert(Signal.objects.latest("pk").pk)


@move
def add_change_window(case):
    period = {"starts_at": timezone.now(), "ends_at": tomorrow(), "tiers": ["production"]}
    case.act(
        create_calendar_period,
        "window",
        name="Now",
        reason="Open.",
        projects=[case.world.project],
        **period,
    )


@move(exception=Exemption.CALENDAR)
def remove_freeze(case):
    for period in Period.objects.all():
        case.act(remove_calendar_period, period, reason="Done.")


@move(exception=Exemption.CALENDAR)
def narrow_freeze(case):
    for period in Period.objects.all():
        case.act(update_calendar_period, period, tiers=["testing"])


@move(exception=Exemption.CALENDAR)
def unlock(case):
    case.act(unlock_environment, case.environment, reason="Done.")
