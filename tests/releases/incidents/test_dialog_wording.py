"""The dialogs and pages of a recovery say what will happen."""

from django.db import transaction

from deployments.actions.stop_deployment import stop_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.findings.remediation import revert_drift
from deployments.findings.transitions import open_finding
from models_registry.models import Finding, Severity


def test_revert_drift_dialog_says_whether_the_rollback_is_immediate(team):
    facts = {"artifact": "api"}
    with transaction.atomic():
        open_finding(
            team.production, "changed_by_hand", place="api", sentence="Changed.",
            severity=Severity.CRITICAL, facts=facts,
        )  # fmt: skip
    finding = Finding.objects.get()
    on_call, developer = (
        team.browser(user).get(f"/findings/{finding.pk}/").context["restore_approvers"]
        for user in (team.ben, team.cai)
    )
    assert on_call.startswith("No approval needed. Your team is notified")
    assert developer.startswith("Needs approval from") and "unless" not in developer
    assert revert_drift(finding, reason="Not approved.", by=team.ben).is_immediate


def test_rollback_after_a_lost_deployment_is_headed_with_the_possible_version(team):
    lost = team.submit()
    team.approve(lost, team.ann)
    assert team.starts(lost)
    stop_deployment(lost, reason="The host is gone.", lost=True, by=team.ben)
    page = team.browser(team.ben).get(f"/change-requests/{team.restore().label}/")
    version = lost.release.artifact_versions.get().version
    assert page.context["passage"]["old_release"] == f"possibly {version}"


def test_rollbacks_after_a_failed_deployment_change_the_possible_version(team):
    def fail(request):
        assert team.starts(request)
        deployment = request.deployments.get()
        submit_manual_result(deployment.pk, result="failed", comment="It broke.", by=team.ann)
        return team.refresh(request)

    broken = team.submit()
    team.approve(broken, team.ann)
    version = fail(broken).release.artifact_versions.get().version
    for rollback in (fail(team.restore()), team.ship(team.restore())):
        page = team.read(rollback, team.ben)
        assert f"possibly {version}" in page and "1 of 1 item changed" in page
    assert "possibly" not in team.read(broken, team.ben)


def test_rollback_dialog_names_a_changed_address(team):
    file = {"artifact": "rates", "kind": "file", "digest": "sha256:" + "a" * 64}
    for folder in ("old", "new"):
        team.ship(team.request(team.build("ben", uri=f"s3://{folder}/rates", **file)))
    assert "(same digest, but from s3://old/rates)" in team.open_dialog(team.ben)[0]
