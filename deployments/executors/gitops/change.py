"""What a change request changes in the repository, computed for any base commit."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache, cached_property
from typing import Any, Literal

from django.conf import settings

from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.executors.approved_rendering import get_stable_objects, matches_approved
from deployments.executors.gitops import yaml_editor
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.formats import check_format, open_layout
from deployments.executors.gitops.git import Clone, open_clone
from deployments.executors.gitops.helm_values import HelmLayout
from deployments.executors.gitops.images import get_images
from deployments.executors.gitops.layout import Layout, naming_errors
from deployments.executors.gitops.object_fields import get_text
from deployments.executors.gitops.overrides.check import check_overrides, find_overrides
from deployments.executors.gitops.rollback_values import find_value_edits, undo_values
from deployments.executors.gitops.shared_files import require_reviewed_files
from deployments.executors.gitops.sources import Sources
from deployments.executors.live_comparison import refers_to
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.rendering import Manifest, RenderError, Rendering, effective_values
from deployments.rendering.chart_values import Values
from deployments.rendering.diff import find_images
from deployments.rendering.ignored_values import KeyPath, flatten_values
from releases.changes.list_rows import get_change_request_url
from releases.contents.deployed_versions import present_in
from releases.contents.values import find_previous_values
from releases.models import ChangeKind, ChangeRequest

Side = Literal["before", "after"]


@contextmanager
def open_change(
    change_request: ChangeRequest, config: Config, work: Work | None = None
) -> Iterator[Change]:
    """Yield the change with an empty clone. Slow Git commands renew the lease of ``work``."""

    def renew_lease() -> None:
        if work is not None:
            with work.leased():  # unlike keep(), this never interrupts a push for a freeze
                pass

    with open_clone(config.get_remote(may_push=work is not None), renew_lease) as clone:
        yield Change(change_request, config, clone)


class Change:
    """A change request's edits. The commits that it is given must be in the clone."""

    def __init__(self, change_request: ChangeRequest, config: Config, clone: Clone) -> None:
        self.request = change_request
        self.config = config
        self.clone = clone
        self._sources = Sources(config)
        self.open = cache(self._open)
        self.render = cache(self._render)

    def _open(self, commit: str) -> Layout:
        return open_layout(self.clone.read_tree(commit), self._sources)

    @cached_property
    def _versions(self) -> list[ArtifactVersion]:
        versions = list(self.request.release.artifact_versions.select_related("artifact"))
        get_images(versions)  # rejects what cannot be written to a repository
        return versions

    @property
    def images(self) -> list[ArtifactVersion]:
        return [item for item in self._versions if item.artifact.kind == ArtifactKind.IMAGE]

    @property
    def url(self) -> str:
        """The change request's page."""
        return settings.PUBLIC_URL + get_change_request_url(self.request.number)

    def edit(self, base: str) -> dict[str, bytes]:
        """Return the files that the request changes on top of a commit."""
        return self.open(base).edit(self._get_pinned_versions(base), self._get_values(base))

    def undo(self, base: str, tip: str) -> dict[str, bytes]:
        """Return the files that take the edit of ``base`` out of ``tip`` again."""
        before, current = (
            self.open(self.clone.fetch_commit(base)).tree.files,
            self.open(tip).tree.files,
        )
        files = {}
        for path, after in self.edit(base).items():
            if current.get(path) == after:
                files[path] = before[path]
            elif path in current:
                with naming_errors(path):
                    versions = map(yaml_editor.load_documents, (before[path], after, current[path]))
                    files[path] = yaml_editor.rewrite(current[path], yaml_editor.undo(*versions))
        return {path: content for path, content in files.items() if content != current[path]}

    def _render(self, base: str) -> Rendering:
        """Return the objects of a commit without and with the edit."""
        layout = self.open(base)
        check_format(layout)
        values = self._get_values(base)
        rendering = layout.compare(self._get_pinned_versions(base), values)
        inputs = {"repository": self.config.url, "commit": base, "path": self.config.path}
        return replace(
            rendering,
            inputs={**inputs, **rendering.inputs},
            with_values=rendering.with_values if self._has_own_values else None,
            previous_values=None if values is None else rendering.previous_values,
            values=values,
            pin=dict if values is None else rendering.pin,
            overwritten_values=self._find_overwritten_values(rendering),
            warnings=[*rendering.warnings, *self._check_overrides(base)],
        )

    def _check_overrides(self, base: str) -> list[str]:
        layout = self.open(base)
        overrides = find_overrides(layout)
        if not overrides.origins:
            return []
        files = layout.tree.files
        edited = {**files, **self.edit(base)}
        return check_overrides(layout, overrides, self._versions, before=files, after=edited)

    def check_applied_overrides(self, base: str, applied: str) -> None:
        """Raise ``PermanentError`` if the edit of ``base`` was overridden by the time it was applied."""
        layout = self.open(self.clone.fetch_commit(applied))
        overrides = find_overrides(layout)
        if overrides.origins:
            files = layout.tree.files
            undone = {**files, **self.undo(base, applied)}
            check_overrides(layout, overrides, self._versions, before=undone, after=files)

    def _find_overwritten_values(self, rendering: Rendering) -> list[str]:
        """Return the keys of the values in Git that the request changes, unless a request set them."""
        if not self._has_own_values:
            return []

        def complete(values: Values) -> dict[KeyPath, Any]:
            return flatten_values(rendering.pin(values))

        previous = find_previous_values(self.request)
        current = complete(rendering.previous_values or {})
        new = complete(effective_values(self.request))
        recorded = complete(previous.content) if previous else None
        return sorted(
            ".".join(map(str, key))
            for key in current.keys() | new.keys()
            if current.get(key) != new.get(key)
            and (recorded is None or current.get(key) != recorded.get(key))
        )

    def _get_pinned_versions(self, base: str) -> list[ArtifactVersion]:
        """Return the release's items, and the deployed images that new values could otherwise undo."""
        if not (self._undone_edits or (self._has_own_values and not self.images)):
            return self._versions
        others = Artifact.objects.filter(
            project=self.request.project_id, kind=ArtifactKind.IMAGE
        ).exclude(name__in=[image.artifact.name for image in self.images])
        kept = []
        for deployed in present_in([self.request.environment_id], [row.pk for row in others]):
            with suppress(PermanentError):  # another target deployed it, without a usable URI
                if deployed.is_certain and get_images([deployed.version]):
                    kept.append(deployed.version)
        return [
            *self._versions,
            *(image for image in kept if is_used(image, self.open(base).objects)),
        ]

    def check_shared_files(self, tip: str, *, is_revert: bool = False) -> None:
        """Raise ``PermanentError`` if a protected environment reads the edited files without a review."""
        is_rollback = is_revert or self.request.kind == ChangeKind.ROLLBACK
        is_recovery = is_rollback or self.request.kind == ChangeKind.EMERGENCY
        require_reviewed_files(
            self.config, self.clone, tip, is_recovery=is_recovery, is_rollback=is_rollback
        )

    def is_approved(self, commit: str, side: Side = "after") -> bool:
        """Return whether a commit, as it is, renders one side of the approved diff."""
        try:
            manifests = self.open(self.clone.fetch_commit(commit)).objects
        except RenderError, PermanentError:
            return False
        return matches_approved(self.request, self.config.target, manifests, side)

    def find_job_digests(self, base: str) -> list[str]:
        """Return the digests that only Jobs and Pods use, such as hooks. Nothing keeps them running."""
        lasting = [item for item in self.render(base).after if item["kind"] not in {"Job", "Pod"}]
        return [image.digest for image in self.images if not is_used(image, lasting)]

    def changes_hooks(self, base: str) -> bool:
        """Return whether the change adds or changes an object that Argo CD runs as a hook."""
        rendering = self.render(base)
        before, after = (
            get_stable_objects(list(filter(_is_argo_hook, side)), self.config.target)
            for side in (rendering.before, rendering.after)
        )
        return any(before.get(key) != hook for key, hook in after.items())

    @property
    def _has_own_values(self) -> bool:
        is_rollback = self.request.kind == ChangeKind.ROLLBACK
        return (
            self.config.format == "helm" and not is_rollback and bool(self.request.helm_values_id)
        )

    def _get_values(self, base: str) -> Values | None:
        """Return the new Helm values, or None to keep what the repository has."""
        if self._has_own_values:
            return effective_values(self.request)
        if not self._undone_edits:
            return None
        values = self._read_values(base)
        for before, after in self._undone_edits:
            values = undo_values(before, after, values)
        return values

    @cached_property
    def _undone_edits(self) -> list[tuple[Values, Values]]:
        if self.config.format != "helm" or self.request.kind != ChangeKind.ROLLBACK:
            return []
        return list(find_value_edits(self.request, self._read_values))

    def _read_values(self, commit: str) -> Values:
        layout = self._open(self.clone.fetch_commit(commit))
        return layout.read_values() if isinstance(layout, HelmLayout) else {}


def is_used(image: ArtifactVersion, manifests: Sequence[Manifest]) -> bool:
    """Return whether the objects have the image's digest, or refer to it by its tag."""
    references = (reference for item in manifests for reference in find_images(item))
    return image.digest in str(manifests) or any(refers_to(text, image) for text in references)


def _is_argo_hook(manifest: Manifest) -> bool:
    """Hooks that run only on deletion or failure are not part of a successful sync."""
    names = ("argocd.argoproj.io/hook", "helm.sh/hook")
    phases = ",".join(get_text(manifest, "metadata", "annotations", name) for name in names)
    return bool(re.search(r"\b(Pre|Post)?Sync\b|-install|-upgrade", phases))
