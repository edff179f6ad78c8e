"""The files that a target writes and reads. Each path is a file or a whole directory."""

from dataclasses import asdict, dataclass, field
from typing import Final

from deployments.executors.gitops.config import Config
from deployments.executors.gitops.layout import KUSTOMIZATION_FILES, join_path
from deployments.models import Target

WHOLE_BRANCH: Final = "."


@dataclass(frozen=True, kw_only=True)
class FileUsage:
    """What a target read when it was last checked. One that was never checked may read anything.

    Attributes:
        reads: the last result that could be determined, at ``commit``.
        is_unknown: whether a later check failed.
        reconciler_paths: None until a worker has read the reconciler. Web processes cannot.
        unreviewed: the environments whose files this protected one began to read without a review.
        earlier: the protected environments that used the branch when this target was saved with an
            unread reconciler. An overlap with them that its first reading shows blocks only this one.
    """

    reads: list[str] = field(default_factory=lambda: [WHOLE_BRANCH])
    commit: str = ""
    is_unknown: bool = True
    reconciler_paths: list[str] | None = None
    unreviewed: list[int] = field(default_factory=list)
    earlier: list[int] = field(default_factory=list)

    @property
    def possible_reads(self) -> list[str]:
        return [WHOLE_BRANCH] if self.is_unknown else self.reads


def get_writes(config: Config) -> list[str]:
    if config.format == "kustomize":
        return [join_path(config.path, name) for name in KUSTOMIZATION_FILES]
    return [config.path]


def get_usage(target: Target) -> FileUsage:
    return FileUsage(**(target.repository_history or {}).get("files", {}))


def set_usage(target: Target, usage: FileUsage) -> None:
    """Set the usage on the target. The caller saves it."""
    target.repository_history = {**(target.repository_history or {}), "files": asdict(usage)}


def store_usage(target: Target, usage: FileUsage) -> None:
    """Save the usage, unless an edit, a review or another check has changed the target meanwhile."""
    unchanged = Target.objects.filter(pk=target.pk, revision=target.revision)
    if history := target.repository_history:
        unchanged = unchanged.filter(repository_history=history)
    set_usage(target, usage)
    if target.repository_history != history:
        unchanged.update(repository_history=target.repository_history)
