"""A new name sheds nothing adverse, and a new location gains nothing favorable."""

import io

import pytest

from catalog.artifacts.identity import may_share_location, parse_location
from catalog.errors import Conflict, InvalidInput
from catalog.models import ArtifactVersion
from models_registry.inventory.actions.save_record import save_inventory_record
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reject import reject
from releases.actions.waive import waive_gate
from releases.context.change import ChangeContext
from releases.errors import Quarantined
from releases.evaluation.evaluator import evaluate
from tests import factories
from tests.releases.scenario import SECURITY, TESTS_PASS, in_an_hour, junit

FREE_PATHS = {
    "approvals": [SECURITY],
    "standard": {"largest_jump": "patch"},
    "rollback": {"approvals": []},
    "emergency": {"approvals": []},
}
FROM_CI = {**TESTS_PASS, "require_ci": True}


def relabel(scenario, version, label, artifact="", **fields):
    same = {"kind": version.artifact.kind, "digest": version.digest, "uri": version.uri}
    same["commit"] = version.commit
    return scenario.version(artifact or version.artifact.name, label, **same | fields)


def model(scenario, label):
    return scenario.version("fraud", label, kind="model", uri=f"s3://models/{label}/")


def hosted(scenario, artifact, label, provider="acme", **settings):
    definition = {"provider": provider, "model_id": "large-2", "settings": settings}
    return scenario.version(artifact, label, kind="hosted_model", digest="", definition=definition)


def refuse(request):
    assert request.state == "awaiting_approval"
    digest, by = request.statement.digest, factories.person("sofia")
    reject(request.number, statement_digest=digest, comment="No.", by=by)


def needs_approval(request, reason):
    assert request.state == "awaiting_approval", request.blocking
    assert reason in " ".join(request.notices)


@pytest.fixture
def upload(scenario):
    ci = factories.service_account(scenario.project).user

    def _upload(subject, name, failed=0, by=ci):
        stream = io.BytesIO(junit(failed=failed))
        return add_evidence(subject, kind="junit", stream=stream, name=name, by=by)

    return _upload


def test_model_at_another_uri_has_no_approval_free_path(scenario, deploy):
    old, running = model(scenario, "1.0.0"), model(scenario, "1.0.1")
    good = deploy(old).release
    deploy(running)
    scenario.policy("free", **FREE_PATHS)
    moved = relabel(scenario, running, "1.0.2", uri="s3://scratch/")
    needs_approval(scenario.submit(moved), "has the digest of 1.0.1, but")
    moved = relabel(scenario, old, "1.0.3", uri="s3://scratch/")
    needs_approval(scenario.submit(moved, kind="rollback"), "has the digest of 1.0.0, but")
    assert scenario.submit(release=good, kind="rollback").state == "queued"
    assert scenario.submit(relabel(scenario, old, "1.0.4"), kind="rollback").state == "queued"


@pytest.mark.reasons("side_effect")
def test_image_uri_counts_unless_it_is_pinned(scenario, deploy):
    old = scenario.version()
    pinned_uri = f"{old.uri}@{old.digest}"
    pinned = relabel(scenario, old, "1.0.5", uri=pinned_uri)
    deploy(pinned)
    deploy(scenario.version(version="1.1.0"))
    scenario.policy("free", **FREE_PATHS)
    mirror = relabel(scenario, old, "1.0.6", uri=f"mirror.example.com/api@{old.digest}")
    assert scenario.submit(mirror, kind="rollback").state == "queued"
    by_tag = relabel(scenario, old, "1.0.7", uri=f"{old.uri}:other")
    needs_approval(scenario.submit(by_tag, kind="rollback"), "its URI")


@pytest.mark.parametrize("requested", ["tagged", "pinned"])
def test_label_that_pins_a_tag_keeps_the_standard_change(scenario, deploy, requested):
    factories.person("wanda")  # the author of every version
    old = scenario.version(version="1.0.0")
    deploy(old)
    scenario.policy("free", **FREE_PATHS)
    tagged = scenario.version(version="1.0.1", uri=f"{old.uri}:1.0.1")
    pinned = relabel(scenario, tagged, "1.0.2", uri=f"{old.uri}@{tagged.digest}")
    assert scenario.submit(tagged if requested == "tagged" else pinned).state == "queued"


