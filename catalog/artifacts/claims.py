"""What a person or an unconfirmed credential registers is a claim, which never overrides CI."""

from typing import Final

from catalog.artifacts.authors import merge_authors
from catalog.models import ArtifactVersion, CommitList, User

_SOURCE_FIELDS: Final = (
    "repository", "commit", "authors_since", "registered_since", "starting_commit", "source_paths",
    "build_url", "file_name", "token_commit",
)  # fmt: skip


def is_confirmed_ci(caller: User) -> bool:
    """Return whether the caller is a service account that acts with a confirmed credential."""
    return not caller.is_person and not caller.confirmation_ids


def has_claimed_source(version: ArtifactVersion) -> bool:
    """Return whether the version's history is a claim; the opposite of ``REPORTED_BY_CI``."""
    return not version.is_source_from_ci and (
        not version.is_confirmed or version.registered_by.is_person
    )


def replace_claimed_source(claim: ArtifactVersion, reported: ArtifactVersion) -> None:
    """Store the source that CI reported. The claim keeps its registrar, URI and authors."""
    for name in _SOURCE_FIELDS:
        setattr(claim, name, getattr(reported, name))
    claim.authors = merge_authors(claim.authors, reported.authors)
    claim.is_source_from_ci = True
    claim.save(update_fields=[*_SOURCE_FIELDS, "authors", "is_source_from_ci"])
    CommitList.objects.filter(version=claim).delete()
