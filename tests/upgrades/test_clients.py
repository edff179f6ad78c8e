"""Clients written for a released version work with the current code."""

import copy
import gzip
import json
import shutil
import sys
from pathlib import Path

import httpx
import pytest

from tests.support.ci_guide import BUILD_TO_REQUEST_SECTIONS, Guide, run
from tests.support.cluster import SandboxProcess
from tests.upgrades.released import CLIENT, GUIDE, HERE, RELEASED, SCHEMA, WITH_CLIENT
from tests.upgrades.schema_comparison import SchemaComparison

CURRENT_SCHEMA = Path(__file__).parents[2] / "docs" / "openapi.json"
CLI_SECTIONS = {
    "fa761d8": ("Register what was built", "Seal and ask"),
    "99c30c40": ("Register artifacts", "Create a release and submit a request"),
    "b2e28b56": ("Register artifacts", "Create a release and submit a request"),
    "cf89bf17": ("Register artifacts", "Create a release and submit a request"),
    "6e406d10": ("Register artifacts", "Create a release and submit a request"),
}
"""The sections of each version's CI guide that lead from a build to a change request."""


def load_schema(version):
    return json.loads(gzip.decompress((HERE / version / SCHEMA).read_bytes()))


@pytest.mark.parametrize("version", RELEASED)
def test_api_has_no_breaking_changes_since_release(version):
    current = json.loads(CURRENT_SCHEMA.read_text(encoding="utf-8"))
    assert SchemaComparison(load_schema(version), current).breaking_changes() == []


@pytest.mark.requires(shutil.which("jq"), reason="jq is not installed: apt-get install jq")
@pytest.mark.parametrize("version", sorted(set(RELEASED) - set(WITH_CLIENT)))
@pytest.mark.django_db(transaction=True)
def test_pipeline_written_for_released_version_gets_verdict(version, live_server, tmp_path):
    from tests.support.api_clients import create_api_token  # noqa: PLC0415 -- needs Django
    from tests.support.api_scenario import JUNIT, ApiScenario  # noqa: PLC0415 -- needs Django

    world = ApiScenario()
    world.policy()
    worker = world.version(artifact="payments-worker")
    (tmp_path / "report.xml").write_bytes(JUNIT)
    guide = Guide(HERE / version / GUIDE)
    _, withdraw = guide.blocks("Wait for the verdict")
    process = run(
        "set -eu",
        guide.beginning,
        guide.commands(*BUILD_TO_REQUEST_SECTIONS),
        'gatehouse GET "change-requests/$CR/verdict/" > verdict.json',
        withdraw,
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_TOKEN=create_api_token(
            world.service_account.user, ["read", "artifacts", "releases", "changes"]
        ),
        WORKER=str(worker["id"]),
    )
    assert process.returncode == 0, process.stdout + process.stderr
    verdict = json.loads((tmp_path / "verdict.json").read_text())
    assert verdict["decision"] == "blocked", "the other image has no tests"
    assert "/change-requests/CR-" in process.stdout
    assert '"withdrawn"' in process.stdout


@pytest.mark.parametrize("version", WITH_CLIENT)
@pytest.mark.django_db(transaction=True)
def test_released_cli_runs_commands_from_its_guide(version, live_server, tmp_path):
    from releases.models import ChangeRequest  # noqa: PLC0415 -- needs Django
    from tests.integrations.cli.test_client import git  # noqa: PLC0415 -- needs Django
    from tests.support.api_clients import create_api_token  # noqa: PLC0415 -- needs Django
    from tests.support.api_scenario import JUNIT, ApiScenario  # noqa: PLC0415 -- needs Django

    world = ApiScenario()
    world.policy()
    (tmp_path / "gatehouse").write_bytes(gzip.decompress((HERE / version / CLIENT).read_bytes()))
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports" / "unit.xml").write_bytes(JUNIT)
    git(tmp_path, "init", "--quiet", "--initial-branch=main")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "-m", "First")
    process = run(
        "unset -f git crane; set -eu",
        f'python3() {{ {sys.executable} "$@"; }}',
        Guide(HERE / version / GUIDE).commands(*CLI_SECTIONS[version]),
        "python3 gatehouse status staging",
        cwd=tmp_path,
        GATEHOUSE_URL=live_server.url,
        GATEHOUSE_PROJECT="payments",
        GATEHOUSE_TOKEN=create_api_token(
            world.service_account.user, ["read", "artifacts", "releases", "changes"]
        ),
        API_DIGEST=f"sha256:{'1' * 64}",
        WORKER_DIGEST=f"sha256:{'2' * 64}",
    )
    assert process.returncode == 0, process.stdout + process.stderr
    request = ChangeRequest.objects.get()
    assert (request.reason, request.release.items.count()) == ("The spring release", 2)