@pytest.mark.parametrize("difference", ["order", "registrar", "repository"])
def test_tag_gains_nothing_from_an_unrelated_pinned_label(scenario, deploy, difference):
    factories.person("wanda")  # the author of every version
    old = scenario.version(version="1.0.0")
    deploy(old)
    scenario.policy("free", **FREE_PATHS)
    digest = factories.digest("new")
    repository = "mirror.example.com/api" if difference == "repository" else old.uri
    pinned = {"version": "1.0.2", "digest": digest, "uri": f"{repository}@{digest}"}
    if difference == "registrar":
        pinned["by"] = factories.service_account(scenario.project).user
    if difference == "order":
        scenario.version(**pinned)
    tagged = scenario.version(version="1.0.1", digest=digest, uri=f"{old.uri}:other")
    scenario.version(**pinned)
    needs_approval(scenario.submit(tagged), "has the digest of 1.0.2, but")


@pytest.mark.reasons("not_verified_before")
def test_model_at_another_uri_was_not_verified_in_staging(scenario, deploy):
    verified = model(scenario, "1.0.0")
    deploy(verified)
    scenario.policy(
        "after-staging", only=scenario.production, requires={"verified_in": ["staging"]}
    )
    production = {"environment": scenario.production}
    assert scenario.submit(relabel(scenario, verified, "1.0.1"), **production).blocking == []
    moved = scenario.submit(relabel(scenario, verified, "1.0.2", uri="s3://scratch/"), **production)
    assert "has not been deployed to staging" in moved.blocking[0]


@pytest.mark.parametrize("artifact", ["payments-api", "renamed"])
def test_release_report_follows_the_digests_until_ci_reruns_it(scenario, upload, artifact):
    scenario.policy("tested", gates=[FROM_CI])
    version = scenario.version()
    upload(scenario.create_release(version), "integration", failed=1)
    copy = relabel(scenario, version, "2.0.0", artifact)
    upload(copy, "unit")
    request = scenario.submit(copy)
    assert "same content as release" in request.blocking[0]
    upload(request.release, "smoke")
    assert evaluate(ChangeContext(request)).blocking
    upload(request.release, "integration", by=factories.admin())
    assert "same content as release" in evaluate(ChangeContext(request)).blocking[0]
    upload(request.release, "integration")
    assert not evaluate(ChangeContext(request)).blocking
    assert scenario.submit(copy).state == "queued"


@pytest.mark.reasons("failed_report")
def test_report_that_a_person_replaced_still_blocks_another_release(scenario, upload):
    scenario.policy("tested", gates=[FROM_CI])
    version = scenario.version()
    upload(version, "unit")
    first = scenario.create_release(version)
    upload(first, "integration", failed=1)
    upload(first, "integration", by=factories.admin())
    assert "uploaded manually" in scenario.submit(version).blocking[0]


@pytest.mark.parametrize("alias", ["name", "platform"])
def test_version_report_fails_but_never_passes_an_alias(scenario, upload, alias):
    scenario.policy("tested", gates=[FROM_CI])
    platform = factories.digest("amd64")
    version = scenario.version(platform_digests={platform: "linux/amd64"})
    other = {"artifact": "renamed"} if alias == "name" else {"digest": platform}
    copy = relabel(scenario, version, "2.0.0", **other)
    upload(version, "unit")
    request = scenario.submit(copy)
    assert request.state == "blocked"
    upload(copy, "unit")
    assert not evaluate(ChangeContext(request)).blocking
    upload(version, "contract", failed=1)
    assert f"same content as {version}" in evaluate(ChangeContext(request)).blocking[0]


@pytest.mark.parametrize("artifact", ["payments-api", "renamed"])
def test_digest_keeps_its_earlier_authors(scenario, artifact):
    dana = factories.person("dana")
    version = scenario.version(authors=[{"email": dana.email}])
    request = scenario.submit(relabel(scenario, version, "2.0.0", artifact, authors_since="0" * 40))
    assert dana.pk in evaluate(ChangeContext(request)).involvement.direct


@pytest.mark.parametrize("kind", ["rollback", "emergency"])
def test_rejection_removes_the_approval_free_path(scenario, deploy, kind):
    old = scenario.version()
    deploy(old)
    deploy(scenario.version())
    scenario.policy("free", **FREE_PATHS)
    refuse(scenario.submit(old))
    request = scenario.submit(relabel(scenario, old, "2.0.0"), kind=kind, incident="INC-1")
    needs_approval(request, "(rejected)")


@pytest.mark.reasons("older_version")
def test_rejection_does_not_count_against_the_deployed_version(scenario, deploy):
    api = scenario.version()
    good = deploy(api).release
    scenario.policy("free", **FREE_PATHS)
    refuse(scenario.submit(api, scenario.version("worker")))
    deploy(scenario.version(), kind="emergency", incident="INC-1")
    assert scenario.submit(release=good, kind="rollback").state == "queued"


