"""The pipelines of docs/ci/, run as they are typed, each by the shell of its CI and with that CI's
variables.
"""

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
from integrations.ci_identity.actions.create_trust import create_trust
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest
from tests import factories
from tests.integrations.cli.test_client import git
from tests.support.api_scenario import JUNIT
from tests.support.oidc_issuer import AUDIENCE, Issuer

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]

OURS = {"repository_id": "777", "repository_owner_id": "4242"}
DOCS = Path(__file__).parents[3] / "docs" / "integrations"
MAKEFILE = """
images:
\t@mkdir -p reports/api reports/worker
\t@for name in api worker; do cp unit.xml reports/$$name/; \\
\t  digest=$$(echo $$name $(SEED) | sha256sum | cut -c1-64); \\
\t  echo '{"containerimage.digest": "sha256:'$$digest'", "image.name": "registry.example.com/payments-'$$name':1"}' > $$name.json; \\
\tdone
"""  # noqa: E501 -- a recipe of make


def steps(kind, text):
    """What the CI runs, each with the shell in which it runs it."""
    if kind == "jenkins":  # the step sh
        blocks = re.findall(r"\bsh '''(.*?)'''|\bsh '([^']*)'", text, re.DOTALL)
        return [(["sh", "-xe"], long or short) for long, short in blocks]
    document = yaml.safe_load(text)
    if kind == "github":  # the default shell, where a step names none
        listed = document["jobs"]["release"]["steps"]
        return [(["bash", "-e"], step["run"]) for step in listed if "run" in step]
    if kind == "gitlab":  # the runner joins the lines
        return [(["bash", "-eo", "pipefail"], "\n".join(document["release"]["script"]))]
    listed = [step["run"] for step in document["jobs"]["release"]["steps"] if "run" in step]
    scripts = [step if isinstance(step, str) else step["command"] for step in listed]
    return [(["bash", "-eo", "pipefail"], script) for script in scripts]


@pytest.fixture
def issuer(settings):
    settings.PUBLIC_URL = AUDIENCE
    made = Issuer()
    made.job = OURS
    yield made
    made.close()
    keys._key_cache.clear()


@pytest.fixture
def source(tmp_path):
    at = tmp_path / "source"
    at.mkdir()
    (at / "Makefile").write_text(MAKEFILE)
    (at / "unit.xml").write_bytes(JUNIT)
    git(at, "init", "--quiet", "--initial-branch=main")
    git(at, "add", ".")
    git(at, "commit", "--quiet", "-m", "First")
    return at


def variables(kind, issuer, tmp_path):
    """What the CI gives to the job, with its word for it."""
    if kind == "github":
        return {
            "GITHUB_ACTIONS": "true", "GITHUB_REF": "refs/tags/v1",
            "ACTIONS_ID_TOKEN_REQUEST_URL": f"{issuer.url}/mint?v=1",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "of-the-job",
        }  # fmt: skip
    if kind == "circleci":
        agent = tmp_path / "circleci"
        agent.write_text(f"#!/bin/sh\necho {issuer.token(**OURS)}\n")
        agent.chmod(0o755)
        return {"CIRCLECI": "true", "CIRCLE_TAG": "v1", "CIRCLE_WORKFLOW_JOB_ID": str(time.time())}
    word = {"GATEHOUSE_ID_TOKEN": issuer.token(**OURS)}
    if kind == "gitlab":
        return {**word, "GITLAB_CI": "true", "CI_COMMIT_TAG": "v1"}
    return {
        **word,
        "JENKINS_URL": "http://jenkins:8080/",
        "TAG_NAME": "v1",
        "BUILD_URL": "http://jenkins:8080/job/1/",
    }


class People:
    """They answer the next change request that waits for them."""

    def __init__(self, answer):
        self.answer = answer
        self.over = Event()
        self.thread = Thread(target=self._watch, daemon=True)

    def __enter__(self):
        self.thread.start()

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()

    def _watch(self):
        while not self.over.wait(0.2):
            waiting = ChangeRequest.objects.filter(state="awaiting_approval").first()
            if waiting:
                self.answer(waiting)
                break
        connection.close()


def carried_out(request):
    """As a worker leaves it behind."""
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
def test_a_pipeline_does_what_its_page_says(kind, world, live_server, issuer, source, tmp_path):
    (file,) = Path(pipelines.__file__).parent.glob(f"{kind}.*")
    text = file.read_text(encoding="utf-8")
    (page,) = DOCS.glob(f"{kind}*.md")
    assert text in page.read_text(encoding="utf-8"), "the page shows this pipeline"
    create_trust(
        world.machine, issuer=issuer.url, kind="github", claims=OURS, by=factories.person("oskar")
    )
    world.policy(environment="production")

    def run(at, **more):
        given = variables(kind, issuer, tmp_path)
        known = {
            "PATH": f"{tmp_path}:/usr/local/bin:/usr/bin:/bin", "HOME": str(tmp_path), "NO_PROXY": "*",
            "RUNNER_TEMP": str(tmp_path), "GATEHOUSE_URL": live_server.url, "GATEHOUSE_PROJECT": "payments",
        }  # fmt: skip
        for shell, script in steps(kind, text):
            path = tmp_path / "step"
            path.write_text(script)
            done = subprocess.run(
                [*shell, path], cwd=at, env={**known, **given, **more},
                capture_output=True, text=True, check=False, timeout=100,
            )  # fmt: skip
            if done.returncode:
                break
        return done

    def say_no(request):
        priya = world.as_("priya")
        place = f"/api/v1/change-requests/{request.pk}/"
        digest = priya.get(place).json()["statement_digest"]
        priya.post(f"{place}reject/", {"statement_digest": digest, "comment": "Not on a Friday."})

    with People(say_no):
        refused = run(source)
    assert refused.returncode == 1, refused.stdout + refused.stderr
    assert "Not on a Friday." in refused.stdout
    with People(carried_out):
        again = run(source)
    assert again.returncode == 0, again.stdout + again.stderr
    assert (ArtifactVersion.objects.count(), ChangeRequest.objects.count()) == (2, 2)

    git(source, "commit", "--quiet", "--allow-empty", "-m", "Second")
    git(tmp_path, "clone", "--quiet", "--depth=1", f"file://{source}", "shallow")
    hidden = run(tmp_path / "shallow", GATEHOUSE_VERSION="v2")
    assert hidden.returncode == 2, hidden.stdout + hidden.stderr
    assert "shallow clone" in hidden.stderr
