"""Invalid input to write endpoints returns a problem response and changes nothing."""

import json
import re
from dataclasses import dataclass, field

import pytest

from tests import factories
from tests.support.api_scenario import ApiScenario
from tests.support.cached_fixtures import cached_fixture
from tests.support.closed_port import CLOSED_URL
from tests.support.row_counts import count_rows

MALFORMED = {
    "another type": [{"an": "object"}],
    "a list in a list": [[1]],
    "too long": "x" * 100_000,
    "a huge number": 10**24,
    "a bad fraction": 1.5,
}
DAY = "2099-01-01T00:00:00Z"


@dataclass
class Write:
    """A valid API call whose body fields the tests corrupt one at a time."""

    who: str
    method: str
    path: str
    body: dict
    accepts: dict[str, set[str]] = field(default_factory=dict)
    """The keys of MALFORMED that are valid for a field, by field name."""


WRITES = {
    "projects": Write(
        "admin",
        "POST",
        "projects/",
        {"slug": "new", "name": "New", "risk_tier": "low", "description": "d"},
    ),
    "project": Write(
        "admin",
        "PATCH",
        "projects/payments/",
        {"name": "Pay", "risk_tier": "low", "description": "d"},
    ),
    "environments": Write(
        "admin",
        "POST",
        "projects/payments/environments/",
        {"name": "dev", "tier": "development", "position": 7},
    ),
    "environment": Write(
        "admin", "PATCH", "projects/payments/environments/staging/", {"tier": "testing"}
    ),
    "members": Write(
        "admin",
        "POST",
        "projects/payments/members/",
        {"user": "olga", "role": "viewer", "environments": ["staging"], "expires_at": DAY},
    ),
    "members by team": Write(
        "admin", "POST", "projects/payments/members/", {"team": "crew", "role": "viewer"}
    ),
    "service accounts": Write(
        "admin",
        "POST",
        "projects/payments/service-accounts/",
        {"username": "bot", "description": "d"},
    ),
    "service account tokens": Write(
        "admin",
        "POST",
        "service-accounts/payments-ci/tokens/",
        {"name": "x", "scopes": ["read"], "expires_at": DAY},
    ),
    "teams": Write("admin", "POST", "teams/", {"slug": "crew", "name": "Crew"}),
    "roles": Write(
        "admin", "POST", "roles/", {"slug": "r", "title": "R", "permissions": ["view_project"]}
    ),
    "people": Write(
        "admin",
        "POST",
        "people/",
        {"username": "nina", "full_name": "Nina", "email": "nina@example.com"},
    ),
    "person": Write("admin", "PATCH", "people/olga/", {"full_name": "O", "email": "o@example.com"}),
    "global permissions": Write(
        "admin", "PUT", "people/olga/portal-permissions/", {"permissions": ["manage_people"]}
    ),
    "identities": Write(
        "admin", "POST", "people/olga/identities/", {"kind": "scm_login", "value": "olga"}
    ),
    "artifact versions": Write(
        "ci",
        "POST",
        "projects/payments/artifact-versions/",
        {
            "artifact": "payments-api",
            "kind": "image",
            "version": "77",
            "digest": factories.digest("77"),
            "uri": "registry.example.com/payments-api",
            "source": {
                "repository": "https://git.example.com/payments",
                "commit": "a" * 40,
                "authors": [{"name": "Dana", "email": "dana@example.com"}],
                "build_url": "https://ci.example.com/1",
            },
        },
    ),
    "evidence": Write(
        "ci",
        "POST",
        "artifact-versions/{version}/evidence/",
        {"kind": "metrics", "document": {"coverage": 1}, "valid_until": DAY},
    ),
    "releases": Write(
        "ci",
        "POST",
        "projects/payments/releases/",
        {"version": "77", "artifact_versions": [1], "notes": "n"},
        accepts={"notes": set()},
    ),
    "change requests": Write(
        "ci",
        "POST",
        "projects/payments/change-requests/",
        {
            "release": "0.1.0",
            "environment": "production",
            "kind": "promotion",
            "reason": "r",
            "not_before": "2026-12-01T00:00:00Z",
        },
    ),
    "approve": Write(
        "sofia",
        "POST",
        "change-requests/{number}/approve/",
        {"statement_digest": factories.digest("?"), "comment": "c"},
    ),
    "reject": Write(
        "sofia",
        "POST",
        "change-requests/{number}/reject/",
        {"statement_digest": factories.digest("?"), "comment": "c"},
    ),
    "withdraw": Write("ci", "POST", "change-requests/{number}/withdraw/", {"comment": "c"}),
    "policies": Write("admin", "POST", "policies/", {"name": "strict", "title": "Strict"}),
    "policy versions": Write(
        "admin", "POST", "policies/staging/versions/", {"document": {"schema": "?"}}
    ),
    "activation": Write(
        "admin",
        "PUT",
        "projects/payments/environments/staging/policy/",
        {"policy": "staging", "version": 1},
    ),
    "clusters": Write(
        "admin",
        "POST",
        "clusters/",
        {"name": "east", "server": "https://east.example.com", "credentials": "east"},
    ),
    "target": Write(
        "admin",
        "PUT",
        "projects/payments/environments/staging/target/",
        {
            "executor": "kubernetes",
            "cluster": "sandbox",
            "namespace": "n",
            "timeout_seconds": 60,
        },
    ),
    "bindings": Write(
        "admin",
        "POST",
        "projects/payments/environments/staging/target/bindings/",
        {
            "artifact": "payments-api",
            "workload": "w",
            "container": "c",
            "replicas": 2,
            "adopt": False,
        },
    ),
    "my tokens": Write(
        "priya", "POST", "me/tokens/", {"name": "x", "scopes": ["read"], "expires_at": DAY}
    ),
}


