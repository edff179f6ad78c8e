"""The fields of a GitOps target, their validation and their defaults."""

import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from django import forms
from rest_framework import serializers

from catalog.db.validation import FieldErrors
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from deployments.executors.fields import FlagField, SecretField, TargetField
from deployments.executors.gitops import app_tokens
from deployments.executors.gitops.forges import FORGES, Forge
from deployments.executors.gitops.reconcilers import RECONCILERS
from deployments.executors.gitops.remote import Remote
from deployments.executors.kubernetes.target_fields import ClusterField
from deployments.executors.port import PermanentError
from deployments.models import Cluster, Target


@dataclass(frozen=True, kw_only=True)
class _ChoiceField(TargetField):
    """One of several values. ``unset`` labels the empty one."""

    choices: Mapping[str, str] = field(hash=False)
    unset: str

    def on_form(self, help_text: str) -> forms.Field:
        choices = [("", self.unset), *self.choices.items()]
        return forms.ChoiceField(
            choices=choices, required=False, label=self.label, help_text=help_text
        )

    def in_request(self) -> serializers.Field[Any, Any, Any, Any]:
        request_field = super().in_request()
        request_field.help_text = f"One of {', '.join(self.choices)}."
        return request_field

    def complaints(self, target: Target) -> FieldErrors:
        if self.of(target) not in ("", *self.choices):
            return {self.name: [f"Use one of {', '.join(self.choices)}."]}
        return super().complaints(target)


@dataclass(frozen=True, kw_only=True)
class _PatternField(TargetField):
    """Text that has to match a regular expression, or else gets the error ``invalid``."""

    pattern: str
    invalid: str

    def complaints(self, target: Target) -> FieldErrors:
        errors, value = super().complaints(target), self.of(target)
        if not errors and value and not re.fullmatch(self.pattern, value, re.ASCII):
            return {self.name: [self.invalid]}
        return errors


_PATH: Final = r"(?!(.*/)?\.\.(/|\Z))[\w.][\w./@+-]*"
_INVALID_PATH: Final = (
    "Enter a path from the repository's root, such as apps/payments, without '..'."
)
_NAME: Final = r"[a-z0-9]([a-z0-9.-]*[a-z0-9])?"

MERGE_FIELD: Final = FlagField(
    name="merge_pull_requests",
    label="Merge pull requests",
    help="merge each one once the change is cleared and the branch's protection allows it.",
    for_clients="Whether Gatehouse merges its own pull requests.",
)
FIELDS: Final = (
    TargetField(
        name="repository_url",
        label="Repository URL",
        help="the HTTPS clone URL of the repository with the manifests.",
        longest=500,
        missing="Enter the repository's clone URL.",
    ),
    _PatternField(
        name="branch",
        label="Branch",
        help="the branch that is deployed. The default is main.",
        pattern=r"(?!.*\.lock(/|\Z))\w[\w-]*([./][\w-]+)*",
        invalid="Enter a branch name, such as main or env/production.",
    ),
    SecretField(
        name="git_secret",
        label="Git token",
        help="an access token that can push. Leave empty to use the GitHub App.",
    ),
    _ChoiceField(
        name="manifest_format",
        label="Manifest format",
        help="how the repository describes the workloads.",
        choices={"kustomize": "Kustomize", "helm": "Helm values", "manifests": "Plain manifests"},
        unset="Select a format",
        missing="Select a format.",
    ),
    _PatternField(
        name="manifest_path",
        label="Path",
        help="this environment's directory, or its file with values, a HelmRelease or an Application.",
        missing="Enter a path, or . for the repository's root.",
        pattern=_PATH,
        invalid=_INVALID_PATH,
    ),
    _PatternField(
        name="chart_path",
        label="Chart directory",
        help="for a Helm values file, the chart in the repository. The default is the file's directory.",
        pattern=_PATH,
        invalid=_INVALID_PATH,
    ),
    _PatternField(
        name="chart_release",
        label="Chart release name",
        help="for Helm values. The default is the reconciler's name, or else the project's slug.",
        longest=53,
        pattern=_NAME,
        invalid="Use lowercase letters, digits, dots and hyphens.",
    ),
    _ChoiceField(
        name="pull_requests",
        label="Pull requests",
        help="where to open a pull request for each deployment.",
        choices={kind: forge.title for kind, forge in FORGES.items()},
        unset="None: push to the branch",
    ),
    MERGE_FIELD,
    TargetField(
        name="gitlab_url",
        label="GitLab URL",
        help="only if GitLab is installed under a path, such as https://example.com/gitlab.",
        longest=500,
    ),
    _PatternField(
        name="committer_email",
        label="Committer email",
        help="the address in Gatehouse's commits, for a server that checks it.",
        pattern=r"[\w.+\[\]-]+@[\w.-]+",
        invalid="Enter an email address, such as deploy@example.com.",
    ),
    _ChoiceField(
        name="reconciler",
        label="Reconciler",
        help="the resource that applies the branch.",
        choices={kind: reconciler.title for kind, reconciler in RECONCILERS.items()},
        unset="None",
    ),
    _PatternField(
        name="reconciler_name",
        label="Reconciler name",
        help="its namespace and name, such as argocd/payments.",
        pattern=f"{_NAME}/{_NAME}",
        invalid="Enter a namespace and a name, such as argocd/payments.",
    ),
    ClusterField(
        name="reconciler_cluster",
        label="Reconciler cluster",
        help="only if the reconciler is in another cluster than the workloads.",
        unset="The watched cluster",
        preselects_sole_cluster=False,
    ),
)


