"""Create users, a policy and one change request through the actions.

Usage: ``python -m benchmarks.seed FIRST LAST``, the numbers of the projects to create. If FIRST is 1,
also creates the users and prints their tokens and session keys as JSON.
"""

import io
import json
import logging
import os
import sys
from collections.abc import Callable
from typing import Any

import django
import psycopg

django.setup()

from django.contrib.auth import BACKEND_SESSION_KEY, HASH_SESSION_KEY, SESSION_KEY  # noqa: E402 -- Django has to be set up first
from django.contrib.sessions.backends.cached_db import SessionStore  # noqa: E402 -- Django has to be set up first
from django.db import transaction  # noqa: E402 -- Django has to be set up first

from benchmarks.data import run_sql  # noqa: E402 -- Django has to be set up first
from catalog.grants import sync_grants  # noqa: E402 -- Django has to be set up first
from catalog.models import Project, User  # noqa: E402 -- Django has to be set up first
from devkit.demo.policies import POLICY_DOCUMENTS  # noqa: E402 -- Django has to be set up first
from devkit.demo.reports import build_coverage_reports, build_junit, build_sarif  # noqa: E402 -- Django has to be set up first
from releases.actions.activate_policy import activate_policy  # noqa: E402 -- Django has to be set up first
from releases.actions.add_evidence import add_evidence  # noqa: E402 -- Django has to be set up first
from releases.actions.approve import approve  # noqa: E402 -- Django has to be set up first
from releases.actions.create_policy import create_policy  # noqa: E402 -- Django has to be set up first
from releases.actions.create_release import create_release  # noqa: E402 -- Django has to be set up first
from releases.actions.publish_policy import publish_policy  # noqa: E402 -- Django has to be set up first
from releases.actions.save_policy_version import save_policy_version  # noqa: E402 -- Django has to be set up first
from releases.actions.submit import submit  # noqa: E402 -- Django has to be set up first
from releases.models import ChangeRequest  # noqa: E402 -- Django has to be set up first
from tests import factories  # noqa: E402 -- Django has to be set up first

USERNAMES = ("admin", "sofia", "tom", "bench-ci")


def main() -> None:
    """Create the data and print the credentials."""
    # No worker is running, so warnings about unqueued tasks are expected.
    logging.disable(logging.WARNING)
    first, last = map(int, sys.argv[1:])
    if first > 1:
        _create_projects(first, last)
        sys.stdout.write("{}")
        return
    request = _create_template_request()
    _create_projects(first, last)
    users = {name: User.objects.get(username=name) for name in USERNAMES}
    output: dict[str, Any] = {
        "pattern": request.number,
        "tokens": {name: factories.token(user) for name, user in users.items()},
        "sessions": {name: create_session(users[name]) for name in ("admin", "sofia")},
    }
    sys.stdout.write(json.dumps(output))


def _create_template_request() -> ChangeRequest:
    """Create the change request to copy, which has one of its two required approvals."""
    project = factories.staffed_project("pattern")
    service_account = factories.service_account(project, "bench-ci").user
    title, document = POLICY_DOCUMENTS["staging"]
    policy = create_policy(name="staging", title=title, by=factories.admin())
    draft = save_policy_version(policy, document=document, by=factories.admin())
    version = publish_policy(draft, by=factories.admin())
    environment = project.environments.get(name="staging")
    activate_policy(environment, version, by=factories.admin())
    artifact_version = factories.version(project, "api", by=service_account)
    coverage_reports = build_coverage_reports(coverage=91, lines=4210, duration_minutes=6)
    reports = {"junit": build_junit("api"), **coverage_reports, "sarif": build_sarif()}
    for kind, content in reports.items():
        add_evidence(artifact_version, kind=kind, stream=io.BytesIO(content), by=service_account)
    release = create_release(
        project, version="2026.0", artifact_versions=[artifact_version.pk], by=service_account
    )
    request = submit(release, environment, reason="the spring release", by=service_account)
    _approve_as(request, "tom")
    request.refresh_from_db()
    assert request.state == "awaiting_approval", request.blocking
    return request


def _approve_as(request: ChangeRequest, username: str) -> None:
    request.refresh_from_db()
    assert request.statement is not None, request.state
    digest = request.statement.digest
    approve(
        request.number,
        statement_digest=digest,
        comment="reads well",
        by=factories.person(username),
    )


def _create_projects(first: int, last: int) -> None:
    owner = os.environ["DATABASE_URL"].replace("//gatehouse_app@", "//postgres@")
    with psycopg.connect(owner) as superuser:
        run_sql(superuser, "projects.sql", first=first, last=last)
    with transaction.atomic():
        sync_grants(*Project.objects.filter(pk__gte=1000 + first))


def create_session(user: Any, store: Callable[[], Any] = SessionStore) -> str:
    """Create a signed-in session for the user and return its key."""
    session = store()
    session[SESSION_KEY] = str(user.pk)
    session[BACKEND_SESSION_KEY] = "django.contrib.auth.backends.ModelBackend"
    session[HASH_SESSION_KEY] = user.get_session_auth_hash()
    session.save()
    key: str = session.session_key
    return key


if __name__ == "__main__":
    main()
