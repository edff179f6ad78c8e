"""A serious risk ends a standard change only if the change introduces it and nothing has decided it."""

from contextlib import suppress

import pytest

from catalog.models import ConfigChange
from catalog.protection.errors import ApprovalRequired
from releases.actions.activate_policy import activate_policy
from releases.evidence.index_backfill import backfill_index
from tests import factories
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, sbom, trivy, vex
from tests.releases.risks.acceptance.team import DATABASE, HARMLESS, MALWARE, PATCHES, gate, plan
from tests.releases.team import Team

HIGH, CRITICAL = trivy(LOG4SHELL, severity="HIGH"), trivy(LOG4SHELL)
LONG = [f"CVE-2026-{number}" for number in range(1000, 1600)]


def sarif(*lines):
    rule = {"id": "sql-injection", "properties": {"security-severity": "9.5"}}
    results = [
        {
            "ruleId": "sql-injection",
            "message": {"text": "Tainted."},
            "locations": [
                {
                    "physicalLocation": {
                        "artifactLocation": {"uri": "db.py"},
                        "region": {"startLine": line},
                    }
                }
            ],
        }
        for line in lines
    ]
    run = {"tool": {"driver": {"name": "CodeQL", "rules": [rule]}}, "results": results}
    return {"version": "2.1.0", "runs": [run]}


def with_secret(scan):
    secret = {"Target": "key.pem", "Class": "secret", "Secrets": [{"RuleID": "private-key"}]}
    return scan | {"Results": [*scan["Results"], secret]}


@pytest.mark.reasons("serious_risk")
def test_approved_change_does_not_become_standard_again(exempt):
    request = exempt.submit(plan(DATABASE))
    assert "serious_risk" in [row["code"] for row in exempt.get(request)["reasons"]]
    exempt.ship(request)
    assert request.approvals.get().voided_at is None
    assert exempt.starts(exempt.submit())


@pytest.mark.parametrize(
    ("deployed", "requested", "is_standard"),
    [
        (CRITICAL, CRITICAL, True),
        (CRITICAL, trivy(LOG4SHELL, purl=LOG4J.replace("14.1", "14.2")), True),
        (HIGH, CRITICAL, False),
        (trivy(*LONG), trivy(*reversed(LONG)), True),
        (trivy(*LONG), trivy(*LONG, LOG4SHELL), False),
        (with_secret(CRITICAL), with_secret(CRITICAL), True),
        (CRITICAL, with_secret(CRITICAL), False),
        (sarif(10), sarif(14), True),
        (sarif(10), sarif(10, 90), False),
        (plan(DATABASE), plan(DATABASE), False),
    ],
)
def test_finding_that_already_runs_is_not_introduced(make_team, deployed, requested, is_standard):
    team = make_team(standard=PATCHES, protected=False, deployed=[deployed])
    assert team.starts(team.submit(requested)) == is_standard


def test_result_about_code_is_called_a_finding(exempt):
    messages = [risk["message"] for risk in exempt.submit(sarif(10)).risks]
    assert "Critical finding: sql-injection in db.py:10." in messages


@pytest.mark.parametrize("scan", [CRITICAL, sarif(10)])
def test_author_cannot_claim_that_a_finding_already_runs(exempt, scan):
    exempt.report(scan, exempt.running, by=exempt.ben)
    assert not exempt.starts(exempt.submit(scan))


@pytest.mark.parametrize(
    ("check", "report", "is_standard"),
    [
        (gate("plan", "evidence.destroys <= 1"), plan(DATABASE), True),
        (gate("plan", "evidence.replace <= 1"), plan(DATABASE, actions=["delete", "create"]), True),
        (gate("plan", "evidence.replace <= 1"), plan(DATABASE), False),
        (gate("plan", "evidence.create < 10"), plan(DATABASE), False),
        (gate("vulnerabilities", "evidence.critical == 0"), HIGH, True),
        (gate("vulnerabilities", "evidence.critical <= 1"), CRITICAL, True),
        (gate("vulnerabilities", "evidence.high == 0"), CRITICAL, False),
        (gate("vulnerabilities", "evidence.critical == 0"), with_secret(HIGH), False),
        (gate("sarif", "evidence.critical <= 1"), sarif(10), True),
    ],
)
def test_gate_tolerates_only_what_it_limits(make_team, check, report, is_standard):
    clean = {
        "plan": plan(),
        "vulnerabilities": trivy("CVE-2026-1", severity="LOW"),
        "sarif": sarif(),
    }
    team = make_team(standard=PATCHES, gates=[check], deployed=[clean[check["evidence"]]])
    request = team.submit(report)
    assert any(row["severity"] == "serious" for row in team.get(request)["risks"]) != is_standard
    assert team.starts(request) == is_standard


