"""Run the sample pipelines, the action and the component with each CI system's shell and claims."""

import subprocess
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Thread

import pytest
from django.db import connection, transaction
from django.utils import timezone
from rest_framework.test import APIClient

from audit.recording.record import record
from catalog.actions.update_environment import update_environment
from catalog.models import ArtifactVersion, Project, get_system_user
from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_identity import keys
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.actions.exchange_token import exchange_identity_token
from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines import render_pipeline
from integrations.ci_identity.pipelines.snippet import build_snippet
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Release
from tests import factories
from tests.integrations.ci_gates.conftest import fake_api
from tests.integrations.cli.ci_jobs import (
    TRUSTS,
    get_job_steps,
    render_component,
    start_job,
    use_action,
)
from tests.integrations.cli.test_client import git
from tests.integrations.cli.test_deploy import approve_newest
from tests.support.api_scenario import JUNIT
from tests.support.oidc_issuer import AUDIENCE, Issuer
from tests.support.suites import sample

__all__ = ["fake_api"]

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]

# Like buildx with provenance, every build has other digests.
MAKEFILE = """
images:
\t@mkdir -p reports/api reports/worker; cp unit.xml reports/
\t@for name in api worker; do cp unit.xml reports/$$name/; \\
\t  digest=$$(head -c 16 /dev/urandom | sha256sum | cut -c1-64); \\
\t  echo '{"containerimage.digest": "sha256:'$$digest'", "image.name": "registry.example.com/payments-'$$name':1"}' > $$name.json; \\
\tdone
"""  # noqa: E501 -- a make recipe
BUILD = """#!/bin/sh
rm -rf reports
make images
for name in api worker; do mv $name.json payments-$name.json; mv reports/$name reports/payments-$name; done
"""
DEPLOY = 'echo "$GATEHOUSE_DIGEST_PAYMENTS_API" >> "$HOME/deployed"'


@pytest.fixture
def issuer(settings):
    settings.PUBLIC_URL = AUDIENCE
    server = Issuer()
    yield server
    server.close()
    keys._key_cache.clear()


@pytest.fixture
def source(tmp_path):
    cwd = tmp_path / "source"
    cwd.mkdir()
    (cwd / "Makefile").write_text(MAKEFILE)
    (cwd / "unit.xml").write_bytes(JUNIT)
    (cwd / "deploy.sh").write_text(f"#!/bin/sh\n{DEPLOY}\n")
    (cwd / "deploy.sh").chmod(0o755)
    (cwd / "build.sh").write_text(BUILD)
    (cwd / "build.sh").chmod(0o755)
    git(cwd, "init", "--quiet", "--initial-branch=main")
    git(cwd, "add", ".")
    git(cwd, "commit", "--quiet", "-m", "First")
    return cwd


@pytest.fixture
def run_job(kind, world, live_server, issuer, fake_api, source, tmp_path):
    """Run steps as one job for a tag, in a fresh clone. One trust covers all jobs."""
    create_oidc_trust(
        world.service_account,
        issuer=issuer.url,
        kind=kind,
        claims=TRUSTS[kind],
        by=factories.person("oskar"),
    )
    world.policy(environment="production")

    def run(steps, tag="v1", depth=100, **extra):
        job = tmp_path / f"job-{len(list(tmp_path.glob('job-*')))}"
        job.mkdir()
        git(job, "clone", "--quiet", f"--depth={depth}", f"file://{source}", "work")
        variables = {
            "PATH": f"{job}:/usr/local/bin:/usr/bin:/bin", "HOME": str(tmp_path), "NO_PROXY": "*",
            "RUNNER_TEMP": str(job), "TMPDIR": str(job), "GATEHOUSE_PROJECT": "payments",
            **start_job(kind, tag, job, issuer, fake_api), **extra,
        }  # fmt: skip
        for shell, script, step_variables in steps:
            (job / "step").write_text(script)
            result = subprocess.run(
                [*shell, job / "step"], cwd=job / "work",
                env={**variables, **step_variables, "GATEHOUSE_URL": live_server.url},
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=100,
            )  # fmt: skip
            if result.returncode:
                break
        return result

    return run


class Approver:
    """Apply a decision to the next change request that awaits approval, in a thread."""

    def __init__(self, decide):
        self.decide = decide
        self.stopped = Event()
        self.thread = Thread(target=self._watch, daemon=True)

    def __enter__(self):
        self.thread.start()

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()

    def _watch(self):
        while not self.stopped.wait(0.2):
            waiting = ChangeRequest.objects.filter(state="awaiting_approval").first()
            if waiting:
                self.decide(waiting)
                break
        connection.close()


