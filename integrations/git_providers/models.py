"""A project's repositories, and the comparisons and reviews fetched from their Git providers."""

from dataclasses import asdict
from datetime import timedelta
from functools import cached_property
from typing import Any, Final

from django.conf import settings
from django.db import models

from catalog.models import (
    ArtifactVersion,
    ConfigChange,
    ConfigChangeState,
    Environment,
    Project,
    User,
    UserKind,
)
from common.secret_names import mask_name
from integrations.git_providers.branches import (
    DEFAULT_BRANCH,
    matches_branch,
)
from integrations.outbound.connection_lease import LeasedConnection
from releases.contents.code_reviews import Merge

RETRY_INTERVAL: Final = timedelta(minutes=1)
"""How long a merge or a lookup is kept before it may be read again."""
_DETAILS: Final = ("merged_by", "pushed_by", "has_known_pushers", "branches")


class RepositoryQuerySet(models.QuerySet["Repository"]):
    """Queries for repositories."""

    def active(self) -> RepositoryQuerySet:
        """Return the repositories that have not been removed."""
        return self.filter(ended_at=None)

    def with_confirmation(self) -> RepositoryQuerySet:
        """Load what ``is_confirmed`` reads."""
        protected = Environment.objects.protected().filter(project=models.OuterRef("project"))
        return self.select_related("confirmation", "created_by").annotate(
            is_protected=models.Exists(protected)
        )

    def visible_to(self, user: User) -> RepositoryQuerySet:
        """Return the repositories of projects that the user can view."""
        return self.filter(project__in=Project.objects.visible_to(user))


class Repository(LeasedConnection):
    """A project's repository at a Git provider.

    Attributes:
        forge: the name of the Git provider adapter.
        address: the web URL, such as ``https://github.com/acme/payments``.
        secret: the file in NOTIFICATION_SECRETS_DIR with a read token; empty if public.
        tickets: the URL prefix of an external tracker; empty to use the provider's issues.
        looked_at: when the provider last responded.
        confirmation: the configuration change in which a second person accepts its reviews.
        gitlab_url: GitLab's own URL, if it is installed under a path.
        default_branch: read once, so that changing it at the provider adds no release branch.
        release_branches: the branches whose reviews count. None, from older versions, accepts all.
        review_error: why the token cannot read reviews, although it can read the repository.
    """

    project = models.ForeignKey(Project, models.PROTECT, related_name="repositories")
    forge = models.CharField(max_length=20)
    address = models.CharField(max_length=300)
    secret = models.CharField(max_length=100, blank=True)
    tickets = models.CharField(max_length=300, blank=True)
    gitlab_url = models.CharField(max_length=300, blank=True, default="", db_default="")
    default_branch = models.TextField(blank=True, default="", db_default="")
    release_branches = models.JSONField(null=True, blank=True)
    review_error = models.TextField(blank=True, default="", db_default="")
    created_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    ended_at = models.DateTimeField(null=True, blank=True)
    looked_at = models.DateTimeField(null=True, blank=True)
    confirmation = models.ForeignKey(
        ConfigChange,
        models.DO_NOTHING,
        null=True,
        blank=True,
        related_name="+",
        db_constraint=False,
        db_index=False,
    )

    objects = RepositoryQuerySet.as_manager()

    class Meta:
        ordering = ["pk"]
        constraints = [
            models.UniqueConstraint(
                fields=["project", "address"],
                condition=models.Q(ended_at=None),
                name="a_project_names_a_repository_once",
            )
        ]

    def __str__(self) -> str:
        return self.address.partition("://")[2]

    @cached_property
    def is_protected(self) -> bool:
        return self.project.environments.protected().exists()

    @property
    def is_confirmed(self) -> bool:
        """Whether its reviews count. Adding it before the project was protected confirms nothing."""
        if not self.is_protected or self.created_by.kind == UserKind.SYSTEM:
            return True
        return (
            self.confirmation is not None and self.confirmation.state == ConfigChangeState.APPLIED
        )

    @property
    def branches(self) -> list[str]:
        """The release branches, or the default branch until they are set."""
        return self.resolve_branches(self.release_branches or [DEFAULT_BRANCH])

    @property
    def explicit_branches(self) -> list[str] | None:
        return None if self.release_branches is None else self.branches

    def is_on_release_branch(self, merge: Merge) -> bool:
        return any(matches_branch(name, self.branches) for name in merge.branches or ())

    def resolve_branches(self, names: list[str]) -> list[str]:
        default = self.default_branch or DEFAULT_BRANCH
        return sorted({default if name == DEFAULT_BRANCH else name for name in names})

    @property
    def connection_error(self) -> str:
        """The last error. One that version 0.5.0 stored can quote a token."""
        return self.trouble.replace(self.secret, mask_name(self.secret))

    @property
    def missing_confirmation_id(self) -> int | None:
        return None if self.is_confirmed else self.confirmation_id

    @property
    def audit_stream(self) -> str:
        return f"repository/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The reference to this repository in audit events."""
        return {"type": "repository", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class Comparison(models.Model):
    """A cached comparison of two commits. Commits are immutable, so it is fetched once.

    Attributes:
        base: the deployed commit; ``head`` is the requested one.
        commits: ``[{id, title}]`` of the added commits, newest first.
        taken_back: the commits that are in ``base`` but not in ``head``.
        merged: ``[{name, title, url}]`` of the pull requests that added the commits.
        tickets: the tickets that the commits and pull requests mention.
        missing: a message about data that the provider could not supply.
        by_paths: the same five fields for each set of source paths, keyed by the joined paths.
    """

    repository = models.ForeignKey(Repository, models.CASCADE, related_name="comparisons")
    base = models.CharField(max_length=64)
    head = models.CharField(max_length=64)
    commits = models.JSONField(default=list)
    taken_back = models.JSONField(default=list)
    merged = models.JSONField(default=list)
    tickets = models.JSONField(default=list)
    missing = models.TextField(blank=True)
    by_paths = models.JSONField(default=dict, db_default={})
    asked_at = models.DateTimeField(auto_now=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["repository", "base", "head"], name="a_step_is_compared_once"
            )
        ]

    def __str__(self) -> str:
        return f"{self.base[:8]}…{self.head[:8]}"


