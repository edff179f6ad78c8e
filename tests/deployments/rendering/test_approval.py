"""The rendered diff is what approvers approve."""

import json
import re
from base64 import b64encode
from datetime import timedelta

import pytest
from django.apps import apps
from django.core.cache import cache
from django.utils import timezone

from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from deployments.executors.approved_rendering import RenderingChanged
from deployments.executors.registry import get_executor
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.actions.waive import waive_gate
from releases.errors import IllegalTransition
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.rendering.shop import ONE_APPROVAL, TEMPLATE
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client

PASSWORD = "correct-horse-battery"
RANDOM = (
    TEMPLATE
    + "---\napiVersion: v1\nkind: Secret\nmetadata: {name: tls}\nstringData: {key: x{{ randAlphaNum 20 }} }"
)
HOOK = """---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}
spec: {template: {spec: {containers: [{name: migrate, image: "busybox:1.37"}]}}}
"""


def get_diff(request, username="tom"):
    client = create_api_client(factories.person(username))
    return client.get(f"/api/v1/change-requests/{request.number}/diff/")


def repeat_dry_run(shop, request):
    ChangeRequest.objects.filter(pk=request.pk).update(dry_run_due_at=timezone.now())
    return shop.scenario.complete_dry_run(request.number)


@pytest.mark.reasons("deleted_objects", "helm_values")
def test_values_change_is_approved_by_its_diff(shop, client):
    shop.deploy(values={"password": "the-old-password"})
    body = {
        "release": shop.release.pk,
        "environment": "staging",
        "reason": "scale",
        "values": f"replicas: 3\nwithoutCache: true\npassword: {PASSWORD}",
    }
    api = create_api_client(factories.person("priya"))
    created = api.post("/api/v1/projects/payments/change-requests/", body)
    request = ChangeRequest.objects.get(pk=created.json()["number"])
    assert get_diff(request).status_code == 409
    with pytest.raises(IllegalTransition):
        shop.approve(request)
    client.force_login(factories.person("tom"))
    page_url = f"/change-requests/{request.label}/"
    version = client.get(page_url).context["version"]

    request = shop.scenario.complete_dry_run(request.number)

    worst = api.get(f"/api/v1/change-requests/{request.number}/").json()["risks"][0]
    assert (worst["code"], worst["severity"]) == ("helm_values", "serious")
    assert all(key in worst["message"] for key in ("replicas", "withoutCache", "password"))
    assert worst["message"] in client.get(page_url).text
    assert PASSWORD not in str(request.risks)
    diff = get_diff(request).json()
    assert diff["digest"] == request.statement.document["diff"]["digest"]
    assert [(entry["kind"], entry["change"]) for entry in diff["objects"]] == [
        ("Secret", "changed"), ("Service", "removed"), ("Deployment", "changed"),
    ]  # fmt: skip
    assert "-  replicas: 1\n+  replicas: 3" in diff["objects"][2]["diff"]
    assert "This change deletes 1 object from the cluster." in request.notices
    pages = [
        client.get(url).content.decode()
        for url in (
            f"{page_url}?tab=changes",
            f"{page_url}?diff=text",
            f"{page_url}live/?version={version}&tab=changes",
        )
    ]
    assert all("+  replicas: 3" in page for page in pages)
    pages.append(client.get(page_url).text)
    assert "Manifest diff: 1 removed, 0 added, 2 changed" in pages[-1]
    shop.finish(request)
    assert shop.replicas == 3
    models = [
        model
        for model in apps.get_models()
        if model._meta.app_label in {"audit", "releases", "deployments"}
    ]
    stored = [str(list(model._base_manager.values())) for model in models]
    visible = " ".join([*pages, *stored, json.dumps(diff), created.content.decode()])
    for secret in (PASSWORD, "the-old-password"):
        assert secret not in visible
        assert b64encode(secret.encode()).decode() not in visible


