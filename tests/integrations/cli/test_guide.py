"""The commands of docs/integrations/ci-pipelines.md, run as they are typed there."""

import sys

import pytest

from catalog.models import TokenScope
from releases.api.verdict import DECISIONS
from releases.models import ChangeRequest, Release
from tests.integrations.cli.test_client import git
from tests.support.api_clients import token_for
from tests.support.api_scenario import JUNIT
from tests.support.ci_guide import Guide, run

GUIDE = Guide()


@pytest.mark.django_db(transaction=True)
def test_the_guides_commands_take_a_build_to_a_change_request(world, live_server, tmp_path):
    world.policy()
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "unit.xml").write_bytes(JUNIT)
    git(tmp_path, "init", "--quiet", "--initial-branch=main")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "First")
    done = run(
        "unset -f git crane; set -eu",
        f'python3() {{ {sys.executable} "$@"; }}',
        GUIDE.commands(
            "Install the CLI", "Register artifacts", "Create a release and submit a request"
        ),
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_PROJECT="payments",
        GATEHOUSE_TOKEN=token_for(world.machine.user, ["read", "artifacts", "releases", "changes"]),
        API_DIGEST=f"sha256:{'1' * 64}",
        WORKER_DIGEST=f"sha256:{'2' * 64}",
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "gatehouse: OK" in done.stdout, "the file has the hash that the portal tells"
    assert ChangeRequest.objects.get().reason == "The spring release"
    assert Release.objects.get().items.count() == 2


def test_every_decision_scope_and_exit_status_is_explained():
    for word in {*DECISIONS.values(), *TokenScope.values}:
        assert f"| `{word}` |" in GUIDE.text
    for status in (0, 1, 2, 3, 4, 8):
        assert f"\n| {status} | " in GUIDE.text