@pytest.mark.parametrize("module", ["portal.sandbox_cluster", "devkit.sandbox_cluster"])
def test_sandbox_cluster_starts_under_each_documented_module_name(module, tmp_path):
    cluster = SandboxProcess.start(tmp_path / "cluster.log", module=module)
    try:
        assert httpx.get(f"{cluster.url}/version").json()["major"] == "1"
    finally:
        cluster.stop()


# Tests of the schema comparison

REQUEST_SCHEMA = {
    "type": "object",
    "required": ["name"],
    "properties": {
        "name": {"type": "string", "maxLength": 10},
        "kind": {"enum": ["a", "b"], "type": "string"},
        "note": {"type": ["string", "null"]},
    },
}
RESPONSE_SCHEMA = {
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
                "requestBody": {"content": {"application/json": {"schema": REQUEST_SCHEMA}}},
                "responses": {
                    "201": {"content": {"application/json": {"schema": RESPONSE_SCHEMA}}},
                    "409": {},
                },
            }
        }
    },
}
CALL = ("paths", "/things/", "post")
REQUEST_PATH = (*CALL, "requestBody", "content", "application/json", "schema")
RESPONSE_PATH = (*CALL, "responses", "201", "content", "application/json", "schema")


@pytest.mark.parametrize(
    ("where", "value", "message"),
    [
        (("paths",), {}, "POST /things/ was removed."),
        ((*CALL, "parameters"), [], "no longer accepts the query parameter q"),
        ((*CALL, "responses"), {"201": {"content": {}}}, "no longer returns 409"),
        ((*REQUEST_PATH, "required"), ["name", "kind"], "kind is now required"),
        ((*REQUEST_PATH, "properties", "kind", "enum"), ["a"], "kind no longer accepts b"),
        ((*REQUEST_PATH, "properties", "name", "maxLength"), 5, "name now has maxLength 5"),
        ((*REQUEST_PATH, "properties", "note", "type"), "string", "note is never null"),
        ((*REQUEST_PATH, "properties", "note"), None, "note was removed"),
        ((*RESPONSE_PATH, "properties", "id", "type"), "string", "id is never integer"),
        ((*RESPONSE_PATH, "properties", "id", "type"), ["integer", "null"], "id may be null"),
        ((*RESPONSE_PATH, "required"), [], "id is now optional"),
        (("components", "schemas", "Kind", "enum"), ["a", "c"], "kind is never b"),
    ],
)
def test_comparison_detects_breaking_change(where, value, message):
    current = copy.deepcopy(DOCUMENT)
    *parents, last = where
    node = current
    for name in parents:
        node = node[name]
    if value is None:
        del node[last]
    else:
        node[last] = value
    assert message in " ".join(SchemaComparison(DOCUMENT, current).breaking_changes())


def test_comparison_allows_additions():
    current = copy.deepcopy(DOCUMENT)
    call = current["paths"]["/things/"]["post"]
    properties = call["requestBody"]["content"]["application/json"]["schema"]["properties"]
    properties["more"] = {"type": "integer"}
    properties["kind"]["enum"].append("c")
    current["components"]["schemas"]["Kind"]["enum"].append("c")
    call["responses"]["201"]["content"]["application/json"]["schema"]["properties"]["more"] = {}
    call["responses"]["423"] = {}
    assert SchemaComparison(DOCUMENT, current).breaking_changes() == []
