"""Every serious risk stops a standard change, an approved request and a rebuild until a person accepts it."""

import pytest

from deployments.actions.retire_artifact import retire_artifact
from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.add_quarantine import add_quarantine
from releases.actions.comment import add_comment
from releases.actions.create_release import create_release
from releases.actions.reject import reject
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.withdraw import withdraw
from releases.clearance import check_clearance
from releases.reasons import Risk
from releases.rules.risks.classification import ACCEPTED_BY_REQUESTER
from tests import factories
from tests.deployments.delivery import test_model_risks
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, sbom, trivy
from tests.deployments.rendering import test_serious_risks
from tests.guarantees.rules.changes import build_junit
from tests.models_registry.subscriptions import test_compatibility, test_missing_comparison
from tests.releases.risks.acceptance import test_rollback_codes
from tests.releases.risks.acceptance.team import DATABASE, HARMLESS, MALWARE, PATCHES, ROUTES, plan
from tests.releases.validation.helpers import create_record, validate


def request_emergency(team, version):
    """It goes ahead of a promotion, and always waits for an approver."""
    return team.request(version, kind="emergency", incident="INC-1")


def adverse_fact(team, version):
    team.report(plan(DATABASE), version)


def failed_report(team, version):
    team.upload(version, build_junit(["refund"]), name="integration")


def vulnerability(team, version):
    team.report(trivy(LOG4SHELL), version)


def malware(team, version):
    team.report(sbom(MALWARE), version)


def known_exploited(team, version):
    team.report(sbom(LOG4J), version)


def replaced_sbom(team, version):
    team.report(sbom(HARMLESS, MALWARE), version)
    team.report(sbom(HARMLESS), version, by=team.ben)


def open_objection(team, version):
    other = request_emergency(team, version)
    add_comment(other.number, text="Add a limit.", kind="changes_asked", by=team.ann)
    withdraw(other.number, by=team.ci)


def earlier_rejection(team, version):
    other = request_emergency(team, version)
    reject(other.number, statement_digest=other.statement.digest, comment="No.", by=team.ann)


def failed_attempt(team, version):
    other = request_emergency(team, version)
    team.approve(other, team.ann)
    assert team.starts(other)
    submit_manual_result(
        other.deployments.get().pk, result="failed", comment="Crashed.", by=team.ann
    )


def refused_commit(team, version):
    other = team.build(artifact="worker", commit=version.commit, authors=version.authors)
    add_quarantine(other, reason="It leaks.", by=team.ann)


def self_service(team, version):
    quarantine = add_quarantine(version, reason="It leaks.", by=team.ann)
    remove_quarantine(quarantine, reason="It does not.", by=team.ben)


def regrouped_release(team, version):
    team.ship(request_emergency(team, worker := team.build("ben", artifact="worker")))
    ids = [version.pk, worker.pk]
    release = create_release(team.project, version="both", artifact_versions=ids, by=team.ci)
    add_quarantine(release, reason="They do not match.", by=team.ann)


def downgrade(team, version):
    team.ship(request_emergency(team, team.build("ben")))


def built_later(team, version):
    hotfix = factories.version(team.project, "api", "hotfix", authors=version.authors, by=team.ci)
    team.ship(request_emergency(team, hotfix))


def rejected_model(team, version):
    record = create_record(team.project, version.artifact.name)
    validate(record, by=team.vera, outcome="rejected", expires_on=None)


def retired_artifact(team, version):
    retire_artifact(team.production, artifact="worker", reason="Merged into api.", by=team.admin)


def unrepeated_check(team, version):
    team.report(plan(DATABASE), team.skipped)


def prepare(team, mirror, cause):
    """Return the versions to request, the new one first."""
    content = {}
    if cause in {malware, known_exploited, replaced_sbom}:
        team.publish_advisories(mirror, LOG4SHELL)
    if cause is rejected_model:
        content = {"artifact": "churn", "kind": "model"}
        team.ship(team.request(team.build("ben", **content)))
    unchanged = [team.build("ben", artifact="worker")] if cause is retired_artifact else []
    if unchanged:
        team.ship(team.request(*unchanged))
    if cause is unrepeated_check:
        team.skipped = team.build("ben")
    return [team.build("ben", **content), *unchanged]


