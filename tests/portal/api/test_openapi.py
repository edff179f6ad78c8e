import json

import jsonschema
import pytest
from drf_spectacular.validation import validate_schema

from portal.api import openapi
from portal.api.openapi import SCHEMA_FILE, load_schema
from portal.api.reference import group_operations_by_tag
from portal.api.renderers import dumps


def operations():
    for path, methods in load_schema()["paths"].items():
        for method, operation in methods.items():
            yield f"{method.upper()} {path}", method, operation


def test_committed_schema_matches_served_and_generated_schema(
    anonymous_client, monkeypatch, tmp_path
):
    served = anonymous_client.get("/api/v1/schema/")
    assert served["Content-Type"] == "application/json"
    assert json.loads(SCHEMA_FILE.read_bytes()) == served.json()
    # Without the file, the schema is generated.
    monkeypatch.setattr(openapi, "SCHEMA_FILE", tmp_path / "none.json")
    assert json.loads(dumps(load_schema.__wrapped__())) == served.json(), (
        "The API changed; run: make schema"
    )


@pytest.mark.slow
def test_schema_is_valid_openapi_3_1(anonymous_client):
    document = anonymous_client.get("/api/v1/schema/").json()
    assert document["openapi"].startswith("3.1")
    validate_schema(document)


def test_an_unchanged_document_is_304(anonymous_client):
    etag = anonymous_client.get("/api/v1/schema/")["ETag"]
    assert (
        anonymous_client.get("/api/v1/schema/", headers={"If-None-Match": etag}).status_code == 304
    )


def test_every_operation_is_documented_with_error_responses():
    for name, method, operation in operations():
        assert operation["summary"], name
        assert operation["description"], name
        assert operation["x-scope"], name
        assert {"400", "401", "403", "404", "429"} <= operation["responses"].keys(), name
        headers = {p["name"] for p in operation.get("parameters", []) if p["in"] == "header"}
        assert (method == "post") == ("Idempotency-Key" in headers), name
    names = [operation["operationId"] for _, _, operation in operations()]
    assert len(names) == len(set(names))


def test_reference_page_lists_every_operation_without_inline_scripts(anonymous_client):
    response = anonymous_client.get("/api/v1/docs/")
    assert response.status_code == 200
    page = response.content.decode()
    operation_ids = [call.id for _, calls in group_operations_by_tag() for call in calls]
    assert sorted(operation_ids) == sorted(
        operation["operationId"] for _, _, operation in operations()
    )
    for name in operation_ids:
        assert f'id="{name}"' in page
    assert "<script>" not in page
    assert "style=" not in page
    assert "//cdn" not in page


def test_request_examples_match_schema():
    document = load_schema()
    resolver = {"components": document["components"]}
    for name, _, operation in operations():
        content = operation.get("requestBody", {}).get("content", {}).get("application/json")
        if content:
            from portal.api.example import build_example  # noqa: PLC0415 -- only here

            example = build_example(content["schema"], document["components"]["schemas"])
            jsonschema.validate(example, {**content["schema"], **resolver}), name


READS = {
    "change_requests_read": "change-requests/{number}/",
    "change_requests_verdict": "change-requests/{number}/verdict/",
    "change_requests_list": "change-requests/",
    "artifact_versions_list": "projects/payments/artifact-versions/",
    "artifact_versions_read": "artifact-versions/{version}/",
    "releases_current_build": "projects/payments/current-build/?version=1.0.0",
    "releases_read": "releases/{release}/",
    "releases_list": "projects/payments/releases/",
    "environments_read": "projects/payments/environments/staging/",
    "gates_build": "projects/payments/environments/staging/gate/build/?release=1.0.0",
    "environments_lineage": "projects/payments/environments/staging/lineage/",
    "artifact_version_lineage": "artifact-versions/{version}/lineage/",
    "audit_events_list": "audit/events/",
    "members_list": "projects/payments/members/",
    "people_read": "people/tom/",
    "dashboard": "dashboard/",
    "me": "me/",
    "search": "search/?q=payments",
}


@pytest.mark.parametrize("name", READS)
def test_response_matches_schema(world, name):
    world.policy()
    change_request = world.request()
    item = world.ci.get(f"/api/v1/releases/{change_request['release']['id']}/").json()["items"][0]
    names = {
        "number": change_request["number"],
        "version": item["id"],
        "release": change_request["release"]["id"],
    }
    client = world.as_("priya")
    statement = {"statement_digest": change_request["statement_digest"]}
    client.post(f"/api/v1/change-requests/{change_request['number']}/approve/", statement)
    reader = world.as_("admin")
    response = reader.get(f"/api/v1/{READS[name].format(**names)}")
    assert response.status_code == 200
    described = next(o for _, _, o in operations() if o["operationId"] == name)
    schema = described["responses"]["200"]["content"]["application/json"]["schema"]
    full_schema = {**schema, "components": load_schema()["components"]}
    validator = jsonschema.Draft202012Validator(full_schema)
    assert [str(error) for error in validator.iter_errors(json.loads(response.content))] == []
    keys = set(response.json())
    properties = _properties(schema)
    assert keys == set(properties), (
        "the response has an undocumented field, or lacks a documented one"
    )


def _properties(schema):
    while "$ref" in schema:
        schema = load_schema()["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
    return schema["properties"]


def test_schema_is_json_serializable():
    assert json.loads(dumps(load_schema()))["info"]["title"] == "Gatehouse"