@pytest.mark.parametrize(
    ("kind", "old", "added", "needs_review"),
    [
        ("plan", "evidence.create < 10", "evidence.destroys < 100", True),
        ("plan", "evidence.create < 10", "evidence.update < 10", False),
        ("vulnerabilities", "evidence.critical == 0", "evidence.known_exploited < 9", True),
        ("vulnerabilities", "evidence.critical == 0", "evidence.high == 0", False),
    ],
)
def test_gate_that_could_tolerate_more_needs_a_second_person(db, kind, old, added, needs_review):
    team = Team(standard=PATCHES, gates=[gate(kind, old)], roles=[("ben", "risk"), ("cai", "risk")])
    document = team.production.policy_activations.first().policy_version.document
    gates = [*document["gates"], gate(kind, added) | {"name": "added"}]
    policy = factories.policy("lenient", document | {"gates": gates})
    with suppress(ApprovalRequired):
        activate_policy(team.production, policy, by=team.ben)
    assert ConfigChange.objects.pending().exists() == needs_review
    assert policy.activations.exists() != needs_review


@pytest.mark.parametrize("report", [CRITICAL, sbom(LOG4J)])
@pytest.mark.parametrize("uploader", ["ben", "cai"])
def test_independent_vex_statement_needs_no_second_decision(make_team, mirror, report, uploader):
    team = make_team(standard=PATCHES, protected=False, roles=[(uploader, "security")])
    team.publish_advisories(mirror)
    request = team.submit(report)
    assert request.state == "awaiting_approval"
    team.report(vex(team.version), by=getattr(team, uploader))
    assert team.starts(team.refresh(request)) == (uploader == "cai")
    assert (
        uploader != "cai"
        or LOG4SHELL in team.get_risk(request, "suppressed_vulnerability")["message"]
    )


def test_advisory_about_a_package_that_already_runs_is_listed_and_stops_nothing(make_team, mirror):
    team = make_team(standard=PATCHES, deployed=[sbom(LOG4J)])
    team.publish_advisories(mirror, LOG4SHELL)
    request = team.submit(sbom(LOG4J))
    assert "already deployed" in team.get_risk(request, "known_exploited")["message"]
    assert team.starts(request)


@pytest.mark.reasons("missing_feed")
def test_feed_that_was_never_read_delays_nothing_and_is_named(exempt, mirror):
    mirror.enable()
    assert exempt.starts(request := exempt.submit(sbom(MALWARE)))
    assert "Maven packages were not checked" in exempt.get_risk(request, "missing_feed")["message"]


def test_malware_stays_named_until_ci_replaces_its_sbom(exempt, mirror):
    exempt.publish_advisories(mirror)
    request = exempt.submit(sbom(HARMLESS, MALWARE))
    for _ in range(2):
        exempt.report(sbom(HARMLESS), by=exempt.ben)
    backfill_index()
    assert exempt.get_risk(exempt.refresh(request), "malware")["findings"]
    exempt.report(sbom(HARMLESS))
    assert exempt.starts(exempt.refresh(request))


@pytest.mark.parametrize("uploader", ["ben", "ci"])
def test_only_ci_shows_that_a_rebuild_has_lost_its_malware(exempt, mirror, uploader):
    exempt.publish_advisories(mirror)
    exempt.submit(sbom(MALWARE))
    rebuilt = exempt.rebuild(exempt.version)
    exempt.report(sbom(HARMLESS), by=getattr(exempt, uploader))
    assert exempt.starts(exempt.request(rebuilt)) == (uploader == "ci")


def test_new_plan_counts_although_its_item_is_unchanged(exempt):
    exempt.ship(exempt.request(infra := exempt.build("ben", artifact="infra")))
    exempt.report(plan(DATABASE), infra)
    request = exempt.request(exempt.build("ben"), infra)
    assert request.state == "awaiting_approval"
    exempt.ship(request)
    assert exempt.starts(exempt.request(exempt.build("ben"), infra))


def test_policy_without_approval_rules_only_lists_the_risk(make_team):
    team = make_team(preset="nobody-signs")
    request = team.submit(plan(DATABASE))
    assert team.starts(request)
    assert team.get_risk(request, "adverse_fact")["severity"] == "serious"


def test_unread_failure_still_ends_a_protected_standard_change(make_team):
    team = make_team(standard=PATCHES, deployed=[CRITICAL])
    reasons = team.get(team.submit(CRITICAL))["reasons"]
    assert "unresolved_failure" in [row["code"] for row in reasons]