def call(scenario, caller, method, path, body):
    client = scenario.ci if caller == "ci" else scenario.as_(caller)
    return client.generic(method, f"/api/v1/{path}", json.dumps(body), "application/json")


def create(scenario, path, body, method="POST", caller="admin"):
    response = call(scenario, caller, method, path, body)
    assert response.status_code in {200, 201}, response.content
    return response.json()


@cached_fixture
def scenario(cached_payments):
    """Tokens are created on first use, so each caller is used before rows are counted."""
    scenario = ApiScenario(cached_payments)
    for username in ("sofia", "priya", "olga"):
        scenario.as_(username)
    for environment in ("staging", "production"):
        scenario.policy(environment, environment)
    return scenario


@cached_fixture
def ids(scenario):
    """A request that awaits approval, a version in its release, and another project's version and release."""
    versions = [
        scenario.version(artifact=name, version="7.0.0")
        for name in ("payments-api", "payments-worker")
    ]
    scenario.release(*versions)  # uploads their reports
    contents = {"artifact_versions": [version["id"] for version in versions]}
    for label in ("0.1.0", "7.0.0"):
        release = create(
            scenario, f"{PAYMENTS}/releases/", contents | {"version": label}, caller="ci"
        )
    request = scenario.request(release)
    assert request["state"] == "awaiting_approval"
    create(scenario, "clusters/", {"name": "sandbox", "server": CLOSED_URL})
    create(scenario, TARGET, WRITES["target"].body, "PUT")

    create(scenario, "projects/", {"slug": "lending", "name": "Lending", "risk_tier": "low"})
    create(scenario, "projects/lending/environments/", {"name": "europe", "tier": "staging"})
    version = create(
        scenario, "projects/lending/artifact-versions/", scenario.version_body("lending-api")
    )
    contents = {"version": "1", "artifact_versions": [version["id"]]}
    return {
        "number": request["number"],
        "version": versions[0]["id"],
        "foreign_version": version["id"],
        "foreign_release": create(scenario, "projects/lending/releases/", contents)["id"],
    }


def is_problem(response):
    return (
        response.headers["content-type"] == "application/problem+json"
        and response.json().keys() >= {"type", "title", "status", "detail", "code"}
        and response.json()["status"] == response.status_code
    )


@pytest.mark.parametrize("name", WRITES)
def test_malformed_field_is_reported_and_nothing_is_saved(scenario, ids, name):
    write = WRITES[name]
    before = count_rows()
    for field_name in write.body:
        for label, value in MALFORMED.items():
            if label in write.accepts.get(field_name, ()):
                continue
            response = call(
                scenario,
                write.who,
                write.method,
                write.path.format(**ids),
                write.body | {field_name: value},
            )
            context = f"{name}: {field_name} set to {label} → {response.status_code} {response.text[:300]}"
            assert response.status_code == 400, context
            assert is_problem(response), context
            error_fields = [re.split(r"[.\[]", key)[0] for key in response.json()["errors"]]
            assert field_name in error_fields, context
    assert count_rows() == before