def test_diff_is_hidden_outside_its_project(shop, client):
    request = shop.submit(values={"replicas": 3})
    factories.member("neighbor", factories.project("lending"), "project-admin")
    page = f"/change-requests/{request.label}/"
    for username, status in (("tom", 200), ("stranger", 404), ("neighbor", 404)):
        client.force_login(factories.person(username))
        queries = ("?tab=changes", "?diff=text", "live/?version=0&tab=changes")
        pages = [client.get(page + query) for query in queries]
        assert client.get(page).status_code == status
        for response in (get_diff(request, username), *pages):
            assert response.status_code == status
            assert ("replicas: 3" in response.text) is (status == 200)


def test_diff_is_absent_for_other_targets(shop):
    shop.scenario.set_executor("manual", shop.scenario.production)
    other = shop.submit(environment=shop.scenario.production, values={"replicas": 2})
    assert get_diff(other).status_code == 404
    assert "does not use Helm values" in other.blocking[0]


def test_different_render_at_start_needs_approval_again(shop):
    request = shop.submit()
    shop.approve(request)
    shop.set_chart(TEMPLATE.replace("default 1", "default 9"))

    assert run(request) is None

    assert (request.state, shop.applied) == ("checking", [])
    assert request.approvals.get().void_reason == "the manifest diff changed"
    shop.finish(shop.scenario.complete_dry_run(request.number))
    assert shop.replicas == 9


def test_render_error_at_start_blocks_and_keeps_approvals(shop):
    request = shop.submit(values={"password": PASSWORD})
    shop.approve(request)
    shop.set_chart('{{ fail (print "bad " .Values.password) }}')
    assert run(request) is None
    assert "bad [value]" in request.blocking[0]
    shop.set_chart()
    assert repeat_dry_run(shop, request).state == "queued"


def test_different_render_after_start_is_not_applied(shop):
    request = shop.submit()
    shop.approve(request)
    work = claim_deployment(request.number, worker="one")
    shop.applied = [{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "other"}}]
    with pytest.raises(RenderingChanged):
        get_executor(work.target).advance(work)
    assert len(shop.applied) == 1


def test_other_deployment_outdates_diff_and_its_values_carry_over(shop):
    waiting = shop.submit(shop.scenario.create_release(shop.scenario.version()))
    shop.deploy(values={"replicas": 4})
    reevaluate(waiting.number, why="a deployment ended", by=get_system_user())
    waiting.refresh_from_db()
    assert waiting.state == "checking"
    shop.finish(shop.scenario.complete_dry_run(waiting.number))
    assert shop.replicas == 4


def test_emergency_change_waits_for_diff(shop):
    (shop.directory / "chart.tgz").unlink()
    request = shop.submit(kind="emergency", incident="INC-1")
    cache.delete(f"silent-target:{request.environment_id}")
    assert request.state == "checking"
    assert "The chart is unavailable." in request.blocking[0]


def test_unstable_field_blocks_until_target_lists_it(shop):
    shop.set_chart(RANDOM)
    request = shop.submit()
    assert "differ in Secret/tls:stringData.key" in request.blocking[0]
    shop.scenario.set_executor("charted", unstable_fields="Secret/tls:stringData.*")
    reevaluate(request.number, why="the target changed", by=get_system_user())
    shop.finish(shop.scenario.complete_dry_run(request.number))


def test_secret_in_an_unstable_field_can_be_rotated(shop):
    shop.set_chart(RANDOM.replace("randAlphaNum 20", ".Values.key | default (randAlphaNum 20)"))
    shop.scenario.set_executor("charted", unstable_fields="Secret/tls:stringData.*")
    shop.deploy()
    for values in ({"key": "first-key"}, {"key": "second-key"}, {}):
        request = shop.submit(values=values)
        [entry] = get_diff(request).json()["objects"]
        assert re.search(r"-  key: \(masked \w+\)\n\+  key: \(masked \w+\)", entry["diff"])
        assert "This request changes unstable fields: Secret/tls:stringData.key." in request.notices
        assert "ignore" not in " ".join(request.notices)
        shop.finish(request)
    assert get_diff(shop.submit(values={"replicas": 2})).json()["changed"] == 1


def test_value_in_a_salted_hash_is_not_called_ignored(shop):
    shop.set_chart(RANDOM.replace("randAlphaNum 20", "print .Values.key (randAlpha 9) | sha1sum"))
    shop.scenario.set_executor("charted", unstable_fields="Secret/tls:stringData.*")
    shop.deploy()
    request = shop.submit(values={"key": "first-key"})
    assert request.state == "awaiting_approval"
    assert "These values are ignored, or change only generated fields: key." in request.notices


