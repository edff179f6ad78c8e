"""Request and response serializers for artifact versions."""

from typing import Any

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers

from catalog.api.strict import (
    BoundedListField,
    StrictCharField,
    StrictChoiceField,
    StrictSerializer,
)
from catalog.artifacts.authors import MAX_AUTHORS
from catalog.artifacts.commits import MAX_CHANGED_PATHS, MAX_COMMITS, MAX_OTHER_COMMITS
from catalog.artifacts.folders import MAX_EXCLUSIONS, MAX_FILES
from catalog.artifacts.source_paths import MAX_COUNTED_PATHS, MAX_PATH_LENGTH
from catalog.models import ArtifactKind


class AuthorSerializer(StrictSerializer):
    """A commit author. At least one field is required."""

    name = StrictCharField(max_length=254, required=False, allow_blank=True, allow_null=True)
    email = StrictCharField(max_length=254, required=False, allow_blank=True, allow_null=True)
    login = StrictCharField(max_length=254, required=False, allow_blank=True, allow_null=True)


class CommitSerializer(StrictSerializer):
    """A commit."""

    id = StrictCharField(max_length=64)
    title = StrictCharField(
        max_length=300, allow_blank=True, help_text="The first line of the commit message."
    )
    authors = serializers.ListField(
        child=AuthorSerializer(),
        required=False,
        max_length=MAX_AUTHORS,
        help_text="Its author and co-authors. If they are all coding agents, its author is unknown.",
    )
    committers = serializers.ListField(
        child=AuthorSerializer(),
        required=False,
        max_length=MAX_AUTHORS,
        help_text="Its committer and the identities from `.mailmap`. They cannot approve either.",
    )
    reverts = serializers.ListField(
        child=StrictCharField(max_length=64),
        required=False,
        max_length=MAX_COMMITS,
        help_text="The commits whose changes it undoes exactly. Only confirmed CI is believed.",
    )
    paths = serializers.ListField(
        child=StrictCharField(max_length=500, allow_blank=True),
        required=False,
        max_length=MAX_CHANGED_PATHS,
        help_text="The files that it changes, as in `changed_paths`. For a merge, only those that it edits "
        "itself. Without them, its authors count for every approval rule on paths.",
    )
    before_start = serializers.BooleanField(
        required=False, help_text="Whether it is the starting commit or an ancestor of it."
    )


def build_tag_object_field() -> StrictCharField:
    return StrictCharField(
        max_length=100_000,
        required=False,
        help_text="The output of `git cat-file tag` in Base64, if the job runs for an annotated tag. "
        "It links the hash in the job's identity token to `commit`, and is not stored.",
    )


def build_changed_paths_field() -> serializers.ListField:
    return serializers.ListField(
        child=StrictCharField(max_length=500, allow_blank=True),
        required=False,
        max_length=MAX_CHANGED_PATHS,
        help_text="Every file in the repository that differs from `authors_since`, with both names of a "
        "renamed one. A submodule ends with a slash. Omit an incomplete list: then all count as changed.",
    )


class SourceSerializer(StrictSerializer):
    """The version's source. Without authors, they count as unknown, which blocks production by default."""

    repository = StrictCharField(max_length=500, required=False, allow_blank=True)
    commit = StrictCharField(max_length=64, required=False, allow_blank=True)
    authors = serializers.ListField(
        child=AuthorSerializer(), required=False, max_length=MAX_AUTHORS
    )
    authors_since = StrictCharField(
        max_length=64,
        required=False,
        allow_blank=True,
        help_text="The authors cover all commits after this one. Use 40 zeros for the whole history.",
    )
    starting_commit = StrictCharField(
        max_length=64,
        required=False,
        allow_blank=True,
        help_text="For an artifact's first version from an old repository: the last commit before the "
        "project existed. `authors` then covers all later commits. It is recorded once per repository; "
        "another value fails with 409.",
    )
    earlier_authors = serializers.ListField(
        child=AuthorSerializer(),
        required=False,
        max_length=MAX_AUTHORS,
        help_text="Authors up to the starting commit. They need no account, but cannot approve either. "
        "If `authors_since` names the commit that runs today: the people who may have chosen it.",
    )
    commits = serializers.ListField(
        child=CommitSerializer(),
        required=False,
        max_length=MAX_COMMITS,
        help_text="The commits after `authors_since`, newest first. Shown to approvers.",
    )
    other_commits = serializers.ListField(
        child=StrictCharField(max_length=64),
        required=False,
        max_length=MAX_OTHER_COMMITS,
        help_text="The IDs of the commits after `authors_since` that `commits` omits, such as those "
        "outside `paths`. Sending it, even empty, states that the range comes from Git: the version "
        "is then not assumed to include the previous registration.",
    )
    outside_commits = serializers.ListField(
        child=CommitSerializer(),
        required=False,
        max_length=MAX_COMMITS,
        help_text="If no commit is inside `paths`: the commits of `other_commits`, with their authors. "
        "They count if the whole change has no commit inside.",
    )
    paths = serializers.ListField(
        child=StrictCharField(max_length=MAX_PATH_LENGTH),
        required=False,
        max_length=MAX_COUNTED_PATHS,
        help_text="The repository paths that `authors` and `commits` are limited to. They must cover "
        "the artifact's `source_paths` in the project. Omit them for the whole repository.",
    )
    changed_paths = build_changed_paths_field()
    tag_object = build_tag_object_field()
    truncated = serializers.BooleanField(
        required=False,
        help_text="Whether the available history does not reach `authors_since`. True is rejected.",
    )
    build_url = StrictCharField(max_length=500, required=False, allow_blank=True)


