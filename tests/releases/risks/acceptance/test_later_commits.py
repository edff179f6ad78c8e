"""A later commit does not end a finding by leaving out the job that reported it."""

import pytest
from django.utils import timezone

from tests.deployments.advisories.mirror import record
from tests.deployments.inventory.reports import LOG4SHELL, sbom, trivy
from tests.releases.risks.acceptance.team import DATABASE, HARMLESS, MALWARE, PATCHES, plan

CHECKS = {
    "plan": (plan(DATABASE), plan(), DATABASE),
    "scan": (trivy(LOG4SHELL), trivy(), LOG4SHELL),
    "sbom": (sbom(MALWARE), sbom(HARMLESS), "MAL-2026-1"),
}


def is_due(request):
    request.refresh_from_db()
    return bool(request.check_again_at and request.check_again_at <= timezone.now())


@pytest.mark.parametrize("check", CHECKS)
def test_finding_counts_until_ci_repeats_the_check(exempt, mirror, check):
    adverse, clean, name = CHECKS[check]
    if check == "sbom":
        exempt.publish_advisories(mirror)
    exempt.submit(adverse)
    exempt.rebuild(exempt.version)
    request = exempt.submit()
    assert request.state == "awaiting_approval"
    assert name in exempt.read(request, exempt.ann)

    exempt.report(clean, by=exempt.ben)
    assert exempt.refresh(request).state == "awaiting_approval"

    assert exempt.submit(clean).state == "queued"
    assert exempt.submit().state == "queued"


@pytest.mark.reasons("unrepeated_check")
def test_plan_of_a_release_is_accepted_once(exempt):
    first = exempt.submit()
    exempt.report(plan(DATABASE), first.release)
    assert exempt.refresh(first).state == "awaiting_approval"
    exempt.rebuild(exempt.version)
    request = exempt.submit()
    assert DATABASE in exempt.get_risk(request, "unrepeated_check")["message"]
    exempt.ship(request)
    assert exempt.submit().state == "queued"


def test_finding_that_already_runs_needs_no_approver(make_team):
    team = make_team(standard=PATCHES, deployed=[trivy(LOG4SHELL)])
    team.report(trivy(LOG4SHELL), team.build("ben"))
    assert team.submit().state == "queued"


@pytest.mark.parametrize("has_started", [False, True])
@pytest.mark.parametrize("subject", ["version", "release", "rebuild"])
def test_late_report_on_an_included_commit_shows_at_once(team, subject, has_started):
    subjects = {"release": team.submit().release, "version": team.version}
    request = team.submit()
    subjects["rebuild"] = team.rebuild(subjects["version"])
    team.review(team.refresh(request), team.ann)
    if has_started:
        assert team.starts(request)
    assert team.get(request, "verdict/")["decision"] == "approved"
    assert not is_due(request)

    team.report(plan(DATABASE), subjects[subject])

    assert is_due(request)
    assert not team.get(request, "verdict/")["may_deploy"]
    assert DATABASE in team.get_risk(team.refresh(request), "unrepeated_check")["message"]


def test_new_advisory_for_an_included_commit_shows_at_once(team, mirror):
    team.submit(sbom(MALWARE))
    request = team.submit()
    team.review(request, team.ann)
    assert team.starts(request) and team.get(request, "verdict/")["may_deploy"]

    mirror.publish(record("MAL-2026-1", "Maven", "org.example:stealer"))
    mirror.sync()

    assert not team.get(request, "verdict/")["may_deploy"]
