"""A team of developers whose pipeline builds for a protected production environment."""

import io
import sys
from datetime import timedelta

from django.test import Client
from django.utils import timezone

from catalog.models import get_system_user
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.approve import approve, endorse_change
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.actions.waive import waive_gate
from releases.changes.list_rows import is_listed
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.catalog.protection.helpers import approved
from tests.portal.pages.sample_project import PASSED

NAMES = ("ann", "ben", "cai", "dev", "eva", "fay", "gus")


def author(name: str) -> dict:
    return {"email": name if "@" in name else f"{name}@example.com"}


class Team:
    """Members are attributes. Ann also reports the manual deployments, and nobody is a superuser."""

    def __init__(self, size=3, preset="small-team", *, protected=True, roles=(), **changes) -> None:
        admin, self.numbers, self.heads = factories.admin(), iter(range(sys.maxsize)), {}
        self.admin = admin
        self.project = factories.project("orders")
        self.production = self.project.environments.get(name="production")
        self.ci = factories.service_account(self.project).user
        self.members = [factories.member(name, self.project, "developer") for name in NAMES[:size]]
        vars(self).update({user.username: user for user in self.members})
        for name, role in [("ann", "release-manager"), *roles]:
            setattr(self, name, factories.member(name, self.project, role))
        set_target(self.production, TargetSpec(executor="manual"), by=admin)
        document = get_policy_presets()[preset]["document"] | changes
        activate_policy(self.production, factories.policy("orders", document), by=admin)
        if protected:
            self.protect()

    def protect(self) -> None:
        self.project.environments.filter(pk=self.production.pk).update(protected=True)
        self.production.refresh_from_db()

    def add_member(self, name: str, role: str):
        """Grant a role, with Ann as the second person."""
        approved(lambda: factories.member(name, self.project, role), by=self.ann)
        return factories.person(name)

    def build(self, *authors: str, artifact="api", report=PASSED, by=None, **fields):
        """Register the next patch. Each commit is given as the names of its authors, oldest first."""
        number = next(self.numbers)
        entries = [
            {
                "id": factories.digest(f"{number} {index}")[-40:],
                "title": "Change",
                "authors": [author(name) for name in names.split()],
            }
            for index, names in enumerate(authors)
        ][::-1]
        source = {"authors": [], "commits": entries, "authors_since": self.heads.get(artifact, "")}
        source |= {"commit": entries[0]["id"]} if entries else {}
        version = factories.version(
            self.project, artifact, f"1.0.{number}", by=by or self.ci, **source | fields
        )
        self.heads[artifact] = version.commit
        if report:
            self.upload(version, report)
        return version

    def upload(self, version, report=PASSED, *, kind="junit", name="ci", by=None):
        return add_evidence(
            version, kind=kind, stream=io.BytesIO(report), name=name, by=by or self.ci
        )

    def request(self, *versions, by=None, **fields):
        ids, by = [version.pk for version in versions], by or self.ci
        release = create_release(
            self.project, version=f"2026.{next(self.numbers)}", artifact_versions=ids, by=by
        )
        return submit(release, self.production, by=by, **fields)

    def roll_back(self, request, *, by):
        return submit(request.release, self.production, kind="rollback", reason="Errors.", by=by)

    def refresh(self, request):
        reevaluate(request.number, by=get_system_user())
        request.refresh_from_db()
        return request

    def approve(self, request, *users, action=approve) -> str:
        """Return the state afterwards."""
        for user in users:
            action(request.number, statement_digest=request.statement.digest, by=user)
            request.refresh_from_db()
        return request.state

    def endorse(self, request, user) -> str:
        return self.approve(request, user, action=endorse_change)

    def waive(self, request, *, by):
        tomorrow = timezone.now() + timedelta(days=1)
        return waive_gate(request.number, gate="tests", reason="Flaky.", expires_at=tomorrow, by=by)

    def ship(self, request):
        """Let members act on their inboxes, one at a time, and deploy the change."""
        while request.state == "awaiting_approval":
            user = type(self.ann).objects.get(pk=request.waiting_for[0])
            (self.endorse if is_listed(request.rules, "can_confirm", user) else self.approve)(
                request, user
            )
        assert request.state == "queued", request.blocking
        run_deployment(request.number, worker="celery@one")
        submit_manual_result(
            request.deployments.get().pk, result="succeeded", comment="Done.", by=self.ann
        )
        request.refresh_from_db()
        assert request.state == "deployed"
        return request

    def browser(self, user) -> Client:
        client = Client()
        client.force_login(user)
        return client

    def read(self, request, user) -> str:
        return self.browser(user).get(f"/change-requests/{request.label}/").text
