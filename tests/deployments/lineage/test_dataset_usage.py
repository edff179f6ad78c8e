"""Dataset usage: the versions built from a dataset version, and where they are deployed."""

import io

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from catalog.models import User
from deployments.lineage.dataset_usage import MAX_PAGE_RESULTS, get_dataset_usage
from deployments.lineage.dataset_versions import find_dataset_versions, get_digest_forms, is_digest
from deployments.models import Deployment
from models_registry.models import Intake, ModelVersion
from releases.actions.add_evidence import add_evidence
from tests.releases.model_review.test_comparison import mark_deployed, model
from tests.releases.model_review.test_data_changes import ONE, TWO, lock

THREE = "3" * 32
BAD = f"md5:{ONE}"


def pipeline(raw, features, name="features"):
    """Return a dvc.lock in which one stage derives features from raw data and another trains on them."""
    return (
        "schema: '2.0'\nstages:\n  prepare:\n    cmd: x\n"
        f"    deps:\n    - path: raw\n      hash: md5\n      md5: {raw}\n"
        f"    outs:\n    - path: {name}\n      hash: md5\n      md5: {features}\n"
        "  train:\n    cmd: y\n"
        f"    deps:\n    - path: {name}\n      hash: md5\n      md5: {features}\n"
    ).encode()


def train_model(scene, md5=ONE, artifact="credit"):
    version = model(scene, artifact=artifact, datasets=[])
    scene.evidence(version, lock(md5), kind="dvc")
    return version


def get_usage(scene, digest=BAD, limit=MAX_PAGE_RESULTS):
    return get_dataset_usage(digest, reader=scene.admin, limit=limit)


def names(usage):
    return [use.name for use in usage.versions]


def deployed_to(usage):
    return [(item.use.name, item.environment) for item in usage.serving]


def test_deployed_model_is_found_by_dataset_digest(scene):
    version = train_model(scene)
    train_model(scene, TWO, "fraud")
    deployment = mark_deployed(scene, version)
    usage = get_usage(scene)
    assert names(usage) == [str(version)]
    (serving,) = usage.serving
    assert (serving.environment, serving.label) == ("staging", deployment.change_request.label)
    assert serving.use.through == ["data/loans.parquet (dvc.lock)"]
    assert (usage.names, usage.remarks) == (["data/loans.parquet"], [])


def test_replaced_version_is_listed_but_not_deployed(scene):
    old = train_model(scene)
    mark_deployed(scene, old)
    mark_deployed(scene, train_model(scene, TWO))
    usage = get_usage(scene)
    assert (names(usage), deployed_to(usage)) == ([str(old)], [])


@pytest.mark.parametrize("queried", [ONE, BAD])
@pytest.mark.parametrize("logged", [ONE, BAD])
def test_digest_matches_with_or_without_algorithm_prefix(scene, queried, logged):
    row = {"name": "loans", "digest": logged, "strength": "strong"}
    version = model(scene, datasets=[row])
    assert names(get_usage(scene, queried)) == [str(version)]


def test_mlflow_digest_matches_with_weak_digest_warning(scene):
    row = {"name": "loans", "digest": "delta:t@3", "strength": "strong", "said": "c4cf349b"}
    version = model(scene, datasets=[row])
    usage = get_usage(scene, "c4cf349b")
    assert names(usage) == [str(version)]
    assert (
        "covers only the first rows). Different content can have the same digest"
        in usage.remarks[0]
    )
    assert get_usage(scene, "delta:t@3").remarks == []


def test_versions_with_weak_digests_are_counted_in_warning(scene):
    strong = model(scene, datasets=[{"name": "loans", "digest": ONE, "strength": "strong"}])
    model(scene, datasets=[{"name": "loans", "digest": TWO, "strength": "strong"}])
    model(scene, datasets=[{"name": "loans", "digest": "c4cf349b", "strength": "weak"}])
    model(scene, datasets=[{"name": "homes", "digest": "", "strength": "none"}])
    usage = get_usage(scene)
    assert names(usage) == [str(strong)]
    (remark,) = usage.remarks
    assert remark.startswith("1 other version references loans by a digest that does not identify")