CAUSES = {
    # The function that causes the risk: the code under which a rebuild shows it, if it still applies.
    adverse_fact: "adverse_fact",
    failed_report: "failed_report",
    vulnerability: "failed_report",
    malware: "malware",
    known_exploited: "known_exploited",
    replaced_sbom: "replaced_sbom",
    open_objection: "open_objection",
    earlier_rejection: "earlier_rejection",
    failed_attempt: "failed_attempt",
    refused_commit: "refused_commit",
    self_service: "refused_commit",
    regrouped_release: "refused_commit",
    downgrade: "downgrade",
    built_later: None,
    rejected_model: "rejected_model",
    retired_artifact: "retired_artifact",
    unrepeated_check: "unrepeated_check",
}
IN_OTHER_MODULES = {
    "unmet_gate",
    "skipped_prerequisite",
    "rolled_back_elsewhere",
    "wider_exclusions",
    *test_compatibility.CODES,
    *test_missing_comparison.CODES,
    *test_serious_risks.CODES,
    *test_model_risks.CODES,
    *test_rollback_codes.CODES,
}
"""These need a cluster, a model registry or a rollback."""
NEVER_ACCEPTED = {
    "changed_comparison", "claimed_history", "different_data", "dry_run", "gate_warning", "input_schema",
    "lowered_tier", "manifests", "manual_evidence", "manual_version", "metric_warning", "missing_scan",
    "only_bots", "open_condition", "open_question", "overtaken", "release_branches_not_set",
    "removed_commits", "retrained", "skipped_versions", "suppressed_vulnerability", "uncertain_state",
    "unchecked_item", "uncommitted_code", "unconfirmed_credential", "unfair_model", "unknown_metrics",
    "unproven_location", "missing_feed", "removed_quarantine", "waived_gate", "worse_model",
    "untested_combination", "end_of_life", "unhashed_model",
}  # fmt: skip
"""Warnings, and decisions that were already made. ``reason_codes`` checks that none has findings."""


@pytest.mark.core
def test_every_risk_code_is_classified():
    serious = {cause.__name__ for cause in CAUSES} | IN_OTHER_MODULES
    assert set(ACCEPTED_BY_REQUESTER) == serious
    assert set(Risk) - serious == NEVER_ACCEPTED


@pytest.mark.reasons("malware", "known_exploited", "replaced_sbom")
def test_feed_matches_are_risks_of_the_closed_request(team, mirror):
    team.publish_advisories(mirror, LOG4SHELL)
    request = team.submit(sbom(HARMLESS))
    team.report(sbom(HARMLESS, MALWARE, LOG4J), by=team.cai)
    team.ship(team.refresh(request))
    page = team.read(request, team.ben)
    for code in ("malware", "known_exploited", "replaced_sbom"):
        assert team.get_risk(request, code)["message"] in page


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("cause", CAUSES)
def test_serious_risk_is_not_deployed_until_a_person_has_seen_it(make_team, mirror, cause, route):
    options = {} if route == "late arrival" else {"standard": PATCHES}
    roles = [("ben", "release-manager"), ("vera", "validator")]
    team = make_team(protected=False, gates=[], roles=roles, **options)
    version, *unchanged = prepare(team, mirror, cause)
    code = cause.__name__
    if route == "late arrival":
        request = team.request(version, *unchanged)
        assert team.review(request, team.ann) == "queued"
    cause(team, version)
    if route == "rebuild":
        version, code = team.rebuild(version), CAUSES[cause]
    if route != "late arrival":
        request = team.request(version, *unchanged)

    assert not team.starts(request)

    if code is None or (cause in {downgrade, built_later} and request.state == "superseded"):
        return
    assert team.get_risk(request, code)["findings"]
    assert team.review(request, team.ann) == "queued"
    assert team.starts(request)
    assert check_clearance(team.refresh(request)).granted
    assert team.get_risk(request, code)["reviewers"] == [{"username": "ann", "coverage": "seen"}]
