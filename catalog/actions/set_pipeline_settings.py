"""Store the values that a project's suggested pipeline is built from."""

import re
from collections.abc import Sequence
from typing import Final

from django.core.exceptions import ValidationError
from django.db import transaction

from audit.recording.record import record
from catalog.artifacts.source_paths import clean_paths
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import apply_changes
from catalog.errors import InvalidInput
from catalog.models import ArtifactKind, Project, User
from catalog.models.artifact import ARTIFACT_NAME_VALIDATOR
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed

# The values are pasted into shell scripts, YAML and Groovy, so they must need no escaping.
_REF: Final = re.compile(r"(\w[\w./+@-]{0,199})?", re.ASCII)
_BRANCH: Final = re.compile(r"(\w[\w./-]{0,199})?", re.ASCII)
_STORE: Final = re.compile(r"(((s3|gs|https?|file)://|~?/)[\w./:%+=-]{1,300})?", re.ASCII)
_PATH: Final = re.compile(r"[\w.][\w./+@*-]{0,199}", re.ASCII)

_FILE: Final = re.compile(r"((?!.*\.\.)[\w.][\w./-]{0,199}(?<!/))?", re.ASCII)


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def set_pipeline_settings(  # noqa: PLR0913 -- one argument per field
    project: Project,
    *,
    system: str,
    running_version: str,
    build_output: str,
    branch: str = "",
    default_branch: str = "",
    build_store: str = "",
    file: str = "",
    files: Sequence[str] = (),
    other_images: Sequence[str] = (),
    model: str = "",
    is_model_only: bool = False,
    by: User,
) -> Project:
    """Save the values. They take effect only when someone copies the pipeline to the repository.

    Args:
        file: the pipeline's file; empty for the CI system's usual one.
        files: the repository's files that build and deploy. They count like source paths.
        other_images: the project's images that the pipeline does not build, such as imported sidecars.
        model: the name of a model that the pipeline downloads and registers.
        is_model_only: whether the pipeline builds nothing but that model.

    Raises:
        NotPermitted: without ``manage_service_accounts``.
        InvalidInput: a value is invalid.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_SERVICE_ACCOUNTS, by, project)
    if not _REF.fullmatch(running_version):
        raise InvalidInput.for_field(
            "running_version", "Enter a Git tag or commit, such as v1.4.2."
        )
    if not _PATH.fullmatch(build_output):
        raise InvalidInput.for_field(
            "build_output", "Enter a relative path without spaces, such as dist/app.tar.gz."
        )
    if not _FILE.fullmatch(file):
        raise InvalidInput.for_field(
            "file",
            "Enter a path from the repository's root without spaces, such as ci/release.yml.",
        )
    optional = {"branch": branch, "default_branch": default_branch, "build_store": build_store}
    for name in ("branch", "default_branch"):
        if not _BRANCH.fullmatch(optional[name]):
            raise InvalidInput.for_field(name, "Enter a branch name, such as main.")
    if not _STORE.fullmatch(build_store):
        raise InvalidInput.for_field(
            "build_store",
            "Enter an s3://, gs:// or https:// URL without credentials, or an absolute "
            "folder without spaces.",
        )
    _validate_model(project, model)
    values: dict[str, object] = {
        "system": system,
        "running_version": running_version,
        "build_output": build_output,
        "file": file,
    }
    values |= {name: value for name, value in optional.items() if value}
    values |= {"other_images": sorted(other_images)} if other_images else {}
    values |= {"model": model, "is_model_only": is_model_only} if model else {}
    # No file is removed, because its authors could then approve.
    all_files = clean_paths("files", sorted({*project.pipeline_files, *files}))
    if changed := apply_changes(
        project, {"pipeline_settings": values, "pipeline_files": all_files}
    ):
        project.save(update_fields=changed)
        record(
            CatalogEvent.PROJECT_CHANGED,
            subject=project,
            by=by,
            what="pipeline settings",
            changed=changed,
        )
    return project


def _validate_model(project: Project, name: str) -> None:
    if not name:
        return
    try:
        ARTIFACT_NAME_VALIDATOR(name)
    except ValidationError as error:
        raise InvalidInput.for_field("model", error.messages[0]) from error
    if project.artifacts.filter(name=name).exclude(kind=ArtifactKind.MODEL).exists():
        raise InvalidInput.for_field(
            "model", f"The artifact {name} is not a model. Choose another name."
        )