def mark_deployed(request):
    """Mark the request as deployed, as a worker would."""
    with transaction.atomic():
        now = timezone.now()
        ChangeRequest.objects.filter(pk=request.pk).update(
            state="deployed", deployed_at=now, state_since=now
        )
        record(
            ReleaseEvent.DEPLOYED,
            subject=request,
            by=get_system_user(),
            environment="production",
            what="all",
        )


def check(result, status=0):
    assert result.returncode == status, result.stdout
    return result.stdout


def use_pipeline_target(world):
    production = world.project.environments.get(name="production")
    set_target(production, TargetSpec(executor="pipeline"), by=factories.admin())


def check_deployed_once(tmp_path):
    api = ArtifactVersion.objects.filter(artifact__name="payments-api").first()
    assert (tmp_path / "deployed").read_text().split() == [api.digest]
    assert ChangeRequest.objects.first().state == "deployed"


@pytest.mark.parametrize("kind", sample(TRUSTS, in_ci=["github", "gitlab"]))
def test_sample_pipeline_survives_a_rerun_and_a_second_tag(kind, run_job, world, source, tmp_path):
    def reject(request):
        priya = world.as_("priya")
        url = f"/api/v1/change-requests/{request.pk}/"
        digest = priya.get(url).json()["statement_digest"]
        priya.post(f"{url}reject/", {"statement_digest": digest, "comment": "Not on a Friday."})

    use_pipeline_target(world)
    text = render_pipeline(kind, "payments")
    build, wait = (get_job_steps(kind, text, name) for name in ("build", "deploy"))
    check(run_job(build))
    with Approver(reject):
        assert "Not on a Friday." in check(run_job(wait), 1)
    with Approver(mark_deployed):
        check(run_job(wait))
    assert (ArtifactVersion.objects.count(), ChangeRequest.objects.count()) == (2, 2)

    git(source, "commit", "--quiet", "--allow-empty", "-m", "Second")
    text = build_snippet(world.project).text
    check(run_job(get_job_steps(kind, text, "build"), "web/2.1.0"))
    with Approver(lambda _: approve_newest()):
        check(run_job(get_job_steps(kind, text, "deploy-production"), "web/2.1.0", depth=1))
    check_deployed_once(tmp_path)

    git(source, "commit", "--quiet", "--allow-empty", "-m", "Third")
    label = ChangeRequest.objects.first().label

    def run_manually(environment):
        inputs = {"GATEHOUSE_REQUEST": label, "GATEHOUSE_ENVIRONMENT": environment}
        steps = get_job_steps(kind, text, "run-request")
        return run_job([(shell, script, own | inputs) for shell, script, own in steps], "v3")

    assert "already deployed" in check(run_manually("production"))
    for other in ("staging", ""):
        output = check(run_manually(other), 2)
        assert "again with the environment production" in output and "Checked out" not in output
    label = ChangeRequest.objects.get(state="rejected").label
    output = check(run_manually("production"), 1)
    assert "is rejected" in output and "Checked out" not in output


@pytest.mark.parametrize("kind", list(TRUSTS))
def test_wizard_trusts_the_jobs_of_the_pipeline(kind, issuer, client):
    factories.project()
    client.force_login(factories.admin())
    fields = {
        f"{kind}_{name}": value for name, value in {**TRUSTS[kind], "issuer": issuer.url}.items()
    }
    page = client.post(
        "/projects/payments/set-up/pipeline/", {"system": kind, **fields}, follow=True
    )
    assert Trust.objects.get().claims == TRUSTS[kind]
    assert "GATEHOUSE_TOKEN" not in page.context["snippet"].text


@pytest.mark.parametrize("branch", ["", "main"])
def test_deployment_job_can_only_read_claim_and_report(world, issuer, client, branch):
    def sign_in(ref, event):
        return exchange_identity_token(
            issuer.token(**TRUSTS["github"] | {"ref": ref}, event_name=event)
        )

    use_pipeline_target(world)
    Project.objects.update(pipeline_settings={"branch": branch})
    client.force_login(factories.admin())
    fields = {
        f"github_{name}": value
        for name, value in {**TRUSTS["github"], "issuer": issuer.url}.items()
    }
    client.post(
        "/projects/payments/set-up/pipeline/", {"system": "github", "branch": branch, **fields}
    )

    assert "changes" in sign_in("refs/heads/main" if branch else "refs/tags/v1", "push")[0].scopes
    row, token = sign_in("refs/heads/main", "workflow_dispatch")
    assert sorted(row.scopes) == ["deployments", "read"]
    for path, body, status in [
        ("environments/production/gate/", {"run": "1"}, 200),
        ("environments/production/gate/report-only/", {"token": "t" * 32, "release": "1"}, 403),
        ("environments/production/rollback/", {}, 403),
        ("change-requests/", {}, 403),
        ("artifact-versions/", {}, 403),
    ]:
        assert (
            APIClient(HTTP_AUTHORIZATION=f"Bearer {token}")
            .post(world.at(path), body, format="json")
            .status_code
            == status
        ), path


