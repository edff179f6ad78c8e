"""The source of a build: its base commit, and the commits and authors since then."""

from __future__ import annotations

import argparse
import os
import re
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.errors import EXIT_USAGE, MissingBuildError
from integrations.cli.src.git import MAX_COMMITS, NO_BASE_COMMIT, Checkout, parse_server_time

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence


MAX_AUTHORS = 450
"""The server accepts 500. The remainder is reserved for authors who are added later."""
MAX_OTHER_COMMITS = 5000
_JOB_STARTERS = (
    {"login": "GITHUB_ACTOR"},
    {"login": "GITHUB_TRIGGERING_ACTOR"},
    {"email": "GITLAB_USER_EMAIL", "login": "GITLAB_USER_LOGIN"},
    {"email": "BUILD_REQUESTEDFOREMAIL"},
    {"email": "BUILD_USER_EMAIL"},
    {"email": "BUILDKITE_BUILD_CREATOR_EMAIL"},
    {"login": "CIRCLE_USERNAME"},
)


def get_source_paths(project: Mapping[str, Any], artifact: str) -> list[str]:
    """Return the paths that the project has set for an artifact; empty for the whole repository."""
    setting = project.get("source_paths", {})
    return list(setting.get(artifact, setting.get("*", ())))


def find_missing_source_paths(
    checkout: Checkout, project: Mapping[str, Any], paths: Sequence[str]
) -> list[str]:
    """Return the paths that do not exist. A repository need not have every file that the wizard adds."""
    optional = project.get("pipeline_files", ())
    return checkout.find_missing_paths([path for path in paths if path not in optional])


def list_trusted_versions(client: ApiClient, artifact: str, **filters: str) -> Iterable[Any]:
    """Return the artifact's versions, latest first. CI does not get those that people registered."""
    path = f"{client.project_path}artifact-versions/"
    return client.paginate(path, artifact=artifact, trusted="true", **filters)


def find_nearest_version(
    checkout: Checkout, versions: Iterable[Any], *, skip: str = ""
) -> dict[str, Any] | None:
    """Return the latest build of the nearest commit in this history, other than ``skip``."""
    times = checkout.list_commit_times(NO_BASE_COMMIT)
    distances = {commit: index for index, commit in enumerate(times) if commit != skip}
    nearest, nearest_commit = None, ""
    for item in versions:
        if nearest and parse_server_time(item["registered_at"]) < times[nearest_commit]:
            break  # a descendant was not built before its ancestor existed
        commit = item["source"]["commit"]
        if re.fullmatch(r"[0-9a-f]{7,39}", commit):
            commit = next((full for full in times if full.startswith(commit)), "")
        if commit in distances and (not nearest or distances[commit] < distances[nearest_commit]):
            nearest, nearest_commit = item, commit
    return nearest


def choose_base_commit(
    client: ApiClient, checkout: Checkout, artifact: str, ref: str
) -> tuple[str, list[dict[str, str]]]:
    """Return the commit to count from and, if it is only said to run, who may have chosen it.

    ``--since`` cannot skip commits after a registered version, and can stay in the pipeline.
    """
    nearest = find_nearest_version(
        checkout, list_trusted_versions(client, artifact), skip=checkout.commit
    )
    base = nearest["source"]["commit"] if nearest else NO_BASE_COMMIT
    if (
        client.fail_open
        and ref
        and checkout.git("rev-parse", "--verify", f"{ref}^{{commit}}") is None
    ):
        client.console.warn(f"Ignoring --since or GATEHOUSE_SINCE: {ref!r} is not in this clone.")
        ref = ""
    if not ref:
        return base, []
    named = checkout.find_fork_point(ref)
    if named in (base, NO_BASE_COMMIT):
        return base, []
    if nearest and not checkout.is_ancestor(named, base):
        client.console.warn(
            f"Ignoring --since, which would skip commits after version {nearest['version']}."
        )
        return base, []
    link, later = base, checkout.list_commit_times(named)
    for source in (item["source"] for item in list_trusted_versions(client, artifact)):
        if link and source["commit"] == link:
            link = source.get("authors_since")
        if nearest and link and link != NO_BASE_COMMIT and link not in later:
            return base, []  # the registered versions already reach back to it
    return named, find_option_setters(checkout, ref)


