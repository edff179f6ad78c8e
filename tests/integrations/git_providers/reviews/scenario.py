"""A team under the Continuous delivery preset."""

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.sync import sync_repository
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

    def check(self, commit, **fields):
        return self.sync(self.request(self.register(commit, **fields)))


def get_codes(request) -> list[str]:
    return [problem["code"] for problem in request.code_review["problems"]]
