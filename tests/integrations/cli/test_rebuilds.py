"""Rerunning a pipeline whose build is not reproducible."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.models import ArtifactVersion
from deployments.actions.set_target import TargetSpec, set_target
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reject import reject
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.models import ChangeRequest, Release
from tests import factories
from tests.integrations.cli.test_client import API, WORKER, checkout, git, run
from tests.integrations.cli.test_deploy import approve_newest
from tests.portal.pages.sample_project import FAILED
from tests.support.closed_port import CLOSED_URL

__all__ = ["checkout", "run"]

pytestmark = pytest.mark.slow


@pytest.fixture
def succeed(run):
    def run_successfully(*args, **environment):
        result = run(*args, **environment)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout + result.stderr

    return run_successfully


def image(digit):
    return API.replace("1" * 64, str(digit) * 64)


def list_requests():
    return list(ChangeRequest.objects.order_by("pk").values_list("release__version", "state"))


def test_later_jobs_find_rebuild_of_one_artifact(run, succeed):
    for digit in (1, 3, 3):
        succeed("register", image(digit), WORKER, "--rebuild")
        for name in ("payments-api", "payments-worker"):
            succeed("report", "report.xml", "--artifact", name)
        succeed("release")
        succeed("request", "staging")
    assert list_requests() == [("1.4.2", "superseded"), ("1.4.2+rebuild.1", "awaiting_approval")]
    items = set(map(str, Release.objects.first().items.all()))
    assert items == {"payments-api 1.4.2+rebuild.1", "payments-worker 1.4.2"}
    assert run("wait", "--timeout", "0").returncode == 8
    assert "1.4.2+rebuild.1" in succeed("check", "staging")
    assert "add --rebuild" in run("register", image(4)).stderr
    succeed("request", "staging", "--version", "1.4.2+rebuild.0")
    assert list_requests()[-1] == ("1.4.2", "awaiting_approval")


def test_build_is_skipped_once_production_approved_it(run, succeed, world, checkout):
    world.project.environments.filter(name="staging").update(tier="production")
    succeed("ship", "staging", "--rebuild", "--artifact", API, "--report", "report.xml")
    result = run("can-skip-build")
    assert (result.returncode, result.stderr) == (1, "")
    succeed("register", image(3), "--rebuild")
    succeed("release")
    approve_newest()
    assert "No build is needed: 1.4.2 has approval" in succeed("can-skip-build")
    assert "--version 1.4.2+rebuild.1" in succeed("request", "staging")
    assert ChangeRequest.objects.count() == 1
    assert run("can-skip-build", GATEHOUSE_URL=CLOSED_URL, GATEHOUSE_FAIL_OPEN="1").returncode == 3
    git(checkout, "commit", "--quiet", "--allow-empty", "-m", "Second")
    assert run("can-skip-build").returncode == 1
    assert "needs the same commit" in run("register", image(4), "--rebuild").stderr


@pytest.mark.parametrize(("tier", "ending"), [("production", "revoked"), ("staging", "rejected")])
def test_waived_build_is_skipped(run, succeed, world, checkout, tier, ending):
    world.project.environments.filter(name="staging").update(tier=tier)
    (checkout / "report.xml").write_bytes(FAILED)
    run("ship", "staging", "--rebuild", "--artifact", API, "--report", "report.xml")
    fields = {"gate": "tests", "reason": "Flaky.", "expires_at": timezone.now() + timedelta(days=1)}
    waiver = waive_gate(ChangeRequest.objects.get().pk, **fields, by=factories.person("sofia"))
    assert "1.4.2 has a waiver for staging" in succeed("can-skip-build")
    succeed("request", "staging")
    assert list_requests() == [("1.4.2", "awaiting_approval")]
    if ending == "revoked":
        revoke_waiver(waiver, reason="It is a real failure.", by=factories.person("sofia"))
    else:
        request = ChangeRequest.objects.get()
        reject(
            request.pk,
            statement_digest=request.statement.digest,
            comment="No.",
            by=factories.person("sofia"),
        )
    assert run("can-skip-build").returncode == 1


@pytest.mark.parametrize("model", [Release, ArtifactVersion])
def test_quarantined_running_build_is_built_again(run, succeed, world, model):
    world.project.environments.filter(name="staging").update(tier="production")
    set_target(
        world.project.environments.get(name="staging"),
        TargetSpec(executor="pipeline"),
        by=factories.admin(),
    )
    deploy = ("deploy", "staging", "--", "true")

    def ship(reference):
        return "ship", "staging", "--rebuild", "--artifact", reference, "--report", "report.xml"

    succeed(*ship(API))
    approve_newest()
    succeed(*deploy)
    succeed("can-skip-build")
    add_quarantine(model.objects.get(), reason="Bad base image.", by=factories.person("sofia"))
    assert run("can-skip-build").returncode == 1
    for result in (run(*ship(API)), run(*deploy)):  # a reproducible build
        assert (result.returncode, "is quarantined" in result.stderr) == (1, True), result.stderr
    succeed(*ship(image(3)))
    assert list_requests()[-1] == ("1.4.2+rebuild.1", "awaiting_approval")


def test_report_only_deployment_of_commit_uses_rebuild(succeed, world, checkout):
    staging = world.project.environments.filter(name="staging")
    set_target(staging.get(), TargetSpec(executor="pipeline"), by=factories.admin())
    staging.update(report_only=True)
    variables = {"GATEHOUSE_VERSION": "", "GATEHOUSE_FAIL_OPEN": "1"}
    for digit in (1, 3):
        succeed("register", image(digit), "--rebuild", **variables)
        succeed("release", **variables)
    assert image(3) in succeed(
        "deploy", "staging", "--", "printenv", "GATEHOUSE_IMAGE", **variables
    )


def test_other_registry_is_reported_or_recorded(succeed):
    other = API.replace("registry.", "production.")
    succeed("register", API)
    succeed("release")
    assert "was not recorded" in (output := succeed("register", other))
    assert "--rebuild" in output
    for _ in range(2):
        assert "not recorded" not in succeed("register", other, "--rebuild")
        succeed("release")
    assert ArtifactVersion.objects.count() == Release.objects.count() == 2
    assert Release.objects.first().artifact_versions.get().uri == other.partition("@")[0]


def test_other_ignored_input_is_reported(succeed, checkout):
    succeed("register", API)
    succeed("release")
    git(checkout, "commit", "--quiet", "--allow-empty", "-m", "Second")
    output = succeed("register", API, "--kind", "chart")
    assert "--kind has no effect" in output
    assert f"{git(checkout, 'rev-parse', 'HEAD')[:12]} was not recorded" in output
    assert "notes were not stored" in succeed("release", "--notes-file", "report.xml")