def find_option_setters(checkout: Checkout, ref: str) -> list[dict[str, str]]:
    """Return who may have set ``--since``: who started the job, made its commit or edited the option."""
    search = ("grep", "-lIiz", "--all-match", "-e", "gatehouse", "-e", "since")
    files = (checkout.git("-C", checkout.root, *search) or "").split("\0")[:-1]
    commits = checkout.list_commits(NO_BASE_COMMIT, (), "--max-count=1")
    if files:
        value = re.sub(r"\W", ".", ref)
        commits += checkout.list_commits(NO_BASE_COMMIT, files, f"-G--since|SINCE|since:|{value}")
    starters = [
        {field: value} for starter in list_job_starters() for field, value in starter.items()
    ]
    return [*starters, *list_people(commits)]


def list_job_starters() -> list[dict[str, str]]:
    """Return the users who started or restarted the job, according to the CI system's variables."""
    starters = []
    for variables in _JOB_STARTERS:
        starter = {field: os.environ.get(name, "")[:254] for field, name in variables.items()}
        if "@" not in starter.get("email", "@"):
            del starter["email"]
        if any(starter.values()):
            starters.append({field: value for field, value in starter.items() if value})
    return starters


def list_people(commits: Iterable[Mapping[str, Any]]) -> list[dict[str, str]]:
    """Return the distinct authors and committers."""
    people = (person for row in commits for person in (*row["authors"], *row["committers"]))
    return list({str(person): person for person in people}.values())