@dataclass(frozen=True)
class Config:
    """A target's fields with their defaults."""

    target: Target
    url: str
    branch: str
    secret: str
    format: str
    path: str
    chart_path: str
    has_chart_path: bool
    release_name: str
    forge: str
    merges: bool
    gitlab_url: str
    committer_email: str
    reconciler: str
    reconciler_name: str

    @classmethod
    def of(cls, target: Target) -> Config:
        values = {option.name: option.of(target) for option in FIELDS}
        path = posixpath.normpath(values["manifest_path"])
        return cls(
            target=target,
            url=values["repository_url"],
            branch=values["branch"] or "main",
            secret=values["git_secret"],
            format=values["manifest_format"],
            path=path,
            chart_path=posixpath.normpath(values["chart_path"] or posixpath.dirname(path)),
            has_chart_path=bool(values["chart_path"]),
            release_name=values["chart_release"] or values["reconciler_name"].partition("/")[2],
            forge=values["pull_requests"],
            merges=bool(values["pull_requests"] and values["merge_pull_requests"]),
            gitlab_url=values["gitlab_url"].rstrip("/"),
            committer_email=values["committer_email"],
            reconciler=values["reconciler"],
            reconciler_name=values["reconciler_name"],
        )

    @property
    def reconciler_cluster(self) -> Cluster | None:
        return self.target.reconciler_cluster or self.target.cluster

    @property
    def reconciler_namespace(self) -> str:
        return self.reconciler_name.partition("/")[0]

    @property
    def application_names(self) -> list[str]:
        """What Argo CD may call the reconciler: outside its own namespace, that is part of the name."""
        if self.reconciler != "argocd":
            return []
        return [self.reconciler_name.partition("/")[2], self.reconciler_name.replace("/", "_")]

    def get_secret_refs(self) -> list[SecretRef]:
        """Return the token's uses: Git, then the provider's API, whose host may differ."""
        urls = [self.url, *([FORGES[self.forge](self.url).api_url] if self.forge else [])]
        project_id = self.target.environment.project_id
        return [SecretRef(SecretSource.WEBHOOKS, self.secret, project_id, url) for url in urls]

    def uses_app(self) -> bool:
        """Without a token or the grant, Git connects anonymously. Pull requests cannot."""
        if self.secret or self.forge not in {"", "github"}:
            return False
        project_id = self.target.environment.project_id
        return bool(self.forge) or not app_tokens.find_grant_error(project_id, self.url)

    def get_remote(self, *, may_push: bool = False) -> Remote:
        permissions = app_tokens.PUSH if may_push else app_tokens.FETCH
        return Remote(self.url, self._get_token(self.get_secret_refs()[0], permissions))

    def get_forge(self) -> Forge:
        permissions = app_tokens.MERGE if self.merges else app_tokens.PULL_REQUESTS
        token = self._get_token(self.get_secret_refs()[-1], permissions)
        return FORGES[self.forge](self.url, token.rpartition(":")[2], self.gitlab_url)

    def _get_token(self, ref: SecretRef, app_permissions: Mapping[str, str]) -> str:
        if not self.uses_app():
            return _read_token(ref)
        project_id = self.target.environment.project_id
        return app_tokens.fetch_app_token(project_id, self.url, app_permissions)


def _read_token(ref: SecretRef) -> str:
    try:
        return read_secret(ref) if ref.name else ""
    except SecretUnreadable as error:
        raise PermanentError(f"The Git token cannot be read: {error}") from error