@pytest.mark.parametrize("outage", ["error", "page", "silence"])
def test_report_only_pipeline_deploys_without_the_cli(outage, source, settings, tmp_path):
    released = Event()

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            if outage == "silence":
                released.wait()
            else:
                self.send_error(503 if outage == "error" else 200)

    project = factories.project()
    for environment in project.environments.all():
        set_target(environment, TargetSpec(executor="pipeline"), by=factories.admin())
        update_environment(environment, report_only=True, by=factories.admin())
    git(source, "tag", "v1.0.0")
    git(source, "tag", "v1.0.0.1")
    (source / "deploy.sh").write_text(
        '#!/bin/sh\n[ "$GATEHOUSE_RELEASE" = v1.0.0.1 ] && echo "$GATEHOUSE_ENVIRONMENT" >> log\n'
        '[ "$1" = staging ] || exit 7\n'
    )
    run = partial(
        subprocess.run,
        cwd=source,
        env={"PATH": "/usr/local/bin:/usr/bin:/bin", "GATEHOUSE_FAIL_OPEN": "1"},
        timeout=20,
    )
    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        settings.PUBLIC_URL = f"http://127.0.0.1:{server.server_port}"
        script = build_snippet(project, "shell").text
        status = run(["sh", "-c", script]).returncode
        released.set()
        enforced = run(["sh", "-c", f"unset GATEHOUSE_FAIL_OPEN\n{script}"])
        for job, expected in (("production", 7), ("staging", 0), ("typo", 2)):
            assert run(["sh", "-c", script, "release.sh", job]).returncode == expected
        trigger = {"kind": "webhook", "address": "https://ci.example.com/", "secret": "payments"}
        for environment in project.environments.all():
            set_target(
                environment, TargetSpec(executor="pipeline", trigger=trigger), by=factories.admin()
            )
        triggered = run(["sh", "-c", build_snippet(project, "shell").text])
        server.shutdown()
    assert status == triggered.returncode == 7 and enforced.returncode not in {0, 7}
    assert (source / "log").read_text().split() == [
        "staging",
        "production",
        "production",
        "staging",
        "staging",
        "production",
    ]


@pytest.mark.parametrize("kind", ["github"])
def test_action_releases_and_deploys(run_job, world, source, tmp_path):
    use_pipeline_target(world)
    make, reports = (["sh"], "make images", {}), "reports/api/*.xml\n\nunit.xml\n"
    release = use_action(release="true", expect="payments-api, payments-worker")
    assert "requires environment" in check(run_job([use_action(release="true", deploy="true")]), 2)
    half = run_job([make, use_action(artifact="api.json", reports=reports), release])
    assert "not registered for payments-worker" in check(half, 2)
    check(run_job([make, use_action(artifact="worker.json", reports="unit.xml"), release]))
    output = tmp_path / "output"
    check(run_job([use_action(environment="production", timeout="0")], GITHUB_OUTPUT=output), 8)
    assert f"change-request={approve_newest().label}" in output.read_text()
    check(run_job([use_action(environment="production", deploy=DEPLOY)]))
    check_deployed_once(tmp_path)

    git(source, "commit", "--quiet", "--allow-empty", "-m", "Second")
    shallow = run_job([make, use_action(artifact="api.json")], "v2", depth=1)
    assert "shallow clone" in check(shallow, 2)


@pytest.mark.parametrize("kind", ["gitlab"])
def test_component_releases_and_deploys(run_job, world, tmp_path):
    def job(name, **inputs):
        return get_job_steps("gitlab", render_component(**inputs), f"gatehouse-{name}")

    use_pipeline_target(world)
    make = (["sh"], "make images", {})
    check(run_job(job("release", artifacts="missing.json\nunit.xml")), 2)
    assert not Release.objects.exists()
    artifacts = "api.json reports/api/*.xml unit.xml\nworker.json reports/worker/*.xml\n"
    check(run_job([make, *job("release", artifacts=artifacts, expect="payments-worker")]))
    check(run_job(job("deploy", timeout="0")), 8)
    approve_newest()
    check(run_job(job("deploy", deploy=DEPLOY)))
    check_deployed_once(tmp_path)
