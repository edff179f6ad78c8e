"""Retired environments and archived projects keep their history and are read-only until restored."""

import pytest

from audit.models import Event
from catalog.actions.create_environment import create_environment
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import EnvironmentUserObjectPermission, Project
from catalog.permissions import Permission, has_permission
from deployments.actions.archive_project import archive_project
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.retire_environment import retire_environment
from deployments.actions.unarchive_project import unarchive_project
from deployments.findings.transitions import open_finding
from models_registry.models import Finding, Severity
from releases.actions.withdraw import withdraw
from releases.models import Release, Review
from releases.simulation.dry_run import simulate_change_request
from tests.releases.scenario import in_an_hour, make_scene

REASON = "The customer has left."


@pytest.fixture
def scene(db):
    scene = make_scene()
    scene.person("olga", "project-admin")
    return scene


def events(subject):
    stream = Event.objects.filter(stream=subject.audit_stream).order_by("stream_seq")
    return list(stream.values_list("type", flat=True))


def test_retired_environment_rejects_requests_from_everyone(scene):
    release = scene.release()
    retired = retire_environment(scene.staging, reason=REASON, by=scene.olga)
    for user in (scene.priya, scene.ci, scene.admin):
        with pytest.raises(InvalidState, match=r"staging was retired on .* can restore it"):
            scene.request(release, retired, by=user)
    with pytest.raises(InvalidState, match="was retired"):
        simulate_change_request(release, retired, by=scene.priya)
    assert not EnvironmentUserObjectPermission.objects.filter(content_object=retired).exists()
    assert has_permission(scene.priya, Permission.SUBMIT_CHANGE, scene.production)


def test_reinstated_environment_regains_its_permissions(scene):
    before = set(
        EnvironmentUserObjectPermission.objects.values_list("user", "permission", "content_object")
    )
    retire_environment(scene.staging, reason=REASON, by=scene.olga)
    reinstated = reinstate_environment(scene.staging, by=scene.olga)
    permissions = EnvironmentUserObjectPermission.objects.values_list(
        "user", "permission", "content_object"
    )
    assert set(permissions) == before
    scene.use_policy(approvals=[])
    assert scene.request(environment=reinstated).number
    assert events(reinstated)[:2] == [
        "catalog.environment_retired",
        "catalog.environment_reinstated",
    ]


def test_open_requests_and_reviews_block_retirement(scene):
    request = scene.request()
    for close in (
        lambda: retire_environment(scene.staging, reason=REASON, by=scene.olga),
        lambda: archive_project(scene.project, reason=REASON, by=scene.olga),
    ):
        with pytest.raises(InvalidState, match=f"Still in progress: {request.label}"):
            close()
    withdraw(request.number, comment="Nobody wants it.", by=scene.priya)
    review = Review.objects.create(change_request=request, owner=scene.tom, due_at=in_an_hour())
    with pytest.raises(
        InvalidState, match=request.label
    ):  # an overdue review would block other environments forever
        retire_environment(scene.staging, reason=REASON, by=scene.olga)
    review.delete()
    assert retire_environment(scene.staging, reason=REASON, by=scene.olga).retired_at


def test_retirement_resolves_open_findings(scene):
    facts = {
        "place": "Deployment api",
        "sentence": "It is degraded.",
        "severity": Severity.HIGH,
        "facts": {},
    }
    finding = open_finding(scene.staging, "degraded", **facts)
    retire_environment(scene.staging, reason=REASON, by=scene.olga)
    finding.refresh_from_db()
    assert (finding.state, finding.comment) == ("settled", "The environment was retired.")
    assert not Finding.objects.unsettled().exists()


def test_archived_project_is_read_only(scene):
    release = scene.release()
    retire_environment(scene.production, reason=REASON, by=scene.olga)
    archived = archive_project(scene.project, reason=REASON, by=scene.olga)
    assert Project.objects.visible_to(scene.tom).filter(pk=archived.pk).exists()
    with pytest.raises(InvalidState, match="was archived on"):
        scene.evidence(Release.objects.get(pk=release.pk), {"coverage": 90})
    with pytest.raises(InvalidState, match="was archived on"):
        create_environment(archived, name="new", tier="testing", by=scene.admin)
    with pytest.raises(InvalidState, match="was retired on"):
        scene.request(release, archived.environments.get(name="staging"), by=scene.admin)
    with pytest.raises(InvalidState, match="was archived on"):
        reinstate_environment(scene.staging, by=scene.olga)
    restored = unarchive_project(archived, by=scene.olga)
    assert [environment.name for environment in restored.environments.in_use()] == ["staging"]
    assert scene.request(release, scene.staging).number


def test_retiring_and_archiving_require_permission_and_reason(scene):
    for close, subject in ((retire_environment, scene.staging), (archive_project, scene.project)):
        with pytest.raises(NotPermitted):
            close(subject, reason=REASON, by=scene.priya)
        with pytest.raises(InvalidInput, match="Enter a reason"):
            close(subject, reason="  ", by=scene.olga)
    for restore, subject in (
        (reinstate_environment, scene.staging),
        (unarchive_project, scene.project),
    ):
        with pytest.raises(NotPermitted):
            restore(subject, by=scene.priya)
        with pytest.raises(InvalidState):
            restore(subject, by=scene.olga)


def test_edit_page_of_retired_environment_returns_403_with_reason(scene, client):
    retired = retire_environment(scene.staging, reason=REASON, by=scene.olga)
    for user in (scene.olga, scene.admin):
        client.force_login(user)
        response = client.get(f"/projects/payments/environments/{retired.name}/policy/")
        assert response.status_code == 403
        assert "was retired on" in response.content.decode()