PAYMENTS = "projects/payments"
REQUEST = {"release": "7.0.0", "environment": "production", "reason": "r"}
BUILD = {"artifact": "payments-api", "kind": "image", "version": "78", "digest": "{fresh}"}
BIND = {"artifact": "payments-api", "workload": "w", "container": "c"}
TARGET = f"{PAYMENTS}/environments/staging/target/"
REFERENCES = [
    # caller, method, path, body, status, invalid field
    ("ci", "POST", f"{PAYMENTS}/change-requests/", REQUEST | {"release": 999_999}, 400, "release"),
    ("ci", "POST", f"{PAYMENTS}/change-requests/", REQUEST | {"release": -1}, 400, "release"),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/change-requests/",
        REQUEST | {"release": "{foreign_release}"},
        400,
        "release",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/change-requests/",
        REQUEST | {"environment": "moon"},
        400,
        "environment",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/change-requests/",
        REQUEST | {"environment": "europe"},
        400,
        "environment",
    ),
    ("ci", "POST", f"{PAYMENTS}/change-requests/", REQUEST | {"environment": "staging"}, 409, ""),
    ("ci", "POST", "projects/lending/change-requests/", REQUEST, 404, ""),
    ("ci", "POST", "change-requests/999999/withdraw/", {}, 404, ""),
    ("sofia", "POST", "change-requests/999999/approve/", {"statement_digest": "{fresh}"}, 404, ""),
    (
        "sofia",
        "POST",
        "change-requests/{number}/approve/",
        {"statement_digest": "sha256:abc"},
        409,
        "",
    ),
    (
        "sofia",
        "POST",
        "change-requests/{number}/approve/",
        {"statement_digest": "{fresh}"},
        409,
        "",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/releases/",
        {"version": "79", "artifact_versions": [999_999]},
        400,
        "artifact_versions",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/releases/",
        {"version": "79", "artifact_versions": ["{foreign_version}"]},
        400,
        "artifact_versions",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/releases/",
        {"version": "79", "artifact_versions": ["{version}", "{version}"]},
        400,
        "artifact_versions",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/releases/",
        {"version": "79", "artifact_versions": []},
        400,
        "artifact_versions",
    ),
    (
        "ci",
        "POST",
        f"{PAYMENTS}/releases/",
        {"version": "7.0.0", "artifact_versions": ["{version}"]},
        409,
        "",
    ),
    ("ci", "POST", "artifact-versions/{foreign_version}/evidence/", {"kind": "junit"}, 404, ""),
    ("ci", "POST", "releases/{foreign_release}/evidence/", {"kind": "junit"}, 404, ""),
    *(
        ("ci", "POST", f"{PAYMENTS}/artifact-versions/", BUILD | {"digest": digest}, 400, "digest")
        for digest in ("", "abc", "sha256:", f"sha256:{'G' * 64}", f"md5:{'a' * 32}", "a" * 64)
    ),
    ("ci", "POST", f"{PAYMENTS}/artifact-versions/", BUILD | {"version": "7.0.0"}, 409, ""),
    ("ci", "POST", f"{PAYMENTS}/artifact-versions/", BUILD | {"kind": "model"}, 409, ""),
    ("admin", "POST", "projects/", {"slug": "lending", "name": "L", "risk_tier": "low"}, 409, ""),
    (
        "admin",
        "POST",
        f"{PAYMENTS}/environments/",
        {"name": "staging", "tier": "staging"},
        409,
        "",
    ),
    ("admin", "POST", "people/", {"username": "tom"}, 409, ""),
    ("admin", "POST", "policies/", {"name": "staging"}, 409, ""),
    ("admin", "POST", "clusters/", {"name": "sandbox"}, 409, ""),
    ("admin", "POST", f"{PAYMENTS}/members/", {"user": "ghost", "role": "viewer"}, 400, "user"),
    ("admin", "POST", f"{PAYMENTS}/members/", {"user": "olga", "role": "king"}, 400, "role"),
    ("admin", "POST", f"{PAYMENTS}/members/", {"team": "ghosts", "role": "viewer"}, 400, "team"),
    (
        "admin",
        "POST",
        f"{PAYMENTS}/members/",
        {"user": "olga", "role": "viewer", "environments": ["europe"]},
        400,
        "environments",
    ),
    ("admin", "POST", f"{TARGET}bindings/", BIND | {"artifact": "lending-api"}, 400, "artifact"),
    ("admin", "POST", f"{TARGET}bindings/", BIND | {"workload": "Not A Name"}, 400, "workload"),
    (
        "admin",
        "PUT",
        TARGET,
        {"executor": "kubernetes", "cluster": "east", "namespace": "n"},
        400,
        "cluster",
    ),
    ("admin", "PUT", TARGET, {"executor": "carrier pigeon"}, 400, "executor"),
    (
        "admin",
        "PUT",
        f"{PAYMENTS}/environments/staging/policy/",
        {"policy": "staging", "version": 999},
        400,
        "version",
    ),
    (
        "admin",
        "PUT",
        f"{PAYMENTS}/environments/staging/policy/",
        {"policy": "no-such", "version": 1},
        400,
        "policy",
    ),
]


def fill_placeholders(value, names):
    """Fill placeholders in the value. A lone placeholder such as ``"{version}"`` keeps its type."""
    if isinstance(value, dict):
        return {name: fill_placeholders(inner, names) for name, inner in value.items()}
    if isinstance(value, list):
        return [fill_placeholders(inner, names) for inner in value]
    if isinstance(value, str) and value.startswith("{") and value.endswith("}"):
        return names[value[1:-1]]
    return value.format(**names) if isinstance(value, str) else value


def test_missing_foreign_or_duplicate_reference_is_rejected(scenario, ids):
    names = ids | {"fresh": factories.digest("fresh")}
    before = count_rows()
    failures = []
    for caller, method, path, body, status, invalid_field in REFERENCES:
        response = call(
            scenario, caller, method, path.format(**names), fill_placeholders(body, names)
        )
        error_fields = " ".join(response.json().get("errors", {}))
        if (
            response.status_code != status
            or invalid_field not in error_fields
            or not is_problem(response)
        ):
            failures.append(
                f"{method} {path} {body} → {response.status_code} {response.text[:250]}"
            )
    assert not failures, "\n".join(failures)
    assert count_rows() == before
