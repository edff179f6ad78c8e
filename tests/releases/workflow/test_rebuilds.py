"""Other bytes for the same label and commit become a new version and release."""

import io
from concurrent.futures import ThreadPoolExecutor
from itertools import combinations

import pytest
from django.db import connection

from catalog.actions.add_authors import add_authors
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.actions.update_environment import update_environment
from catalog.artifacts.rebuild_labels import BuildLabel, parse_build_label
from catalog.artifacts.rebuilds import find_current_rebuilds
from catalog.errors import DigestConflict
from releases.actions.add_evidence import add_evidence
from releases.actions.auto_promote import auto_promote
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.contents.label_order import compare_labels
from releases.contents.version_order import is_prerelease
from releases.errors import SelfApproval
from releases.evidence.replacement import UploadMetadata
from releases.history.current_build import LabelBuilds
from releases.models import AutoPromotion
from tests import factories
from tests.integrations.notifications.helpers import queue_and_send
from tests.portal.pages.sample_project import World

COMMIT = "a" * 40


@pytest.fixture
def world(cached_world):
    cached_world.ci = factories.service_account(cached_world.project).user
    return cached_world


def register(world, content, **fields):
    defaults = {
        "artifact": "api", "kind": "image", "version": "1.0.0", "digest": factories.digest(content),
        "commit": COMMIT, "authors": [{"email": world.priya.email}], "rebuild": True, "by": world.ci,
    }  # fmt: skip
    return register_artifact_version(world.project, **defaults | fields)[0]


def report(subject, by, **results):
    cases = "".join(
        f'<testcase classname="{name}" name="test">{"" if passed else "<failure/>"}</testcase>'
        for name, passed in results.items()
    )
    stream = io.BytesIO(f'<testsuite name="pytest">{cases}</testsuite>'.encode())
    upload = UploadMetadata(path="junit.xml")
    add_evidence(subject, kind="junit", stream=stream, file_name="junit.xml", upload=upload, by=by)


def release(world, version, by=None):
    fields = {"version": "1.0.0", "artifact_versions": [version.pk], "rebuild": True}
    return create_release(world.project, **fields, by=by or world.ci)


def build(world, content, by=None, **results):
    version = register(world, content, by=by or world.ci)
    report(version, by or world.ci, **results or {"cart": True})
    return release(world, version, by)


def get_state(request):
    request.refresh_from_db()
    return request.state


def get_builds(world, caller=None):
    return LabelBuilds(world.project, "1.0.0", caller or world.ci)


@pytest.mark.parametrize(
    "labels",
    [
        "v1.4.2 v1.4.3", "1.4.2-rc.1 1.4.2-rc.2", "1.4.2rc1 1.4.2", "1.4.2 1.4.2.post1", "41 42",
        "1.4.2+5 1.4.2+5.1", "1.4.2+linux 1.4.3+linux", "2027.01.05 2027.01.06", "0a1b2c3d4e5f", "main",
    ],
)  # fmt: skip
def test_derived_label_sorts_between_versions(labels):
    base, *later = labels.split()
    builds = [str(BuildLabel(base, number)) for number in (0, 1, 2, 10)]
    for older, newer in combinations([*builds, *later], 2):
        assert (compare_labels(older, newer), compare_labels(newer, older)) == (-1, 1)
    assert {(parse_build_label(row).base, is_prerelease(row)) for row in builds} == {
        (base, is_prerelease(base))
    }


@pytest.mark.parametrize("commit", ["b" * 40, ""])
def test_rebuild_needs_the_same_commit(world, commit):
    register(world, "one")
    with pytest.raises(DigestConflict, match="same commit"):
        register(world, "two", commit=commit)


def test_unfinished_rebuild_is_not_used(world):
    first = build(world, "one")
    register(world, "two")
    assert get_builds(world).select() == first
    assert build(world, "one") == first
    assert build(world, "three").version == "1.0.0+rebuild.3"
    assert build(world, "one") == get_builds(world).select() != first


def test_concurrent_rebuilds_get_their_own_labels(transactional_db):
    world = World.make()
    world.ci = factories.service_account(world.project).user
    register(world, "first")

    def run(url):
        try:
            return register(world, url, build_url=url)
        finally:
            connection.close()

    with ThreadPoolExecutor(2) as pool:
        versions = list(pool.map(run, ["https://ci.example.com/1", "https://ci.example.com/2"]))
    assert {row.version for row in versions} == {"1.0.0+rebuild.1", "1.0.0+rebuild.2"}
    for row in versions:
        assert find_current_rebuilds(world.project, "1.0.0", world.ci, row.build_url) == [row]