def limit_commits(commits: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return as many as the server accepts: each person's latest commit, then the newest."""
    latest = {str(person): row["id"] for row in reversed(commits) for person in list_people([row])}
    preferred = set(latest.values())
    ranked = sorted((row["id"] for row in commits), key=lambda commit: commit not in preferred)
    selected = set(ranked[:MAX_COMMITS])
    return [row for row in commits if row["id"] in selected]


def describe_commit_range(
    checkout: Checkout,
    since: str,
    start: str,
    paths: Sequence[str],
    setters: Sequence[dict[str, str]],
) -> dict[str, Any]:
    """Return the authors and commits after ``since``. Those up to ``start`` are marked as earlier."""
    commits, ids = checkout.list_commits(since, paths), checkout.list_commit_times(since)
    recent = checkout.list_commit_times(start) if start else ids
    authors = list_people(row for row in commits if row["id"] in recent)
    earlier = [person for person in (*setters, *list_people(commits)) if person not in authors]
    del earlier[max(0, MAX_AUTHORS - len(authors)) :]
    commits = limit_commits(commits)
    for row in commits:
        if row["id"] not in recent:
            row["before_start"] = True
            for field in ("authors", "committers"):
                row[field] = [person for person in row[field] if person in authors + earlier]
    listed = {row["id"] for row in commits}
    return {
        "authors": authors,
        "earlier_authors": earlier if ids else [],  # without any commit, the authors stay unknown
        "commits": commits,
        "other_commits": [commit for commit in ids if commit not in listed][:MAX_OTHER_COMMITS],
    }


def report_missing_history(client: ApiClient, reason: str) -> None:
    """Warn, or stop if Git only distrusts the checkout. A version's authors cannot be added later."""
    message = f"Cannot determine the commit authors, which policies may require: {reason}"
    if "safe.directory" in reason:
        raise MissingBuildError(EXIT_USAGE, message)
    client.console.warn(f"{message}.")


def collect_source_details(
    client: ApiClient, artifact: str, args: argparse.Namespace, start: str | None = None
) -> dict[str, Any]:
    """Return the build's source details and its commits since the nearest registered ancestor.

    `start` is the starting commit that the server has recorded, if it rejected the computed one.
    """
    checkout, ci = Checkout(), detect_ci()
    source: dict[str, Any] = {
        "build_url": expand_variables(ci.build_url),
        "commit": checkout.commit or expand_variables(ci.commit),
    }
    if checkout.error:
        report_missing_history(client, checkout.error)
        return {name: value for name, value in source.items() if value}
    since, setters = choose_base_commit(client, checkout, artifact, args.since)
    if checkout.is_truncated(since):
        raise MissingBuildError(
            EXIT_USAGE,
            "Cannot determine the authors since the last release because this is a shallow "
            "clone. Gatehouse needs them to prevent self-approval. Fetch the full history "
            "(GitHub: fetch-depth: 0, GitLab: GIT_DEPTH: 0, Jenkins: disable shallow clone, "
            "elsewhere: git fetch --unshallow).",
        )
    project = client.get(client.project_path)
    if since != NO_BASE_COMMIT:
        source["authors_since"] = since
    else:
        if start is None:
            start = checkout.find_starting_commit(project["created_at"])
            suggest_running_commit(client, checkout, artifact)
        if start != checkout.commit and checkout.is_ancestor(start, checkout.commit):
            source["starting_commit"] = start
    paths = choose_counted_paths(client, checkout, project, artifact)
    source |= describe_commit_range(
        checkout, since, source.get("starting_commit", ""), paths, setters
    )
    if paths and not source["commits"]:
        client.console.warn(
            f"The authors of all commits may count, because no commit changed {', '.join(paths)}. To keep "
            "the previous version instead, use release --reuse."
        )
        source["outside_commits"] = limit_commits(checkout.list_commits(since, ()))
    checkout.add_commit_paths(source["commits"] or source.get("outside_commits", ()))
    source |= {"paths": paths, "repository": checkout.get_repository_url()}
    source["tag_object"] = checkout.read_job_tag()
    source = {name: value for name, value in source.items() if value or name == "other_commits"}
    return source | checkout.describe_changed_paths(since)


def choose_counted_paths(
    client: ApiClient, checkout: Checkout, project: Mapping[str, Any], artifact: str
) -> list[str]:
    """Return the source paths with the pipeline's files; empty for the whole repository."""
    paths = get_source_paths(project, artifact)
    if missing := find_missing_source_paths(checkout, project, paths):
        client.console.warn(
            f"Counting the authors of the whole repository, because {', '.join(missing)} does not "
            "exist in this commit. Correct the source paths in the project settings."
        )
        return []
    return sorted({*paths, *project.get("pipeline_files", ())}) if paths else []


def suggest_running_commit(client: ApiClient, checkout: Checkout, artifact: str) -> None:
    """Explain ``--since`` when a first version has earlier commits."""
    if previous := checkout.git("rev-parse", "--verify", "--quiet", "HEAD^"):
        tag = checkout.git("describe", "--tags", "--abbrev=0", previous) or "TAG"
        client.console.info(
            f"{artifact} has no earlier version with a commit, so everyone who ever committed is an "
            f"author. If it already runs, name the tag or commit that runs today, such as --since {tag}."
        )


def downgrade_source(source: dict[str, Any], field_errors: Iterable[str]) -> None:
    """Remove the fields that Gatehouse 0.4.0 rejects and, for 0.3.0, the authors of each commit."""
    source.pop("other_commits", None)
    if not source.get("authors") and "earlier_authors" in source:
        source["authors"] = source["earlier_authors"]
    if "starting_commit" not in source:
        source.pop("earlier_authors", None)
    is_oldest = any(re.fullmatch(r"source\.commits.+\.authors", name) for name in field_errors)
    fields = ("id", "title") if is_oldest else ("id", "title", "authors")
    commits = [row for row in source.get("commits", ()) if "before_start" not in row]
    source["commits"] = [{name: row[name] for name in fields} for row in commits]
