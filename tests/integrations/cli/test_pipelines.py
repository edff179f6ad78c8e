"""Run the documented sample pipelines with each CI system's shell and variables."""

import re
import subprocess
import time
from pathlib import Path
from threading import Event, Thread

import pytest
import yaml
from django.db import connection, transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.models import ArtifactVersion, get_system_user
from integrations.ci_identity import keys, pipelines
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.test_client import git
from tests.support.api_scenario import JUNIT
from tests.support.oidc_issuer import AUDIENCE, Issuer

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]

REPOSITORY_IDS = {"repository_id": "777", "repository_owner_id": "4242"}
DOCS = Path(__file__).parents[3] / "docs" / "integrations"
MAKEFILE = """
images:
\t@mkdir -p reports/api reports/worker
\t@for name in api worker; do cp unit.xml reports/$$name/; \\
\t  digest=$$(echo $$name $(SEED) | sha256sum | cut -c1-64); \\
\t  echo '{"containerimage.digest": "sha256:'$$digest'", "image.name": "registry.example.com/payments-'$$name':1"}' > $$name.json; \\
\tdone
"""  # noqa: E501 -- a make recipe


def steps(kind, text):
    """Return the pipeline's scripts, each with the shell that runs it."""
    if kind == "jenkins":  # the sh step
        blocks = re.findall(r"\bsh '''(.*?)'''|\bsh '([^']*)'", text, re.DOTALL)
        return [(["sh", "-xe"], long or short) for long, short in blocks]
    document = yaml.safe_load(text)
    if kind == "github":  # the default shell for steps without one
        job_steps = document["jobs"]["release"]["steps"]
        return [(["bash", "-e"], step["run"]) for step in job_steps if "run" in step]
    if kind == "gitlab":  # the runner joins the lines
        return [(["bash", "-eo", "pipefail"], "\n".join(document["release"]["script"]))]
    job_steps = [step["run"] for step in document["jobs"]["release"]["steps"] if "run" in step]
    scripts = [step if isinstance(step, str) else step["command"] for step in job_steps]
    return [(["bash", "-eo", "pipefail"], script) for script in scripts]


@pytest.fixture
def issuer(settings):
    settings.PUBLIC_URL = AUDIENCE
    server = Issuer()
    server.job = REPOSITORY_IDS
    yield server
    server.close()
    keys._key_cache.clear()


@pytest.fixture
def source(tmp_path):
    cwd = tmp_path / "source"
    cwd.mkdir()
    (cwd / "Makefile").write_text(MAKEFILE)
    (cwd / "unit.xml").write_bytes(JUNIT)
    git(cwd, "init", "--quiet", "--initial-branch=main")
    git(cwd, "add", ".")
    git(cwd, "commit", "--quiet", "-m", "First")
    return cwd


def variables(kind, issuer, tmp_path):
    """Return the variables that the CI system sets, including its identity token."""
    if kind == "github":
        return {
            "GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/tags/v1",
            "ACTIONS_ID_TOKEN_REQUEST_URL": f"{issuer.url}/mint?v=1",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "of-the-job",
        }  # fmt: skip
    if kind == "circleci":
        agent = tmp_path / "circleci"
        agent.write_text(f"#!/bin/sh\necho {issuer.token(**REPOSITORY_IDS)}\n")
        agent.chmod(0o755)
        return {"CIRCLECI": "true", "CIRCLE_TAG": "v1", "CIRCLE_WORKFLOW_JOB_ID": str(time.time())}
    id_token = {"GATEHOUSE_ID_TOKEN": issuer.token(**REPOSITORY_IDS)}
    if kind == "gitlab":
        return {**id_token, "GITLAB_CI": "true", "CI_COMMIT_TAG": "v1"}
    return {
        **id_token,
        "JENKINS_URL": "http://jenkins:8080/",
        "TAG_NAME": "v1",
        "BUILD_URL": "http://jenkins:8080/job/1/",
    }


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


@pytest.mark.parametrize("kind", ["github", "gitlab", "circleci", "jenkins"])
def test_sample_pipeline_behaves_as_documented(kind, world, live_server, issuer, source, tmp_path):
    (file,) = Path(pipelines.__file__).parent.glob(f"{kind}.*")
    text = file.read_text(encoding="utf-8")
    (page,) = DOCS.glob(f"{kind}*.md")
    assert text in page.read_text(encoding="utf-8"), "the page shows this pipeline"
    create_oidc_trust(
        world.machine,
        issuer=issuer.url,
        kind="github",
        claims=REPOSITORY_IDS,
        by=factories.person("oskar"),
    )
    world.policy(environment="production")

    def run(at, **extra):
        ci_variables = variables(kind, issuer, tmp_path)
        defaults = {
            "PATH": f"{tmp_path}:/usr/local/bin:/usr/bin:/bin", "HOME": str(tmp_path), "NO_PROXY": "*",
            "RUNNER_TEMP": str(tmp_path), "GATEHOUSE_URL": live_server.url, "GATEHOUSE_PROJECT": "payments",
        }  # fmt: skip
        for shell, script in steps(kind, text):
            path = tmp_path / "step"
            path.write_text(script)
            result = subprocess.run(
                [*shell, path], cwd=at, env={**defaults, **ci_variables, **extra},
                capture_output=True, text=True, check=False, timeout=100,
            )  # fmt: skip
            if result.returncode:
                break
        return result

    def reject(request):
        priya = world.as_("priya")
        url = f"/api/v1/change-requests/{request.pk}/"
        digest = priya.get(url).json()["statement_digest"]
        priya.post(f"{url}reject/", {"statement_digest": digest, "comment": "Not on a Friday."})

    with Approver(reject):
        rejected = run(source)
    assert rejected.returncode == 1, rejected.stdout + rejected.stderr
    assert "Not on a Friday." in rejected.stdout
    with Approver(mark_deployed):
        again = run(source)
    assert again.returncode == 0, again.stdout + again.stderr
    assert (ArtifactVersion.objects.count(), ChangeRequest.objects.count()) == (2, 2)

    git(source, "commit", "--quiet", "--allow-empty", "-m", "Second")
    git(tmp_path, "clone", "--quiet", "--depth=1", f"file://{source}", "shallow")
    shallow = run(tmp_path / "shallow", GATEHOUSE_VERSION="v2")
    assert shallow.returncode == 2, shallow.stdout + shallow.stderr
    assert "shallow clone" in shallow.stderr