def test_hosted_model_keeps_its_tier_and_retirement_under_other_settings(scenario):
    hosted(scenario, "assistant", "1.0.0")
    save_inventory_record(
        scenario.project, "assistant", {"risk_tier": "critical"}, by=factories.admin()
    )
    scenario.policy("tiers", approvals=[{**SECURITY, "model_risk_tiers": ["critical"]}])
    request = scenario.submit(hosted(scenario, "helper", "1.0.0", provider="ACME ", seed=1))
    assert request.state == "awaiting_approval"
    save_inventory_record(
        scenario.project, "assistant", {"lifecycle": "retired"}, by=factories.admin()
    )
    assert "assistant is retired" in evaluate(ChangeContext(request)).blocking[0]
    assert scenario.submit(hosted(scenario, "third", "1.0.0", provider="other")).state == "queued"


def test_decisions_follow_a_hosted_model_to_later_settings_only(scenario, deploy):
    first = hosted(scenario, "assistant", "1.0.0")
    deploy(first)
    scenario.policy("free", **FREE_PATHS)
    bad = hosted(scenario, "assistant", "1.1.0", seed=1)
    refuse(scenario.submit(bad))
    later = hosted(scenario, "assistant", "1.0.1", seed=2)
    needs_approval(scenario.submit(later), "(rejected)")
    add_quarantine(bad, reason="Leaks data.", by=factories.admin())
    with pytest.raises(Quarantined):
        scenario.submit(later)
    assert scenario.submit(first).blocking == []


def test_release_quarantine_follows_the_digests(scenario):
    version = scenario.version()
    request = scenario.submit(relabel(scenario, version, "2.0.0", "renamed"))
    add_quarantine(scenario.create_release(version), reason="Broken.", by=factories.admin())
    assert "is quarantined" in evaluate(ChangeContext(request)).blocking[0]


@pytest.mark.parametrize("everywhere", [False, True])
def test_quarantine_of_an_index_covers_its_platforms(scenario, everywhere):
    platform = factories.digest("amd64")
    project = factories.project("other") if everywhere else scenario.project
    index = factories.version(project, platform_digests={platform: "linux/amd64"})
    add_quarantine(index, reason="Backdoor.", everywhere=everywhere, by=factories.admin())
    with pytest.raises(Quarantined):
        scenario.submit(scenario.version(version="2.0.0", digest=platform))


def test_rollback_inherits_a_waived_prerequisite(scenario, deploy):
    never_checked = deploy(scenario.version()).release
    requires = {"verified_in": ["production"], "soak_hours": 1}
    scenario.policy("after-production", only=scenario.staging, requires=requires)

    def deploy_with_waiver():
        request = scenario.submit(scenario.version())
        waive_gate(
            request.number,
            gate="verified in production",
            reason="Hotfix.",
            expires_at=in_an_hour(),
            by=factories.person("sofia"),
        )
        request.refresh_from_db()
        return deploy(request=request)

    hotfix = deploy_with_waiver()
    deploy_with_waiver()
    assert scenario.submit(release=hotfix.release, kind="rollback").state == "queued"
    assert scenario.submit(release=never_checked, kind="rollback").state == "blocked"
    assert scenario.submit(*hotfix.release.artifact_versions.all()).state == "blocked"


@pytest.mark.parametrize("problem", ["had a failed report", "was quarantined"])
@pytest.mark.reasons("regrouped_release")
def test_regrouping_an_adverse_release_needs_approval(scenario, deploy, upload, problem):
    factories.person("wanda")  # the author of every version
    worker = scenario.version("worker")
    deploy(scenario.version(), worker, scenario.version("docs"))
    scenario.policy("free", gates=[FROM_CI], **FREE_PATHS)
    patch, docs, fixed = scenario.version(), scenario.version("docs"), scenario.version("worker")
    for version in (patch, docs, fixed):
        upload(version, "unit")
    release = scenario.create_release(patch, worker)
    if problem == "was quarantined":
        add_quarantine(release, reason="Broken.", by=factories.admin())
    else:
        upload(release, "integration", failed=1)
    needs_approval(scenario.submit(patch, docs), f"all of release {release}, which {problem}")
    assert scenario.submit(patch, fixed).state == "queued"


@pytest.mark.parametrize("how", ["is quarantined", "was held back here"])
@pytest.mark.parametrize("uri", ["s3://models/1.1.0", "S3://models//x/../1%2E1.0"])
def test_new_digest_for_a_held_back_uri_needs_approval(scenario, deploy, how, uri):
    factories.person("wanda")  # the author of every version
    deploy(model(scenario, "1.0.0"))
    scenario.policy("free", **FREE_PATHS)
    bad = model(scenario, "1.1.0")
    if how == "is quarantined":
        add_quarantine(bad, reason="Poisoned.", by=factories.admin())
    else:
        refuse(scenario.submit(bad))
    disguised = scenario.version("fraud", "1.0.1", kind="model", uri=uri)
    needs_approval(scenario.submit(disguised), f"has the URI of {bad}, which {how}")
    assert scenario.submit(model(scenario, "1.0.2")).state == "queued"


