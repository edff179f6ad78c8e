"""A team under the Continuous delivery preset."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.protection.errors import ApprovalRequired
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.sync import sync_repository
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.forms.policy_draft import set_bot_paths
from releases.models import ChangeRequest, EnvironmentState
from tests import factories
from tests.releases.team import Team, author


class DeliveryTeam(Team):
    """Each member's login is their name. Ann also has the login ann2."""

    def __init__(self, size=2, preset="continuous-delivery", **changes) -> None:
        super().__init__(size, preset, protected=False, **changes)
        for user, login in [*((user, user.username) for user in self.members), (self.ann, "ann2")]:
            add_identity(user, kind="scm_login", value=login, by=self.admin)
        self.protect()
        self.url = ""

    def connect(self, url, kind, *, confirm=True, **fields):
        self.url = url
        self.repository = add_repository(
            self.project, address=url, forge=kind, **fields, by=self.admin
        )
        if confirm:
            approve_config_change(self.repository.confirmation, by=self.ann)

    def disconnect(self):
        with pytest.raises(ApprovalRequired) as required:
            remove_repository(self.repository.pk, by=self.admin)
        approve_config_change(required.value.config_change, by=self.ann)

    def allow_bot(self, login, paths):
        """Add or widen a bot, which must take two people."""
        current = self.production.policy_activations.get(ended_at=None).policy_version
        document, _ = set_bot_paths(current.document, login, paths)
        draft = save_policy_version(current.policy, document=document, by=self.admin)
        with pytest.raises(ApprovalRequired) as required:
            activate_policy(self.production, publish_policy(draft, by=self.admin), by=self.admin)
        approve_config_change(required.value.config_change, by=self.ann)

    def register(self, commit, artifact="api", *, label="", by=None, **fields):
        """Register a tested version whose label is its commit."""
        source = {
            "repository": self.url,
            "commit": commit,
            "authors": [],
            "commits": [{"id": commit, "title": "Change", "authors": [author("ann")]}],
            "authors_since": self.heads.get(artifact, ""),
        }
        version = factories.version(
            self.project, artifact, label or commit[:12], by=by or self.ci, **source | fields
        )
        self.heads[artifact] = commit
        self.upload(version)
        return version

    def sync(self, request):
        sync_repository(self.repository.pk)
        return self.refresh(request)

    def wait_for_provider(self, request):
        """Let two minutes pass without an answer."""
        earlier = timezone.now() - timedelta(minutes=2)
        ChangeRequest.objects.filter(pk=request.pk).update(requested_at=earlier)
        self.project.repositories.update(created_at=earlier)
        EnvironmentState.objects.update(started_at=earlier, finished_at=earlier)
        return self.refresh(request)

    def check(self, commit, **fields):
        return self.sync(self.request(self.register(commit, **fields)))


def get_codes(request) -> list[str]:
    return [problem["code"] for problem in request.code_review["problems"]]
