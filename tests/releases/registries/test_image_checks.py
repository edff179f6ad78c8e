"""An image must exist in its registry before approval and before deploying."""

import pytest
from django.utils import timezone

from catalog.models import ImageCheck, get_system_user
from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from releases.actions.add_quarantine import add_quarantine
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.remove_oci_registry import remove_oci_registry
from releases.actions.set_oci_registry import set_oci_registry
from releases.models import ChangeRequest
from tests import factories
from tests.support.closed_port import CLOSED_URL
from tests.support.oci_registry import requires_registry, unique_path

pytestmark = requires_registry
MANIFEST = {"schemaVersion": 2}
MANIFEST_DIGEST = factories.digest('{"schemaVersion": 2}')


def let_time_pass():
    ImageCheck.objects.update(valid_until=timezone.now())
    ChangeRequest.objects.update(dry_run_due_at=timezone.now())


def start(request):
    run_deployment(request.number, worker="one")
    request.refresh_from_db()
    return request.state


def serve(scenario, failing, answer):
    for method in ("GET", "HEAD"):
        failing.answers[f"{method} /v2/app/manifests/{MANIFEST_DIGEST}"] = answer
    set_oci_registry(scenario.project, url=failing.url, by=scenario.oskar)
    return {"uri": f"{failing.url.removeprefix('http://')}/app", "digest": MANIFEST_DIGEST}


@pytest.mark.parametrize("executor", ["manual", "pipeline", "kubernetes"])
def test_a_missing_image_blocks_approval(scenario, registry, executor):
    if executor == "kubernetes":
        scenario.on_cluster(CLOSED_URL)
        scenario.bind()
    else:
        scenario.set_executor(executor)

    request = scenario.submit(scenario.version(uri=f"{registry.host}/never-pushed"))

    assert request.state == "blocked"
    assert "does not exist in the registry. Push it again" in request.blocking[0]


def test_other_registries_are_not_contacted(scenario, registry, failing):
    scenario.set_executor("manual")

    request = scenario.submit(scenario.version(uri=f"{failing.url.removeprefix('http://')}/app"))

    assert (start(request), failing.calls) == ("deploying", [])


@pytest.mark.parametrize("executor", ["manual", "pipeline"])
def test_an_image_that_is_deleted_after_approval_is_not_deployed(scenario, registry, executor):
    scenario.set_executor(executor)
    path = unique_path()
    image = registry.push_image(path)
    request = scenario.request(scenario.version(uri=image.uri, digest=image.digest))
    assert request.state == "queued"
    registry.delete(path, image.digest)
    let_time_pass()

    if executor == "pipeline":
        ci = factories.service_account(scenario.project).user
        answer = check_gate(scenario.staging, run="1", change_request=request.label, by=ci)
        assert (answer.decision, "does not exist" in answer.summary) == ("pending", True)
    else:
        assert start(request) == "scheduled"
        assert "does not exist in the registry" in request.held_by[0]
    assert not request.deployments.exists()
    assert scenario.complete_dry_run(request.number).state == "blocked"


@pytest.mark.reasons("missing_image")
def test_a_rate_limit_delays_the_deployment_and_keeps_its_approval(scenario, failing):
    rule = {"name": "peer", "title": "Peer", "roles": ["security"], "required": 1}
    scenario.policy("one-approval", approvals=[rule])
    scenario.set_executor("manual")
    request = scenario.submit(scenario.version(**serve(scenario, failing, (200, MANIFEST))))
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    serve(scenario, failing, (429, {}, {"retry-after": "120"}))

    assert start(request) == "scheduled"
    assert "HTTP 429" in request.held_by[0]
    calls = len(failing.calls)
    assert (start(request), len(failing.calls)) == ("scheduled", calls)
    assert request.dry_run_due_at == ImageCheck.objects.get().valid_until

    serve(scenario, failing, (200, MANIFEST))
    let_time_pass()
    assert scenario.complete_dry_run(request.number).state == "queued"
    assert start(request) == "deploying"


@pytest.mark.parametrize(("status", "state"), [(401, "blocked"), (503, "checking")])
def test_only_a_promotion_waits_for_a_failing_registry(scenario, failing, status, state):
    scenario.set_executor("manual")
    version = scenario.version(**serve(scenario, failing, (status, {})))
    release = scenario.create_release(version)

    promotion = scenario.submit(release=release)
    assert (promotion.state, f"HTTP {status}" in promotion.blocking[0]) == (state, True)
    ChangeRequest.objects.filter(pk=promotion.pk).update(kind="emergency")
    let_time_pass()
    assert scenario.complete_dry_run(promotion.number).dry_run["result"] == "accepted"


def test_removing_the_registry_ends_the_check(scenario, registry):
    scenario.set_executor("manual")
    request = scenario.submit(scenario.version(uri=f"{registry.host}/never-pushed"))

    remove_oci_registry(
        scenario.project, scenario.project.oci_registries.get().pk, by=scenario.oskar
    )
    reevaluate(request.number, by=get_system_user())

    assert start(request) == "deploying"


def test_the_check_records_platforms_and_their_quarantines_apply(scenario, registry):
    scenario.set_executor("manual")
    image = registry.push_image(unique_path(), platforms=["linux/amd64", "linux/arm64"])
    platform = scenario.version(digest=image.platforms["linux/arm64"])
    add_quarantine(platform, reason="It leaks.", by=factories.admin())
    version = scenario.version(uri=image.uri, digest=image.digest)

    request = scenario.submit(version)

    version.refresh_from_db()
    assert version.digests == {image.digest, *image.platforms.values()}
    assert (request.state, "is quarantined" in request.blocking[0]) == ("blocked", True)


@pytest.mark.parametrize(("status", "methods"), [(200, ["HEAD"]), (405, ["HEAD", "GET"])])
def test_a_repeated_check_does_not_count_as_a_pull(scenario, failing, status, methods):
    scenario.set_executor("manual")
    request = scenario.submit(scenario.version(**serve(scenario, failing, (200, MANIFEST))))
    failing.answers[f"HEAD /v2/app/manifests/{MANIFEST_DIGEST}"] = (status, {})
    let_time_pass()

    assert start(request) == "deploying"
    assert [call.split()[0] for call, *_ in failing.calls] == ["GET", *methods]
