"""Identifying and registering artifact versions."""

from __future__ import annotations

import argparse
import json
import os
import re
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import read_text
from integrations.cli.src.git import NO_BASE_COMMIT, Checkout

MAX_AUTHORS = 450
"""The server accepts 500. The remainder is reserved for authors who are added later."""
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_IMAGE = re.compile(r"(?P<uri>[^@\s]+?)(:[\w][\w.-]{0,127})?@(?P<digest>sha256:[0-9a-f]{64})")


def resolve_version(args: argparse.Namespace) -> str:
    """Return the build's version: the option if given, else the Git tag, else the commit."""
    if args.version:
        return str(args.version)
    tag = expand_variables(detect_ci().tag)
    if tag.startswith("refs/tags/"):
        return re.sub(r"[^A-Za-z0-9.+_-]+", "-", tag[len("refs/tags/") :])
    commit = expand_variables(detect_ci().commit) or Checkout().commit
    if not commit:
        raise CommandError(
            EXIT_USAGE, "No version specified. Use --version or set GATEHOUSE_VERSION."
        )
    return commit[:12]


def describe_artifact(reference: str, args: argparse.Namespace) -> dict[str, Any]:
    """Return the name, kind, digest and URI of an image reference or a file."""
    if os.path.isfile(reference):
        description = describe_buildx_image(reference) or describe_file(reference)
    elif match := _IMAGE.fullmatch(reference):
        description = describe_image(match["uri"], match["digest"])
    elif _DIGEST.fullmatch(reference) and args.name:
        description = {"artifact": args.name, "kind": "image", "digest": reference}
    else:
        raise CommandError(
            EXIT_USAGE,
            f"{reference} is not a file or an image with a digest "
            "(registry.example.com/api@sha256:…). Push the image first, then get the digest from "
            "the registry or from docker buildx --metadata-file.",
        )
    if args.name:
        description["artifact"] = args.name
    if args.kind:
        description["kind"] = args.kind
    return description


def describe_image(uri: str, digest: str) -> dict[str, Any]:
    """Describe an image. Its name is the last segment of its URI."""
    return {"artifact": uri.rpartition("/")[2], "kind": "image", "digest": digest, "uri": uri}


def describe_buildx_image(path: str) -> dict[str, Any] | None:
    """Describe the image in a ``docker buildx build --metadata-file`` file; None for other files."""
    if not path.endswith(".json") or os.path.getsize(path) > 1_000_000:
        return None
    try:
        metadata = json.loads(read_text(path))
        digest, name = metadata["containerimage.digest"], metadata["image.name"]
    except (ValueError, KeyError, TypeError):
        return None
    return describe_image(re.sub(r":[\w.-]+$", "", name.partition(",")[0]), digest)


def describe_file(path: str) -> dict[str, Any]:
    """Describe a file by its SHA-256 digest."""
    from hashlib import sha256

    hasher = sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            hasher.update(block)
    kind = "package" if path.endswith((".whl", ".tar.gz", ".deb", ".rpm", ".jar")) else "file"
    return {
        "artifact": os.path.basename(path),
        "kind": kind,
        "digest": f"sha256:{hasher.hexdigest()}",
    }


def collect_source_details(
    client: ApiClient, artifact: str, args: argparse.Namespace, start: str | None = None
) -> dict[str, Any]:
    """Return the build's source details and its authors since the last registered version.

    `start` is the starting commit that the server has recorded, if it rejected the computed one.
    """
    checkout, ci = Checkout(), detect_ci()
    source: dict[str, Any] = {
        "build_url": expand_variables(ci.build_url),
        "commit": checkout.commit or expand_variables(ci.commit),
    }
    if checkout.error:
        client.console.warn(
            f"Cannot determine the commit authors, which policies may require: {checkout.error}."
        )
        return {name: value for name, value in source.items() if value}
    earlier = client.get(f"{client.project_path}artifact-versions/", artifact=artifact)["results"]
    since = checkout.find_base_commit(
        args.since, (previous["source"]["commit"] for previous in earlier)
    )
    authors, is_truncated = checkout.list_authors(since)
    if is_truncated:
        raise CommandError(
            EXIT_USAGE,
            "Cannot determine the authors since the last release because this is a shallow "
            "clone. Gatehouse needs them to prevent self-approval. Fetch the full history "
            "(GitHub: fetch-depth: 0, GitLab: GIT_DEPTH: 0, Jenkins: disable shallow clone, "
            "elsewhere: git fetch --unshallow).",
        )
    source |= (
        {"authors": authors, "authors_since": since}
        if since != NO_BASE_COMMIT
        else {"authors": authors}
    )
    if since == NO_BASE_COMMIT:
        if start is None:
            start = checkout.find_starting_commit(client.get(client.project_path)["created_at"])
        since = checkout.find_base_commit("", [start])
        if since != NO_BASE_COMMIT:
            recent = checkout.list_authors(since)[0]
            former = [author for author in authors if author not in recent]
            former = former[: max(0, MAX_AUTHORS - len(recent))]
            source |= {"authors": recent, "starting_commit": since, "earlier_authors": former}
    source["commits"] = checkout.list_commits(since)
    source["repository"] = checkout.get_repository_url()
    return {name: value for name, value in source.items() if value}


def register_artifact(
    client: ApiClient, reference: str, args: argparse.Namespace
) -> dict[str, Any]:
    """Register an artifact version and return it. Idempotent."""
    description = describe_artifact(reference, args)
    version = resolve_version(args)
    existing = client.get(
        f"{client.project_path}artifact-versions/",
        artifact=description["artifact"],
        version=version,
    )
    for candidate in existing["results"]:
        if candidate["digest"] == description["digest"]:  # its authors were recorded then
            client.console.info(f"{candidate['artifact']} {version} is already registered.")
            return dict(candidate)
    body = {
        **description,
        "version": version,
        "source": collect_source_details(client, description["artifact"], args),
    }
    try:
        created = client.post(f"{client.project_path}artifact-versions/", body)
    except CommandError as error:
        field_errors = error.problem.get("errors", {})
        if "artifact" in field_errors:
            message = (
                f"Invalid artifact name {description['artifact']!r}. {error.message} Use "
                "register --name to choose another."
            )
            raise CommandError(error.status, message, error.problem) from error
        if not {"source.build_url", "source.starting_commit"} & field_errors.keys():
            raise
        if "source.starting_commit" in field_errors:
            recorded = error.problem.get("starting_commit", "")
            body["source"] = collect_source_details(client, description["artifact"], args, recorded)
        if "source.build_url" in field_errors:
            client.console.warn(f"Omitting the build URL: {error.message}")
            del body["source"]["build_url"]
        created = client.post(f"{client.project_path}artifact-versions/", body)
    count = len(created["source"]["authors"])
    authors = "1 author" if count == 1 else f"{count} authors"
    client.console.info(
        f"Registered {created['artifact']} {version} as {created['digest'][:19]}…, {authors}."
    )
    return dict(created)
