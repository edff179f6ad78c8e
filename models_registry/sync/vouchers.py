"""Copy vouchers to the artifact versions that they cover, where the rules read them."""

from django.db.models import Q

from catalog.artifacts.author_statements import add_admission, add_stated_authors
from catalog.artifacts.authors import mark_as_vouched
from catalog.db.locking import lock_row
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from models_registry.models import ModelVersion, Voucher
from models_registry.sync.registration import get_version_authors


def apply_vouchers(row: ModelVersion) -> None:
    """Update the imported versions with the locked row's digest. Call from inside an action."""
    vouchers = [voucher for voucher in list_vouchers(row) if voucher.digest in {"", row.digest}]
    if not vouchers:
        return
    row.vouchers.filter(digest="").update(digest=row.digest)
    copies = ModelVersion.objects.filter(
        model__registry__project=row.model.registry.project_id, artifact_version__digest=row.digest
    )
    for copy in copies.select_related("model__registry", "artifact_version").order_by("pk"):
        _update_version(copy, vouchers)
    enqueue_task(REEVALUATE_PROJECT_TASK, row.model.registry.project_id)


def list_vouchers(row: ModelVersion) -> list[Voucher]:
    """Return the version's own vouchers, and the others for its digest; one query."""
    selected = Q(version=row)
    if row.digest:
        project_id = row.model.registry.project_id
        selected |= Q(digest=row.digest, version__model__registry__project=project_id)
    return list(Voucher.objects.filter(selected).select_related("vouched_by"))


def _update_version(row: ModelVersion, vouchers: list[Voucher]) -> None:
    if row.artifact_version is None:
        return
    version = lock_row(row.artifact_version)
    was_vouched_for = version.is_vouched_for
    for voucher in vouchers:
        if voucher.vouched_by.is_person:
            version.vouched_by = sorted({*version.vouched_by, voucher.vouched_by_id})
        elif not voucher.problem:
            version.vouched_commit = version.vouched_commit or voucher.commit
    if version.is_vouched_for and not was_vouched_for:
        version.authors = _mark_registry_names(version.authors, get_version_authors(row))
    # Records find later authors by their position, so these are only ever appended.
    for voucher in vouchers:
        add_stated_authors(version, voucher.authors, voucher.vouched_by)
        if voucher.is_in_person:
            add_admission(version, voucher.vouched_by)
    version.save(update_fields=["authors", "author_statements", "vouched_by", "vouched_commit"])


def _mark_registry_names(
    authors: list[dict[str, str]], names: list[dict[str, str]]
) -> list[dict[str, str]]:
    return [mark_as_vouched(author) if author in names else author for author in authors]