def test_label_changes_are_one_line_of_the_page(shop, client):
    shop.deploy()
    shop.set_chart(re.sub(r"(metadata: \{name: \w+)", r"\1, labels: {chart: v2}", TEMPLATE))
    request = shop.submit(values={"replicas": 2})
    client.force_login(factories.person("tom"))
    page = client.get(f"/change-requests/{request.label}/?tab=changes").text
    assert "2 objects change only labels" in page
    assert "Secret db, Service cache" in page


def test_diff_that_an_upgrade_changes_needs_approval_again_and_says_why(shop):
    request = shop.submit()
    shop.approve(request)
    stored = request.diffs.get()
    stored.encrypt({name: stored.content[name] for name in ("objects", "changed_values")})
    stored.save()
    shop.set_chart(TEMPLATE.replace("default 1", "default 9"))

    assert run(request) is None

    request = shop.scenario.complete_dry_run(request.number)
    assert request.state == "awaiting_approval"
    assert "earlier version of Gatehouse, which pinned images" in " ".join(request.notices)


def test_ignored_value_blocks_if_nothing_changes(shop):
    shop.deploy()
    request = shop.submit(values={"replcas": 3})
    assert "The chart ignores replcas, so this request changes nothing." in request.blocking[0]


def test_ignored_value_is_reported_next_to_other_changes(shop):
    request = shop.submit(values={"log": {"level": "app"}, "replicas": 1, "password": PASSWORD})
    assert request.state == "awaiting_approval"
    assert "The chart ignores these values: log.level." in request.notices


def test_images_must_match_release(shop):
    request = shop.submit(values={"image": "registry.example.com/payments-api:old"})
    assert "do not use payments-api" in request.blocking[0]
    assert "not in the release: registry.example.com/payments-api:old." in request.blocking[0]
    assert get_diff(request).status_code == 200


def test_hook_image_must_be_allowed(shop):
    shop.set_chart(TEMPLATE + HOOK)
    request = shop.submit()
    assert "not in the release: busybox:1.37." in request.blocking[0]
    shop.scenario.set_executor("charted", third_party_images="docker.io/library/busybox:1.*")
    reevaluate(request.number, why="the target changed", by=get_system_user())
    request = shop.scenario.complete_dry_run(request.number)
    assert request.state == "awaiting_approval"
    risks = {entry["kind"]: entry["risks"] for entry in get_diff(request).json()["objects"]}
    assert risks["Job"] == ["hook"]


def test_pattern_with_a_tag_is_explained_for_a_digest(shop):
    shop.set_chart(TEMPLATE + HOOK.replace("1.37", f"1.37@sha256:{'a' * 64}"))
    shop.scenario.set_executor("charted", third_party_images="docker.io/library/busybox:*")
    assert (
        "Use docker.io/library/busybox or docker.io/library/busybox@*" in shop.submit().blocking[0]
    )


def test_gate_reads_diff_and_waiver_covers_only_that_diff(shop):
    gate = {
        "name": "no-hooks",
        "evidence": "manifest_diff",
        "expression": "size(evidence.hooks) == 0",
    }
    shop.scenario.policy("gated", approvals=ONE_APPROVAL, gates=[gate])
    shop.scenario.set_executor("charted", third_party_images="busybox:1.37")
    pending = submit(shop.release, shop.scenario.staging, reason="x", by=factories.person("priya"))
    assert pending.state == "checking"
    assert shop.scenario.complete_dry_run(pending.number).state == "awaiting_approval"
    shop.set_chart(TEMPLATE + HOOK)
    assert repeat_dry_run(shop, pending).state == "blocked"
    until = timezone.now() + timedelta(days=1)
    waive_gate(
        pending.number,
        gate="no-hooks",
        reason="Reviewed.",
        expires_at=until,
        by=factories.person("sofia"),
    )
    pending.refresh_from_db()
    assert pending.state == "awaiting_approval"
    shop.set_chart(TEMPLATE.replace("default 1", "default 9") + HOOK)
    assert "does not cover" in repeat_dry_run(shop, pending).blocking[0]