class NewArtifactVersionSerializer(StrictSerializer):
    """A version to register. The digest identifies it, and the version label cannot be reassigned."""

    artifact = StrictCharField(max_length=200)
    kind = StrictChoiceField(ArtifactKind.choices)
    version = StrictCharField(max_length=128)
    digest = StrictCharField(
        max_length=71,
        required=False,
        help_text="Omit it to resolve the tag in `uri`, in one of the project's OCI registries.",
    )
    definition = serializers.DictField(
        required=False,
        help_text="Replaces `digest` for a prompt (`template`, `model_config`, `response_format`) or "
        "a hosted model (`provider`, `model_id`, `settings`, `end_of_life`).",
    )
    uri = StrictCharField(max_length=500, required=False, allow_blank=True)
    file_name = StrictCharField(
        max_length=255,
        required=False,
        help_text="The full name of a package or file, if `artifact` omits its version. Gates match both.",
    )
    files = BoundedListField(
        required=False,
        max_length=MAX_FILES,
        help_text="For a folder: the `path`, `size` and `sha256` of every file. They must have the digest. "
        "Snapshots use them to name the files that differ.",
    )
    exclude = BoundedListField(
        child=StrictCharField(max_length=200, trim_whitespace=False),
        required=False,
        max_length=MAX_EXCLUSIONS,
        help_text="For a folder: the paths that snapshots do not compare, in the syntax of `when.paths` "
        "in approval rules. Without `files`, they must match no file that the digest covers.",
    )
    rebuild = serializers.BooleanField(
        required=False,
        help_text="If the label has another digest or address from the same commit, register this "
        "build under a derived label, such as `1.4.2+rebuild.1`.",
    )
    source = SourceSerializer(required=False)  # type: ignore[assignment]  # shadows Field.source


@extend_schema_serializer(component_name="SourceAsRead")
class SourceResponseSerializer(serializers.Serializer[Any]):
    """The version's source repository, commit and authors."""

    repository = serializers.CharField()
    commit = serializers.CharField()
    authors = serializers.ListField(child=serializers.DictField(child=serializers.CharField()))
    authors_since = serializers.CharField()
    starting_commit = serializers.CharField()
    paths = serializers.ListField(child=serializers.CharField())
    build_url = serializers.CharField()


class ArtifactVersionSerializer(serializers.Serializer[Any]):
    """An immutable version of an artifact."""

    id = serializers.IntegerField()
    project = serializers.CharField()
    artifact = serializers.CharField()
    kind = serializers.ChoiceField(ArtifactKind.choices)
    version = serializers.CharField()
    digest = serializers.CharField()
    platform_digests = serializers.DictField(
        child=serializers.CharField(),
        help_text="The platform of each image in a multi-platform index, by digest.",
    )
    definition = serializers.DictField(
        allow_null=True, help_text="The content of a prompt or hosted model. Null for other kinds."
    )
    uri = serializers.CharField()
    file_name = serializers.CharField()
    exclude = serializers.ListField(
        child=serializers.CharField(),
        help_text="The paths of a folder that snapshots do not compare.",
    )
    source = SourceResponseSerializer()  # type: ignore[assignment]  # shadows Field.source
    registered_by = serializers.CharField()
    registered_at = serializers.DateTimeField()
    barred = serializers.BooleanField(
        help_text="Whether the version is quarantined. See `bars/` for the reason."
    )


class MissingAuthorsSerializer(StrictSerializer):
    """Authors who were missing when the version was registered."""

    authors = serializers.ListField(
        child=AuthorSerializer(), required=False, max_length=MAX_AUTHORS
    )
    authors_since = StrictCharField(
        max_length=64,
        required=False,
        allow_blank=True,
        help_text="The commit after which the author list is now complete.",
    )