@pytest.mark.reasons("unproven_location")
def test_retirement_follows_a_model_to_another_kind_or_claimed_digest(scenario):
    retired = model(scenario, "1.0.0")
    save_inventory_record(scenario.project, "fraud", {"lifecycle": "retired"}, by=factories.admin())
    as_file = relabel(scenario, retired, "1.0.0", "weights", kind="file")
    claimed = relabel(scenario, retired, "1.0.0", "fresh", digest=factories.digest("made up"))
    respelled = scenario.version("other", "1.0.0", kind="model", uri="s3://models//1.0.0")
    for version in (as_file, claimed, respelled):
        assert "fraud is retired" in scenario.submit(version).blocking[0]


SPELLINGS = [
    ["s3://m/7", "s3://m//7/", "S3://M/7", "s3:///m/7", "s3a://m/./x/../7", "s3://m/%37", "s3://m%2F7"],
    ["s3://m/70"],
    ["gs://m/7"],
    ["s3://m/a", "s3://m/../a"],
    ["s3://m/A"],
    ["s3://m/%00"],
    ["s3://m", "s3://m/"],
    ["https://h.test/m?a=1&b=2", "http://u@H.test.:80/m?b=%32&a=1#x", "https://h.test:443/m/?a=1&b=2"],
    ["https://h.test/m?a=2&b=2"],
    ["https://h.test:8443/m?a=1&b=2"],
    ["abfss://one@h.test/m"],
    ["abfss://two@h.test/m"],
    ["file:///data/m", "file:/data//m"],
    ["registry.test/api:1", "Registry.test:443//api:1"],
    ["registry.test/api:2"],
    ["https://[broken/m"],
]  # fmt: skip


def test_spellings_of_a_uri_have_one_location(scenario):
    artifact = model(scenario, "1.0.0").artifact
    versions = ArtifactVersion.objects.bulk_create(
        ArtifactVersion(
            artifact=artifact,
            version=uri,
            uri=uri,
            digest=factories.digest(uri),
            registered_by=scenario.oskar,
        )
        for group in SPELLINGS
        for uri in group
    )
    for version in versions:
        rows = ArtifactVersion.objects.filter(may_share_location([version])).order_by("pk")
        same = [row.uri for row in rows if parse_location(row.uri) == parse_location(version.uri)]
        assert version.uri in same
        assert same in SPELLINGS


def test_rollback_to_another_uri_of_the_deployed_digest_says_so(scenario, deploy):
    running = model(scenario, "1.0.0")
    deploy(running)
    with pytest.raises(
        InvalidInput, match=r"fraud 1\.0\.1 has the digest of 1\.0\.0, which runs in"
    ):
        scenario.submit(relabel(scenario, running, "1.0.1", uri="s3://scratch/"), kind="rollback")


@pytest.mark.parametrize("uri", ["s3://scratch/", "s3://models//1.0.0/"])
def test_label_registered_ahead_of_ci_cannot_keep_its_uri(scenario, uri):
    ci = factories.service_account(scenario.project).user
    squatted = scenario.version("fraud", "1.0.0", kind="model", uri=uri)
    with pytest.raises(Conflict, match="different URI"):
        relabel(scenario, squatted, "1.0.0", uri="s3://models/1.0.0/", by=ci)


def test_another_pipeline_repeats_a_registration_with_its_own_uri(scenario):
    first, second = (factories.service_account(scenario.project, name).user for name in ("a", "b"))
    version = relabel(scenario, model(scenario, "1.0.0"), "1.0.1", uri="s3://models/1/", by=first)
    assert relabel(scenario, version, "1.0.1", uri="s3://mirror/1/", by=second).uri == version.uri


def test_new_label_of_the_deployed_digest_hides_no_skipped_author(scenario, deploy):
    dana, running = factories.person("dana"), scenario.version()
    deploy(running)
    scenario.version(authors=[{"email": dana.email}])
    deploy(relabel(scenario, running, "1.0.100"))
    request = scenario.submit(scenario.version(version="1.1.0"))
    assert dana.pk in evaluate(ChangeContext(request)).involvement.direct


def test_person_cannot_name_the_unknown_author_with_a_new_label(scenario):
    unknown = scenario.version(authors=[])
    authors = [{"email": factories.person("tom").email}]
    request = scenario.submit(relabel(scenario, unknown, "1.0.0", "renamed", authors=authors))
    [message] = ChangeContext(request).people.authors.unknown
    assert "lists no author" in message