class MergeRecord(models.Model):
    """How a commit reached its branch, according to the Git provider.

    Attributes:
        version: a version that includes the commit.
        data: the fields of a ``releases.contents.code_reviews.Merge`` that version 0.5.0 accepts.
        details: its other fields.
        is_final: whether it is never read again.
    """

    repository = models.ForeignKey(Repository, models.CASCADE, related_name="merges")
    commit = models.CharField(max_length=64)
    version = models.ForeignKey(ArtifactVersion, models.CASCADE, related_name="+")
    data = models.JSONField()
    details = models.JSONField(default=dict, db_default={})
    is_final = models.BooleanField(default=False)
    read_at = models.DateTimeField(auto_now=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["repository", "commit"], name="merge_record_unique_commit"
            )
        ]

    def __str__(self) -> str:
        return self.commit[:8]

    @property
    def merge(self) -> Merge:
        return Merge(**self.data, **self.details)

    @merge.setter
    def merge(self, merge: Merge) -> None:
        self.data = asdict(merge)
        self.details = {name: self.data.pop(name) for name in _DETAILS}


class ReviewLookup(models.Model):
    """The merges that lead from one commit to another.

    Attributes:
        commits: the commit of each ``MergeRecord``, newest first.
        side_commits: the same for the rest of the range, such as a branch that was merged locally. Null
            if 0.6.0 or earlier read it.
        problem: a ``ReviewProblem``, if they do not explain the whole range.
    """

    repository = models.ForeignKey(Repository, models.CASCADE, related_name="+")
    base = models.CharField(max_length=64)
    head = models.CharField(max_length=64)
    commits = models.JSONField(default=list)
    side_commits = models.JSONField(null=True, blank=True)
    problem = models.CharField(max_length=30, blank=True)
    is_final = models.BooleanField(default=False)
    read_at = models.DateTimeField(auto_now=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["repository", "head", "base"], name="review_lookup_unique_range"
            )
        ]

    def __str__(self) -> str:
        return f"{self.base[:8]}…{self.head[:8]}"