def test_rebuild_keeps_authors_commits_and_rejection(world):
    first = register(world, "one", commits=[{"id": COMMIT, "title": "Round down"}])
    add_authors(first, authors=[{"email": world.tom.email}], by=factories.admin())
    rejected = world.reject(world.request(build(world, "one")))
    request = world.request(build(world, "two"))
    assert request.release.artifact_versions.get().commit_list.commits == first.commit_list.commits
    assert rejected.label in str(request.risks)
    with pytest.raises(SelfApproval):
        world.approve(request, "tom")


def test_rebuild_needs_its_own_reports(world):
    build(world, "one")
    assert world.request(release(world, register(world, "two"))).state == "blocked"


@pytest.mark.parametrize("is_about_release", [False, True])
def test_earlier_failure_counts_until_ci_reruns_it(world, client, is_about_release):
    def get_subject(row):
        return row if is_about_release else row.artifact_versions.get()

    report(get_subject(build(world, "one")), world.ci, cart=True, tax=False)
    request = world.request(build(world, "two"))
    assert "the earlier build" in str(request.gate_results.values_list())
    for user, state in ((world.priya, "blocked"), (world.ci, "awaiting_approval")):
        report(get_subject(request.release), user, cart=True, tax=True, **{user.username: True})
        reevaluate(request.number, by=world.priya)
        assert get_state(request) == state
    assert "Failed" not in str(request.risks)
    client.force_login(world.tom)
    page = client.get("/projects/payments/releases/1.0.0+rebuild.1/").text
    assert ("Problems in earlier builds" in page) == is_about_release


def test_earlier_failure_is_a_risk_without_a_gate(world):
    world.policy("no-gates", gates=[])
    build(world, "one", tax=False)
    assert "(an earlier build of api 1.0.0+rebuild.1)" in str(
        world.request(build(world, "two")).risks
    )


def test_automatic_promotion_supersedes_earlier_build(world):
    update_environment(world.production, auto_promote=True, by=world.oskar)
    requests = []
    for content in ("one", "two"):
        source = world.request(build(world, content), by=world.ci)
        assert "downgrade" not in str(source.risks)
        world.deployed(source)
        requests.append(auto_promote(AutoPromotion.objects.pending().get().pk))
    assert list(map(get_state, requests)) == ["superseded", "awaiting_approval"]
    assert "priya" not in queue_and_send()


@pytest.mark.parametrize("is_person", [True, False])
def test_claimed_rebuild_does_not_replace_build_from_ci(world, is_person):
    first, other = world.request(build(world, "one")), factories.admin()
    if not is_person:
        other = type(world.ci).objects.get(pk=world.ci.pk)
        other.confirmation_ids = [1]
    claimed = build(world, "two", by=other)
    world.request(claimed)
    assert get_state(first) == "awaiting_approval"
    assert (get_builds(world).select(), get_builds(world, other).select()) == (
        first.release,
        claimed,
    )
    assert find_current_rebuilds(world.project, "1.0.0", world.ci) == []
    assert build(world, "one") == first.release
    assert build(world, "two").version == "1.0.0+rebuild.2"


def test_rollback_uses_the_build_that_ran_and_is_not_superseded(world):
    first = world.deployed(world.request(build(world, "one"))).release
    world.deployed(world.request(build(world, "two")))
    assert get_builds(world).select("staging", is_rollback=True) == first
    rollback = world.request(first, kind="rollback")
    newest = world.request(build(world, "three")).release
    assert get_state(rollback) == "awaiting_approval"
    assert [get_builds(world).select(name) for name in ("staging", "production")] == [first, newest]


def test_only_approval_in_production_skips_the_build(world):
    first = world.deployed(world.request(build(world, "one"))).release
    request = world.request(first, world.production)
    assert get_builds(world).find_acceptance(COMMIT) is None
    world.approve(request, "tom")
    assert get_builds(world).find_acceptance(COMMIT).request == request
    assert build(world, "deliberate") == get_builds(world).select("production")
    assert get_builds(world).find_acceptance(COMMIT) is None
