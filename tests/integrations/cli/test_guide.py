"""Run the commands in docs/integrations/ci-pipelines.md exactly as written."""

import sys

import pytest

from catalog.models import TokenScope
from releases.api.verdict import DECISION_BY_STATE
from releases.models import ChangeRequest, Release
from tests.integrations.cli.test_client import git
from tests.support.api_clients import create_api_token
from tests.support.api_scenario import JUNIT
from tests.support.ci_guide import Guide, run

GUIDE = Guide()


@pytest.mark.django_db(transaction=True)
def test_guide_commands_create_change_request(world, live_server, tmp_path):
    world.policy()
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "unit.xml").write_bytes(JUNIT)
    git(tmp_path, "init", "--quiet", "--initial-branch=main")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "First")
    result = run(
        "unset -f git crane; set -eu",
        f'python3() {{ {sys.executable} "$@"; }}',
        GUIDE.commands(
            "Install the CLI", "Register artifacts", "Create a release and submit a request"
        ),
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_PROJECT="payments",
        GATEHOUSE_TOKEN=create_api_token(
            world.service_account.user, ["read", "artifacts", "releases", "changes"]
        ),
        API_DIGEST=f"sha256:{'1' * 64}",
        WORKER_DIGEST=f"sha256:{'2' * 64}",
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert "gatehouse: OK" in result.stdout, "the download matches the published checksum"
    assert ChangeRequest.objects.get().reason == "The spring release"
    assert Release.objects.get().items.count() == 2


def test_guide_documents_every_decision_scope_and_exit_code():
    for value in {*DECISION_BY_STATE.values(), *TokenScope.values}:
        assert f"| `{value}` |" in GUIDE.text
    for status in (0, 1, 2, 3, 4, 8):
        assert f"\n| {status} | " in GUIDE.text
