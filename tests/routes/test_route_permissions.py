"""Request every registered page and API route as an unauthorized user."""

import re
from collections import Counter

import pytest
from django.test import Client
from django.urls import get_resolver

from catalog.models import TokenScope
from tests import factories
from tests.routes.access_rules import KINDS, get_routes
from tests.support.api_clients import create_api_client
from tests.support.api_scenario import ApiScenario
from tests.support.cached_fixtures import cached_fixture
from tests.support.sample_objects import create_sample_objects

PARAMETER = re.compile(r"(?:([\w-]+)/)?<(?:\w+:)?(\w+)>")
"""A route parameter and the path segment before it."""
PKS = {
    "artifact-versions": "carded", "evidence": "evidence", "releases": "release",
    "access-reviews": "review", "members": "membership", "tokens": "token", "identities": "identity",
    "model-registries": "registry", "models": "model", "model-findings": "finding",
    "retraining-triggers": "trigger", "retraining-requests": "retraining", "deployments": "deployment",
    "destinations": "destination", "events": "event", "views": "view", "packs": "pack",
    "model-inventory": "inventory_model", "model-plots": "model_plot",
    "freezes": "freeze", "change-windows": "window",
    "calendar": "freeze", "claims": "claim", "snapshots": "source", "snapshot-sources": "source",
    "release-trains": "train", "release-train-templates": "train_template",
    "bars": "bar", "waivers": "waiver", "absences": "absence", "trusts": "trust",
    "findings": "found", "config-changes": "config_change",
    "waiver-requests": "waiver_request", "monitoring-rules": "monitoring_rule",
    "conditions": "condition", "validation-documents": "validation_document",
    "trusted-signers": "signer", "repositories": "repository", "oci-registries": "oci_registry",
}  # fmt: skip
MISSING = {
    "path": "Users",
    "slug": "nowhere", "name": "nowhere", "number": "88888888", "pk": "88888888", "username": "no.body",
    "version": "0.0.nowhere", "uid": "00000000-0000-4000-8000-000000000000", "framework": "nowhere",
    "key": "00000000-0000-4000-8000-000000000000", "tile": "0/000", "pseudonym": "usr_nobody",
    "streams/name": "policy/88888888", "kind": "file", "channel": "nowhere", "delivery": "88888888",
    "secret": "nowhere", "review": "00000000-0000-4000-8000-000000000000", "step": "environments",
}  # fmt: skip
METHODS = ("get", "post", "put", "patch", "delete")


def get_registered_routes():
    """Return the full pattern of every registered route."""

    def walk(resolver, prefix):
        for pattern in resolver.url_patterns:
            route = prefix + str(pattern.pattern)
            if hasattr(pattern, "url_patterns"):
                yield from walk(pattern, route)
            else:
                yield route

    return list(walk(get_resolver(), ""))


def build_path(route, names):
    def fill(match):
        prefix, parameter = match.groups()
        value = names.get(f"{prefix}/{parameter}", names.get(parameter))
        return f"{prefix}/{value}" if prefix else str(value)

    path = PARAMETER.sub(fill, route)
    if "export." in route:
        path = path.replace("export.file", "export.csv")
    return f"/{path}"


def create_client(username="", **options):
    client = Client(raise_request_exception=False, **options)
    if username:
        user = factories.admin() if username == "admin" else factories.person(username)
        client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    return client


def text_of(response):
    content = b"".join(response.streaming_content) if response.streaming else response.content
    return content.decode(errors="replace")


@cached_fixture
def names(cached_payments):
    """URL parameter values for the objects of the payments project."""
    objects = create_sample_objects(ApiScenario(cached_payments))
    return {
        **MISSING, **{f"{word}/pk": objects[name] for word, name in PKS.items()},
        "projects/slug": "payments", "teams/slug": "team", "roles/slug": "custom",
        "environments/name": "staging", "policies/name": "standard", "versions/number": 1,
        "service-accounts/username": "payments-ci", "username": "tom", "framework": "soc2",
        "signal-sources/name": "prometheus", "clusters/name": "sample",
        "name": "CC8.1", "retention/name": "addresses", "number": objects["number"],
        "releases/version": objects["sealed"], "uid": objects["uid"], "streams/name": objects["stream"],
        "review": objects["config_review"],
        "pseudonym": factories.person("tom").pseudonym, "trusts/kind": "github",
    }  # fmt: skip


