"""Find change requests by the commits that they had at their last evaluation."""

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.lookups import Overlap
from django.db.models import Exists, Func, IntegerField, OuterRef, Q, TextField
from django.db.models.lookups import GreaterThan

from catalog.models import ArtifactVersion
from releases.models import ChangeRequest, ReleaseItem


class AddedCommits(Func):
    """The commits in a request's summary, as an array."""

    template = "ARRAY(SELECT jsonb_array_elements_text(%(expressions)s -> 'commits'))"

    def __init__(self) -> None:
        super().__init__("summary", output_field=ArrayField(TextField()))


def get_added_commits(request: ChangeRequest) -> list[str]:
    return list((request.summary or {}).get("commits", ()))


def find_requests_with_commits(commits: list[str]) -> Q:
    """Return a filter for the requests that add one of the commits, or have a build of one."""
    items = ReleaseItem.objects.filter(
        release=OuterRef("release"), artifact_version__commit__in=commits
    )
    return Q(Overlap(AddedCommits(), commits)) | Q(Exists(items))


def find_requests_that_may_include(commits: list[str]) -> Q:
    """Like ``find_requests_with_commits``, plus the requests whose stored list is cut off."""
    count = Func(
        "summary", template="(%(expressions)s ->> 'commit_count')::int", output_field=IntegerField()
    )
    listed = Func(AddedCommits(), function="cardinality", output_field=IntegerField())
    return find_requests_with_commits(commits) | Q(GreaterThan(count, listed))


def find_requests_with_commits_of(digest: str) -> Q:
    """Return a filter for the requests that may include a commit of a version or release; one query."""
    items = ReleaseItem.objects.filter(release__content_digest=digest)
    digests = items.values("artifact_version__digest")
    builds = ArtifactVersion.objects.filter(Q(digest=digest) | Q(digest__in=digests))
    commits, projects = set(), set()
    for project, commit, listed in builds.values_list(
        "artifact__project", "commit", "commit_list__commits"
    ):
        projects.add(project)
        commits |= {commit, *(entry["id"] for entry in listed or ())}
    return Q(project__in=projects) & find_requests_that_may_include(sorted(commits - {""}))
