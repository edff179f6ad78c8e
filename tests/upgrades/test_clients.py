"""Programs that were written for a released version work with the code of today."""

import copy
import gzip
import json
import shutil
import sys
from pathlib import Path

import httpx
import pytest

from tests.support.ci_guide import THE_WAY, Guide, run
from tests.support.cluster import SandboxProcess
from tests.upgrades.offers import Offers
from tests.upgrades.released import CLIENT, GUIDE, HERE, RELEASED, SCHEMA, WITH_CLIENT

TODAY = Path(__file__).parents[2] / "docs" / "openapi.json"


def offered_by(version):
    return json.loads(gzip.decompress((HERE / version / SCHEMA).read_bytes()))


@pytest.mark.parametrize("version", RELEASED)
def test_whatever_the_api_offered_it_still_offers(version):
    now = json.loads(TODAY.read_text(encoding="utf-8"))
    assert Offers(offered_by(version), now).sentences() == []


@pytest.mark.requires(shutil.which("jq"), reason="jq is not installed: apt-get install jq")
@pytest.mark.parametrize("version", sorted(set(RELEASED) - set(WITH_CLIENT)))
@pytest.mark.django_db(transaction=True)
def test_a_pipeline_written_for_a_released_version_still_gets_its_verdict(
    version, live_server, tmp_path
):
    from tests.support.api_clients import token_for  # noqa: PLC0415 -- needs Django
    from tests.support.api_scenario import JUNIT, ApiWorld  # noqa: PLC0415 -- needs Django

    world = ApiWorld()
    world.policy()
    worker = world.version(artifact="payments-worker")
    (tmp_path / "report.xml").write_bytes(JUNIT)
    guide = Guide(HERE / version / GUIDE)
    _, withdraw = guide.blocks("Wait for the verdict")
    done = run(
        "set -eu",
        guide.beginning,
        guide.commands(*THE_WAY),
        'gatehouse GET "change-requests/$CR/verdict/" > verdict.json',
        withdraw,
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_TOKEN=token_for(world.machine.user, ["read", "artifacts", "releases", "changes"]),
        WORKER=str(worker["id"]),
    )
    assert done.returncode == 0, done.stdout + done.stderr
    verdict = json.loads((tmp_path / "verdict.json").read_text())
    assert verdict["decision"] == "blocked", "the other image has no tests"
    assert "/change-requests/CR-" in done.stdout
    assert '"withdrawn"' in done.stdout


@pytest.mark.parametrize("version", WITH_CLIENT)
@pytest.mark.django_db(transaction=True)
def test_a_released_cli_runs_the_commands_of_its_guide(version, live_server, tmp_path):
    from releases.models import ChangeRequest  # noqa: PLC0415 -- needs Django
    from tests.integrations.cli.test_client import git  # noqa: PLC0415 -- needs Django
    from tests.support.api_clients import token_for  # noqa: PLC0415 -- needs Django
    from tests.support.api_scenario import JUNIT, ApiWorld  # noqa: PLC0415 -- needs Django

    world = ApiWorld()
    world.policy()
    (tmp_path / "gatehouse").write_bytes(gzip.decompress((HERE / version / CLIENT).read_bytes()))
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "unit.xml").write_bytes(JUNIT)
    git(tmp_path, "init", "--quiet", "--initial-branch=main")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "First")
    done = run(
        "unset -f git crane; set -eu",
        f'python3() {{ {sys.executable} "$@"; }}',
        Guide(HERE / version / GUIDE).commands("Register what was built", "Seal and ask"),
        "python3 gatehouse status staging",
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_PROJECT="payments",
        GATEHOUSE_TOKEN=token_for(world.machine.user, ["read", "artifacts", "releases", "changes"]),
        API_DIGEST=f"sha256:{'1' * 64}",
        WORKER_DIGEST=f"sha256:{'2' * 64}",
    )
    assert done.returncode == 0, done.stdout + done.stderr
    request = ChangeRequest.objects.get()
    assert (request.reason, request.release.items.count()) == ("The spring release", 2)


@pytest.mark.parametrize("module", ["portal.sandbox_cluster", "devkit.sandbox_cluster"])
def test_the_sandbox_cluster_starts_under_each_documented_name(module, tmp_path):
    cluster = SandboxProcess.start(tmp_path / "cluster.log", module=module)
    try:
        assert httpx.get(f"{cluster.url}/version").json()["major"] == "1"
    finally:
        cluster.stop()


# ── the comparison itself ────────────────────────────────────────────────────────────────────────

ASKED = {
    "type": "object",
    "required": ["name"],
    "properties": {
        "name": {"type": "string", "maxLength": 10},
        "kind": {"enum": ["a", "b"], "type": "string"},
        "note": {"type": ["string", "null"]},
    },
}
GIVEN = {
    "type": "object",
    "required": ["id"],
    "properties": {"id": {"type": "integer"}, "kind": {"$ref": "#/components/schemas/Kind"}},
}
DOCUMENT = {
    "components": {"schemas": {"Kind": {"enum": ["a", "b"], "type": "string"}}},
    "paths": {
        "/things/": {
            "post": {
                "parameters": [{"in": "query", "name": "q", "schema": {"type": "string"}}],
                "requestBody": {"content": {"application/json": {"schema": ASKED}}},
                "responses": {
                    "201": {"content": {"application/json": {"schema": GIVEN}}},
                    "409": {},
                },
            }
        }
    },
}
CALL = ("paths", "/things/", "post")
TAKES = (*CALL, "requestBody", "content", "application/json", "schema")
GIVES = (*CALL, "responses", "201", "content", "application/json", "schema")


@pytest.mark.parametrize(
    ("where", "value", "sentence"),
    [
        (("paths",), {}, "POST /things/ is gone."),
        ((*CALL, "parameters"), [], "no longer takes q"),
        ((*CALL, "responses"), {"201": {"content": {}}}, "no longer answers 409"),
        ((*TAKES, "required"), ["name", "kind"], "kind is needed"),
        ((*TAKES, "properties", "kind", "enum"), ["a"], "kind may no longer be b"),
        ((*TAKES, "properties", "name", "maxLength"), 5, "name has the maxLength 5"),
        ((*TAKES, "properties", "note", "type"), "string", "note is never null"),
        ((*TAKES, "properties", "note"), None, "note is gone"),
        ((*GIVES, "properties", "id", "type"), "string", "id is never integer"),
        ((*GIVES, "properties", "id", "type"), ["integer", "null"], "id may be null"),
        ((*GIVES, "required"), [], "id may be left out"),
        (("components", "schemas", "Kind", "enum"), ["a", "c"], "kind is never b"),
    ],
)
def test_what_an_api_no_longer_offers_is_found(where, value, sentence):
    now = copy.deepcopy(DOCUMENT)
    *way, last = where
    place = now
    for name in way:
        place = place[name]
    if value is None:
        del place[last]
    else:
        place[last] = value
    assert sentence in " ".join(Offers(DOCUMENT, now).sentences())


def test_more_of_everything_is_no_loss():
    now = copy.deepcopy(DOCUMENT)
    call = now["paths"]["/things/"]["post"]
    asked = call["requestBody"]["content"]["application/json"]["schema"]["properties"]
    asked["more"] = {"type": "integer"}
    asked["kind"]["enum"].append("c")
    now["components"]["schemas"]["Kind"]["enum"].append("c")
    call["responses"]["201"]["content"]["application/json"]["schema"]["properties"]["more"] = {}
    call["responses"]["423"] = {}
    assert Offers(DOCUMENT, now).sentences() == []