def assert_security_headers(response, path):
    assert "default-src 'none'" in response["Content-Security-Policy"], path
    assert response["X-Content-Type-Options"] == "nosniff", path
    assert response["X-Frame-Options"] == "DENY", path
    assert response["Referrer-Policy"] == "same-origin", path
    assert {"private", "no-cache", "no-store"} & set(response["Cache-Control"].split(", ")), path


def test_every_route_has_an_access_category():
    categorized = Counter(get_routes(*KINDS))
    assert categorized == Counter(get_registered_routes())


@pytest.mark.slow
def test_anonymous_user_must_sign_in(db):
    client = create_client()
    for route in get_routes("project", "global", "signed-in"):
        path = build_path(route, MISSING)
        for response in (client.get(path), client.post(path)):
            assert_security_headers(response, path)
            if path.startswith("/api/"):
                assert (response.status_code, path) == (401, path)
            elif response.status_code != 405:
                assert (response.status_code, path) == (302, path)
                assert response["Location"].startswith("/accounts/login/?next=")


@pytest.mark.slow
def test_hidden_objects_are_indistinguishable_from_missing_ones(names):
    client = create_client("olga")
    for route in get_routes("project"):
        existing, missing = build_path(route, names), build_path(route, MISSING)
        statuses = set()
        for method in METHODS:
            status = getattr(client, method)(existing).status_code
            assert (status, existing) == (getattr(client, method)(missing).status_code, existing)
            statuses.add(status)
            if method != "get" and 404 in statuses:
                break
        # GET on an action redirects to the page with its form, which returns 404.
        assert {404} <= statuses <= {302, 404, 405}, (existing, statuses)


@pytest.mark.slow
def test_project_data_is_not_shown_to_non_members(names):
    client = create_client("olga")
    for route in get_routes("global", "signed-in"):
        path = build_path(route, names)
        for response in (client.get(path), client.post(path)):
            assert "ayments" not in text_of(response).replace(path, ""), path
            assert response.status_code < 500, path


@pytest.mark.slow
def test_session_post_requires_csrf_token(db):
    client = create_client("admin", enforce_csrf_checks=True)
    for route in get_registered_routes():
        if route not in get_routes("key"):
            path = build_path(route, MISSING)
            expected = (
                405 if route == "api/v1/ci/audience/" else 403
            )  # this route does not authenticate
            assert (client.post(path).status_code, path) == (expected, path)


def test_token_without_read_scope_cannot_read(db):
    client = create_api_client(factories.admin(), [TokenScope.APPROVE])
    for route in get_routes("project", "global", "signed-in"):
        if route.startswith("api/"):
            path = build_path(route, MISSING)
            response = client.get(path)
            if response.status_code != 405:
                assert (response.status_code, response.json()["code"], path) == (
                    403,
                    "not_permitted",
                    path,
                )
                can_use_approval = path.endswith("/gate/")
                required = "changes" if can_use_approval else "read"
                assert response.json()["required_scope"] == required


@pytest.mark.slow
def test_open_and_personal_routes_have_security_headers(db):
    """The headers of the other routes are checked for an anonymous user above."""
    client = create_client("admin")
    for route in get_routes("open", "key", "signed-in"):
        path = build_path(route, MISSING)
        assert_security_headers(client.get(path), path)


@pytest.mark.slow
def test_options_request_causes_no_server_error(names):
    for client in (create_client("admin"), create_client("olga")):
        for route in get_registered_routes():
            if route.startswith("api/"):
                path = build_path(route, names)
                assert client.options(path).status_code < 500, path
