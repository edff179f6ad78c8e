"""State that the caller produced a model version."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from django.db import transaction

from audit.recording.record import record
from catalog.access.issuers import get_responsible_user
from catalog.artifacts.authors import (
    BEFORE_STARTING_COMMIT_KEY,
    mark_as_vouched,
    merge_authors,
    validate_authors,
)
from catalog.artifacts.job_source import find_contradicting_commit
from catalog.db.locking import lock_row
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.errors import DigestConflict, InvalidState
from catalog.models import User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.models import DigestBasis, ModelVersion, Voucher
from models_registry.sync.vouchers import apply_vouchers

Authors = Sequence[Mapping[str, str]]


@dataclass(frozen=True)
class JobSource:
    """What a training job ran. The fields are those of an artifact version's source.

    Attributes:
        authors: those of ``commit``, and of all commits that the deployed version lacks.
        starters: who started the job, according to the CI system's variables.
    """

    repository: str = ""
    commit: str = ""
    build_url: str = ""
    tag_object: str = ""
    authors: Authors = ()
    earlier_authors: Authors = ()
    starters: Authors = ()
    truncated: bool = False


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def vouch_for_version(
    version: ModelVersion, *, digest: str = "", source: JobSource | None = None, by: User
) -> tuple[Voucher, bool]:
    """Return the voucher and whether it is new. The version's import need not be complete.

    Args:
        digest: of the files that the caller produced. By default, those that Gatehouse reads.
        source: read only for a service account. A person answers for the version themselves.

    Raises:
        NotPermitted: without ``register_artifact`` in the project.
        InvalidInput: a field is invalid.
        InvalidState: the version was deleted.
        DigestConflict: the version has another digest.
    """
    version = lock_row(version)
    project = version.model.registry.project
    require_permission(Permission.REGISTER_ARTIFACT, by, project)
    if version.gone_at:
        raise InvalidState(f"Cannot vouch for {version}, because it was deleted in the registry.")
    voucher = Voucher(
        version=version,
        digest=digest or version.digest,
        vouched_by=get_responsible_user(by),
        is_in_person=by.is_person,
    )
    if not by.is_person:
        _add_job(voucher, source or JobSource(), by)
    _check_digest(version, voucher.digest)
    if existing := _find_repeated(voucher):
        return existing, False
    voucher.save()
    record(
        ModelEvent.VERSION_VOUCHED,
        subject=version,
        by=by,
        responsible=voucher.vouched_by.pseudonym,
        digest=voucher.digest,
        commit=voucher.commit,
        build_url=voucher.build_url,
        number_of_authors=len(voucher.authors),
    )
    if version.artifact_version_id:
        apply_vouchers(version)
    return voucher, True


def _add_job(voucher: Voucher, source: JobSource, by: User) -> None:
    voucher.commit, voucher.build_url = source.commit, source.build_url
    voucher.repository = source.repository
    errors = collect_field_errors(voucher, "repository", "commit", "build_url")
    lists = {}
    for name in ("authors", "starters", "earlier_authors"):
        lists[name], invalid = validate_authors(getattr(source, name))
        errors |= {key.replace("authors", name, 1): value for key, value in invalid.items()}
    raise_if_errors({f"source.{name}": messages for name, messages in errors.items()})
    starters = [by.job_starter, *lists["starters"]] if by.job_starter else lists["starters"]
    earlier = [row | {BEFORE_STARTING_COMMIT_KEY: "true"} for row in lists["earlier_authors"]]
    voucher.authors = merge_authors(lists["authors"], [*starters, *earlier])
    if voucher.vouched_by.is_person:  # the issuer's claim, which must not alter a change record
        voucher.authors = [mark_as_vouched(author) for author in voucher.authors]
    else:
        voucher.problem = _explain_unknown_authors(source, by)


def _explain_unknown_authors(source: JobSource, by: User) -> str:
    if source.truncated:
        return "The job's Git history is incomplete. Fetch the full history."
    if not (source.commit and source.authors):
        return "The job reported no commit with authors. Run it in a Git checkout."
    if other := find_contradicting_commit(
        by, source.repository, [source.commit], source.tag_object
    ):
        return f"The job names commit {source.commit[:8]}, but it ran for {other[:8]}."
    return ""


def _check_digest(version: ModelVersion, digest: str) -> None:
    if version.digest in {"", digest}:
        return
    message = (
        f"{version} has the digest {version.digest}, not {digest}. Its files differ from yours."
    )
    if version.digest_basis == DigestBasis.RECORD:
        message = f"Gatehouse has not hashed the files of {version}, so it cannot compare them."
    raise DigestConflict(
        message,
        fields={"digest": [message]},
        extra={"registered_digest": version.digest, "given_digest": digest},
    )


def _find_repeated(voucher: Voucher) -> Voucher | None:
    fields = ("digest", "vouched_by", "is_in_person", "commit", "authors", "problem")
    same = {name: getattr(voucher, name) for name in fields}
    return voucher.version.vouchers.filter(**same).first()