def test_derived_datasets_are_followed_across_pipelines(scene):
    first, second, third = (model(scene, artifact=f"m{n}", datasets=[]) for n in range(3))
    scene.evidence(first, pipeline(ONE, TWO), kind="dvc")
    scene.evidence(second, pipeline(TWO, THREE, name="second"), kind="dvc")
    scene.evidence(third, lock(THREE, path="bought"), kind="dvc")
    mark_deployed(scene, third)
    usage = get_usage(scene)
    assert set(names(usage)) == {str(first), str(second), str(third)}
    assert deployed_to(usage) == [(str(third), "staging")]
    assert usage.serving[0].use.through == ["bought, derived from raw (dvc.lock)"]
    assert [(state.name, state.made_from) for state in usage.prepared] == [
        ("features", "raw"),
        ("second", "raw"),
    ]
    assert set(names(get_usage(scene, f"md5:{THREE}"))) == {str(second), str(third)}


def test_superseded_version_report_is_ignored(scene):
    version = train_model(scene)
    scene.evidence(version, lock(TWO), kind="dvc")
    assert names(get_usage(scene)) == []
    assert names(get_usage(scene, f"md5:{TWO}")) == [str(version)]


def test_release_report_applies_only_within_that_release(scene):
    version, image = model(scene, datasets=[]), scene.version("api")
    bad = scene.release(version, image, tested=False)
    add_evidence(bad, kind="dvc", stream=io.BytesIO(lock(ONE)), by=scene.admin)
    mark_deployed(scene, version)
    assert (names(get_usage(scene)), deployed_to(get_usage(scene))) == ([str(version)], [])
    mark_deployed(scene, release=bad)
    assert deployed_to(get_usage(scene)) == [(str(version), "staging")]


def test_superseded_release_report_is_ignored(scene):
    version = model(scene, artifact="credit", datasets=[])
    release = mark_deployed(scene, version).change_request.release
    scene.evidence(release, lock(ONE), kind="dvc")
    assert names(get_usage(scene)) == [str(version)]
    scene.evidence(release, lock(TWO), kind="dvc")
    assert (names(get_usage(scene)), deployed_to(get_usage(scene))) == ([], [])
    assert names(get_usage(scene, f"md5:{TWO}")) == [str(version)]
    scene.evidence(release, b"schema: '2.0'\nstages: {}\n", kind="dvc")
    assert names(get_usage(scene, f"md5:{TWO}")) == []


def test_pending_request_is_listed_until_it_ends(scene):
    version = train_model(scene)
    scene.use_policy(scene.production, gates=[], approvals=[])
    request = scene.request(scene.release(version, tested=False), scene.production)
    (pending,) = get_usage(scene).coming
    assert (pending.label, pending.environment, pending.names) == (
        request.label,
        "production",
        [str(version)],
    )
    type(request).objects.filter(pk=request.pk).update(state="withdrawn")
    assert get_usage(scene).coming == []


def test_limit_keeps_deployed_versions_and_reports_truncation(scene):
    oldest = train_model(scene)
    mark_deployed(scene, oldest)
    rest = [train_model(scene) for _ in range(3)]
    usage = get_usage(scene, limit=1)
    assert names(usage) == [str(rest[-1]), str(oldest)]
    assert usage.remarks == [
        "Showing the newest 1 of 3 versions that are neither deployed nor pending."
    ]


def test_every_affected_model_of_an_environment_is_listed(scene):
    versions = [train_model(scene), train_model(scene, artifact="fraud")]
    for version in versions:
        mark_deployed(scene, version)
    assert sorted(deployed_to(get_usage(scene))) == [(str(row), "staging") for row in versions]


def test_dataset_artifact_is_found_by_its_own_digest(scene):
    loans = scene.version("loans", kind="dataset")
    mark_deployed(scene, loans)
    usage = get_usage(scene, loans.digest)
    assert usage.serving[0].use.through == ["the dataset itself, registered as an artifact"]


