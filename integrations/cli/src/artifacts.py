"""Identifying and registering artifact versions."""

from __future__ import annotations

import argparse
import json
import os
import re
from typing import Any

from integrations.cli.src.api_client import Portal
from integrations.cli.src.ci import filled, this_ci
from integrations.cli.src.errors import WRONG_USE, Stop
from integrations.cli.src.files import read_text
from integrations.cli.src.git import FROM_THE_BEGINNING, Checkout

MAX_AUTHORS = 450
"""The portal accepts 500; the rest is left for authors who are added later."""
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_IMAGE = re.compile(r"(?P<uri>[^@\s]+?)(:[\w][\w.-]{0,127})?@(?P<digest>sha256:[0-9a-f]{64})")


def version_of(settings: argparse.Namespace) -> str:
    """Return the label of this build: as named, else the tag that is built, else the commit."""
    if settings.version:
        return str(settings.version)
    tag = filled(this_ci().tag)
    if tag.startswith("refs/tags/"):
        return re.sub(r"[^A-Za-z0-9.+_-]+", "-", tag[len("refs/tags/") :])
    commit = filled(this_ci().commit) or Checkout().commit
    if not commit:
        raise Stop(WRONG_USE, "Name the version: --version or GATEHOUSE_VERSION.")
    return commit[:12]


def described(what: str, settings: argparse.Namespace) -> dict[str, Any]:
    """Return name, kind, digest and place of an image by its digest, or of a file."""
    if os.path.isfile(what):
        thing = of_buildx(what) or of_file(what)
    elif found := _IMAGE.fullmatch(what):
        thing = of_image(found["uri"], found["digest"])
    elif _DIGEST.fullmatch(what) and settings.name:
        thing = {"artifact": settings.name, "kind": "image", "digest": what}
    else:
        raise Stop(
            WRONG_USE,
            f"{what} is neither an image with its digest (registry.example.com/api@sha256:…) nor a file. "
            "Push first; then the registry, or docker buildx with --metadata-file, tells the digest.",
        )
    if settings.name:
        thing["artifact"] = settings.name
    if settings.kind:
        thing["kind"] = settings.kind
    return thing


def of_image(uri: str, digest: str) -> dict[str, Any]:
    """Return an image; its name is the last part of its place."""
    return {"artifact": uri.rpartition("/")[2], "kind": "image", "digest": digest, "uri": uri}


def of_buildx(path: str) -> dict[str, Any] | None:
    """Return the image that a file tells of which ``docker buildx build --metadata-file`` wrote."""
    if not path.endswith(".json") or os.path.getsize(path) > 1_000_000:
        return None
    try:
        metadata = json.loads(read_text(path))
        digest, name = metadata["containerimage.digest"], metadata["image.name"]
    except (ValueError, KeyError, TypeError):
        return None
    return of_image(re.sub(r":[\w.-]+$", "", name.partition(",")[0]), digest)


def of_file(path: str) -> dict[str, Any]:
    """Return a file by the hash of its bytes."""
    from hashlib import sha256

    total = sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            total.update(block)
    kind = "package" if path.endswith((".whl", ".tar.gz", ".deb", ".rpm", ".jar")) else "file"
    return {
        "artifact": os.path.basename(path),
        "kind": kind,
        "digest": f"sha256:{total.hexdigest()}",
    }


def source_of(
    portal: Portal, artifact: str, settings: argparse.Namespace, start: str | None = None
) -> dict[str, Any]:
    """Return where it came from and who wrote it since the version that was registered before.

    `start` is the starting commit that the portal has recorded, if it rejected the computed one.
    """
    checkout, ci = Checkout(), this_ci()
    source: dict[str, Any] = {
        "build_url": filled(ci.build),
        "commit": checkout.commit or filled(ci.commit),
    }
    if checkout.why_not:
        portal.voice.warn(
            f"Nobody can tell who wrote this, and policies may ask: {checkout.why_not}."
        )
        return {name: value for name, value in source.items() if value}
    earlier = portal.get(f"{portal.project}artifact-versions/", artifact=artifact)["results"]
    since = checkout.since(settings.since, (each["source"]["commit"] for each in earlier))
    authors, are_hidden = checkout.authors(since)
    if are_hidden:
        raise Stop(
            WRONG_USE,
            "This is a shallow clone: it hides who wrote the commits since the last release, and nobody may "
            "approve their own work. Fetch the whole history (GitHub: fetch-depth: 0, GitLab: GIT_DEPTH: 0, "
            "Jenkins: no shallow clone, anywhere: git fetch --unshallow).",
        )
    source |= (
        {"authors": authors, "authors_since": since}
        if since != FROM_THE_BEGINNING
        else {"authors": authors}
    )
    if since == FROM_THE_BEGINNING:
        if start is None:
            start = checkout.starting_commit(portal.get(portal.project)["created_at"])
        since = checkout.since("", [start])
        if since != FROM_THE_BEGINNING:
            recent = checkout.authors(since)[0]
            former = [author for author in authors if author not in recent]
            former = former[: max(0, MAX_AUTHORS - len(recent))]
            source |= {"authors": recent, "starting_commit": since, "earlier_authors": former}
    source["commits"] = checkout.commits(since)
    source["repository"] = checkout.home()
    return {name: value for name, value in source.items() if value}


def register(portal: Portal, what: str, settings: argparse.Namespace) -> dict[str, Any]:
    """Register one artifact version and return it; the same again is the same."""
    thing = described(what, settings)
    version = version_of(settings)
    known = portal.get(
        f"{portal.project}artifact-versions/", artifact=thing["artifact"], version=version
    )
    for found in known["results"]:
        if found["digest"] == thing["digest"]:  # who wrote it was said then
            portal.voice.say(f"{found['artifact']} {version} was registered before.")
            return dict(found)
    body = {**thing, "version": version, "source": source_of(portal, thing["artifact"], settings)}
    try:
        made = portal.post(f"{portal.project}artifact-versions/", body)
    except Stop as stop:
        wrong = stop.problem.get("errors", {})
        if "artifact" in wrong:
            sentence = (
                f"{thing['artifact']!r} is no name for it. {stop.sentence} "
                "register --name gives another."
            )
            raise Stop(stop.status, sentence, stop.problem) from stop
        if not {"source.build_url", "source.starting_commit"} & wrong.keys():
            raise
        if "source.starting_commit" in wrong:
            recorded = stop.problem.get("starting_commit", "")
            body["source"] = source_of(portal, thing["artifact"], settings, recorded)
        if "source.build_url" in wrong:
            portal.voice.warn(f"The build's address is left out: {stop.sentence}")
            del body["source"]["build_url"]
        made = portal.post(f"{portal.project}artifact-versions/", body)
    count = len(made["source"]["authors"])
    authors = "1 author" if count == 1 else f"{count} authors"
    portal.voice.say(
        f"Registered {made['artifact']} {version} as {made['digest'][:19]}…, {authors}."
    )
    return dict(made)
