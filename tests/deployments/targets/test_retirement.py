"""What is retired or archived keeps its history, and takes nothing new until it is brought back."""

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

WHY = "The customer has left."


@pytest.fixture
def scene(db):
    made = make_scene()
    made.person("olga", "project-admin")
    return made


def events(subject):
    stream = Event.objects.filter(stream=subject.audit_stream).order_by("stream_seq")
    return list(stream.values_list("type", flat=True))


def test_nothing_is_asked_for_in_a_retired_environment_whoever_asks(scene):
    release = scene.release()
    retired = retire_environment(scene.staging, reason=WHY, by=scene.olga)
    for somebody in (scene.priya, scene.ci, scene.admin):
        with pytest.raises(InvalidState, match=r"staging was retired on .* bring it back"):
            scene.request(release, retired, by=somebody)
    with pytest.raises(InvalidState, match="was retired"):
        simulate_change_request(release, retired, by=scene.priya)
    assert not EnvironmentUserObjectPermission.objects.filter(content_object=retired).exists()
    assert has_permission(scene.priya, Permission.SUBMIT_CHANGE, scene.production)


def test_it_comes_back_with_its_roles(scene):
    before = set(
        EnvironmentUserObjectPermission.objects.values_list("user", "permission", "content_object")
    )
    retire_environment(scene.staging, reason=WHY, by=scene.olga)
    back = reinstate_environment(scene.staging, by=scene.olga)
    held = EnvironmentUserObjectPermission.objects.values_list(
        "user", "permission", "content_object"
    )
    assert set(held) == before
    scene.in_force(approvals=[])
    assert scene.request(environment=back).number
    assert events(back)[:2] == ["catalog.environment_retired", "catalog.environment_reinstated"]


def test_what_is_under_way_comes_to_an_end_first(scene):
    request = scene.request()
    for close in (
        lambda: retire_environment(scene.staging, reason=WHY, by=scene.olga),
        lambda: archive_project(scene.project, reason=WHY, by=scene.olga),
    ):
        with pytest.raises(InvalidState, match=f"{request.label} did not come to an end yet"):
            close()
    withdraw(request.number, comment="Nobody wants it.", by=scene.priya)
    owed = Review.objects.create(change_request=request, owner=scene.tom, due_at=in_an_hour())
    with pytest.raises(InvalidState, match=request.label):  # it would hold the others for good
        retire_environment(scene.staging, reason=WHY, by=scene.olga)
    owed.delete()
    assert retire_environment(scene.staging, reason=WHY, by=scene.olga).retired_at


def test_what_was_found_there_is_closed_with_it(scene):
    facts = {
        "place": "Deployment api",
        "sentence": "It is degraded.",
        "severity": Severity.HIGH,
        "facts": {},
    }
    found = open_finding(scene.staging, "degraded", **facts)
    retire_environment(scene.staging, reason=WHY, by=scene.olga)
    found.refresh_from_db()
    assert (found.state, found.comment) == ("settled", "The environment was retired.")
    assert not Finding.objects.unsettled().exists()


def test_an_archived_project_takes_nothing_new_and_is_read_as_before(scene):
    release = scene.release()
    retire_environment(scene.production, reason=WHY, by=scene.olga)
    archived = archive_project(scene.project, reason=WHY, by=scene.olga)
    assert Project.objects.visible_to(scene.tom).filter(pk=archived.pk).exists()
    with pytest.raises(InvalidState, match="was archived on"):
        scene.evidence(Release.objects.get(pk=release.pk), {"coverage": 90})
    with pytest.raises(InvalidState, match="was archived on"):
        create_environment(archived, name="new", tier="testing", by=scene.admin)
    with pytest.raises(InvalidState, match="was retired on"):
        scene.request(release, archived.environments.get(name="staging"), by=scene.admin)
    with pytest.raises(InvalidState, match="was archived on"):
        reinstate_environment(scene.staging, by=scene.olga)
    back = unarchive_project(archived, by=scene.olga)
    assert [each.name for each in back.environments.in_use()] == ["staging"]
    assert scene.request(release, scene.staging).number


def test_only_those_who_manage_the_project_close_it_and_each_says_why(scene):
    for close, thing in ((retire_environment, scene.staging), (archive_project, scene.project)):
        with pytest.raises(NotPermitted):
            close(thing, reason=WHY, by=scene.priya)
        with pytest.raises(InvalidInput, match="Say why"):
            close(thing, reason="  ", by=scene.olga)
    for back, thing in ((reinstate_environment, scene.staging), (unarchive_project, scene.project)):
        with pytest.raises(NotPermitted):
            back(thing, by=scene.priya)
        with pytest.raises(InvalidState):
            back(thing, by=scene.olga)


def test_a_page_that_would_change_a_retired_environment_says_so_whoever_opens_it(scene, client):
    retired = retire_environment(scene.staging, reason=WHY, by=scene.olga)
    for somebody in (scene.olga, scene.admin):
        client.force_login(somebody)
        answer = client.get(f"/projects/payments/environments/{retired.name}/policy/")
        assert answer.status_code == 403
        assert "was retired on" in answer.content.decode()