def test_usage_is_limited_to_visible_projects(scene):
    version = model(scene, datasets=[])
    scene.evidence(version, pipeline(ONE, TWO), kind="dvc")
    mark_deployed(scene, version)
    assert get_usage(scene).prepared
    stranger = User.objects.create_user("olga", "olga@example.com", full_name="Olga")
    usage = get_dataset_usage(BAD, reader=stranger, limit=MAX_PAGE_RESULTS)
    assert not (usage.versions or usage.serving or usage.coming or usage.prepared or usage.names)
    assert find_dataset_versions("data/loans.parquet", reader=stranger, limit=9) == []


def test_name_search_lists_dataset_versions_with_reference_counts(scene):
    for md5 in (ONE, ONE, TWO):
        train_model(scene, md5)
    matches = find_dataset_versions("data/loans.parquet", reader=scene.admin, limit=9)
    assert {state.digest: count for state, count in matches} == {BAD: 2, f"md5:{TWO}": 1}


def test_query_count_is_constant(scene):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            get_usage(scene)
        return len(queries)

    mark_deployed(scene, train_model(scene))
    scene.request(scene.release(train_model(scene), tested=False))
    baseline = count_queries()
    for number in range(3):
        mark_deployed(scene, train_model(scene, artifact=f"m{number}"))
        scene.request(scene.release(train_model(scene), tested=False))
    assert count_queries() == baseline


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (BAD, True), (ONE, True), ("c4cf349b", True), ("delta:t@3", True), (f"{ONE}.dir", True),
        ("loans", False), ("facade", False), ("s3://lake/loans", False), ("md5:", False),
    ],
)  # fmt: skip
def test_is_digest_distinguishes_digests_from_names(text, expected):
    assert is_digest(text) is expected


def test_page_lists_versions_for_name_that_looks_like_digest(scene, client):
    version = model(scene, datasets=[])
    scene.evidence(version, lock(ONE, path="20261101"), kind="dvc")
    client.force_login(scene.admin)
    html = client.get(reverse("deployments:data"), {"q": "20261101"}).content.decode()
    assert f"?q=md5%3A{ONE}" in html


def test_request_in_unknown_state_is_listed_as_pending(scene):
    request = scene.request(scene.release(train_model(scene), tested=False))
    type(request).objects.filter(pk=request.pk).update(state="errored")
    assert get_usage(scene).coming == []
    now = timezone.now()
    deployment = Deployment.objects.create(
        change_request=request,
        environment=request.environment,
        state="errored",
        finished_at=now,
        give_up_at=now,
        lease_until=now,
    )
    deployment.steps.create(position=1, verb="apply", state="done")
    assert [item.label for item in get_usage(scene).coming] == [request.label]


def test_digest_forms_do_not_mix_algorithms():
    assert get_digest_forms(f"md5-dos2unix:{ONE}") == {f"md5-dos2unix:{ONE}"}
    assert f"md5-dos2unix:{ONE}" not in get_digest_forms(ONE)
    commit = "5d1c" * 10
    assert (
        get_digest_forms(commit) == get_digest_forms(f"git:{commit}") == {commit, f"git:{commit}"}
    )


def test_page_searches_by_digest_and_by_name(scene, client):
    version = train_model(scene)
    mark_deployed(scene, version)
    client.force_login(scene.admin)
    page = reverse("deployments:data")
    assert "Search for a dataset" in client.get(page).content.decode()
    html = client.get(page, {"q": BAD}).content.decode()
    assert "Usage of data/loans.parquet" in html
    assert str(version) in html
    by_name = client.get(page, {"q": "data/loans.parquet"}).content.decode()
    assert f"?q=md5%3A{ONE}" in by_name
    assert "No matching dataset" in client.get(page, {"q": "nothing like it"}).content.decode()
    for odd in ("\x00", "x" * 500, "delta:", "é🙂"):
        assert client.get(page, {"q": odd}).status_code == 200


def test_page_mentions_version_with_incomplete_import(scene, client):
    dataset = {"name": "loans", "digest": BAD, "strength": "strong"}
    registered_model = model(scene, datasets=[]).model_version.model
    ModelVersion.objects.create(
        model=registered_model, number=99, intake=Intake.WAITING, datasets=[dataset]
    )
    client.force_login(scene.admin)
    html = client.get(reverse("deployments:data"), {"q": BAD}).content.decode()
    assert "Also referenced by 1 model version whose import is incomplete" in html
    assert "No matching dataset" not in html
