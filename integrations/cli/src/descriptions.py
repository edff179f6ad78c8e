"""Describing what a reference stands for: an image, buildx metadata, a wheel or another file."""

from __future__ import annotations

import argparse
import json
import os
import re
from typing import Any

from integrations.cli.src.definitions import DEFINED_KINDS, describe_definition
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import read_bytes
from integrations.cli.src.folders import hash_folder
from integrations.cli.src.output import Console
from integrations.cli.src.registered_folders import describe_folder

MAX_METADATA_BYTES = 64 * 1024 * 1024
"""Metadata can include the full provenance of every target."""
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_IMAGE = re.compile(r"(?P<uri>[^@\s]+?)(:[\w][\w.-]{0,127})?@(?P<digest>sha256:[0-9a-f]{64})")
_TAGGED_IMAGE = re.compile(r"(?P<uri>[^@\s]*/[^@\s:]+):[\w][\w.-]{0,127}")
_BUILDX_KEY = re.compile(r"containerimage\.|buildx\.build\.")
# packaging.python.org, "Binary distribution format": name-version[-build]-python-abi-platform.whl
_WHEEL = re.compile(
    r"(?P<name>[\w.]+)-(?P<version>\d[\w.!+]*)(-\d[\w.]*)?-(?P<tags>[\w.]+-[\w.]+-[\w.]+)\.whl"
)
_FILE_VERSION = re.compile(
    r"(?:[-_]|(?<!\d)\.)(v?\d+(?:\.\d+)+"
    r"(?:[-.~]?(?:(?:alpha|beta|pre|rc|dev|post|snapshot|final|release)(?:\.?\d+)?|[abm]\d+))*"
    r"(?:-\d+(?!\.\d))?(?:[-+]g?[0-9a-f]{7,40}|\+[a-z0-9]+(?:\.\d+)*)?"  # a revision or build
    r"|(?=[a-f]*\d)[0-9a-f]{7,40})(?=$|[-_.])",  # or only a commit
    re.IGNORECASE,
)


def describe_artifacts(
    reference: str, args: argparse.Namespace, console: Console
) -> list[dict[str, Any]]:
    """Return the name, kind, digest and URI of each artifact. Only bake metadata has several.

    An image with only a tag has no digest. The server resolves it on registration.
    """
    exclude = getattr(args, "exclude", [])
    if exclude and not os.path.isdir(reference):
        raise CommandError(EXIT_USAGE, f"--exclude applies only to a folder, not to {reference}.")
    if args.kind in DEFINED_KINDS:
        return [describe_definition(reference, args)]
    targets = read_buildx_targets(reference) if os.path.isfile(reference) else None
    if targets is not None:
        descriptions = describe_buildx_images(reference, targets, args.bake_target, console)
    elif os.path.isfile(reference):
        descriptions = [describe_file(reference, args.kind)]
    elif os.path.isdir(reference) and args.name and (files := hash_folder(reference, exclude)):
        descriptions = [describe_folder(files, exclude, console)]
    else:
        descriptions = [describe_reference(reference, args.name)]
    if args.name:
        require_single_artifact(descriptions, "--name")
        descriptions[0].pop("file_name", None)
        descriptions[0]["artifact"] = args.name
    return [{**item, "kind": args.kind or item["kind"]} for item in descriptions]


def describe_reference(reference: str, name: str) -> dict[str, Any]:
    if match := _IMAGE.fullmatch(reference):
        return describe_image(match["uri"], match["digest"])
    if match := _TAGGED_IMAGE.fullmatch(reference):
        kind = "chart" if reference.startswith("oci://") else "image"
        return {"artifact": match["uri"].rpartition("/")[2], "kind": kind, "uri": reference}
    if _DIGEST.fullmatch(reference) and name:
        return {"artifact": name, "kind": "image", "digest": reference}
    raise CommandError(
        EXIT_USAGE,
        f"{reference} is not a file or an image with a digest "
        "(registry.example.com/api@sha256:…). Push the image first, then get the digest from "
        "the registry or from docker buildx --metadata-file. For a folder, use register --name.",
    )


def require_single_artifact(descriptions: list[dict[str, Any]], option: str) -> None:
    """Reject an option that applies to one artifact if there are several."""
    if len(descriptions) > 1:
        names = ", ".join(item["artifact"] for item in descriptions)
        raise CommandError(
            EXIT_USAGE,
            f"{option} applies to one image, but the file lists {names}. Select one with "
            "--bake-target in register or verify.",
        )


def describe_image(uri: str, digest: str) -> dict[str, Any]:
    """Describe an image. Its name is the last segment of its URI."""
    return {"artifact": uri.rpartition("/")[2], "kind": "image", "digest": digest, "uri": uri}


def read_buildx_targets(path: str) -> dict[str, Any] | None:
    """Return the results in a buildx ``--metadata-file`` by bake target; None for other files.

    The result of ``buildx build`` has an empty target name.
    """
    start = read_bytes(path, 4096).replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xff\xfe \t\r\n")
    if not start.startswith(b"{") and not path.endswith(".json"):
        return None
    try:
        metadata = json.loads(read_bytes(path, MAX_METADATA_BYTES))  # also reads UTF-16
    except (ValueError, RecursionError) as error:
        if not start or re.search(f'"({_BUILDX_KEY.pattern})', start.decode("latin-1")):
            raise CommandError(
                EXIT_USAGE,
                f"{path} is empty or damaged buildx metadata: {error}. Run the build again.",
            ) from error
        return None
    if not isinstance(metadata, dict):
        return None
    targets = {
        name: result
        for name, result in metadata.items()
        if isinstance(result, dict) and any(map(_BUILDX_KEY.match, result))
    }
    return targets or ({"": metadata} if any(map(_BUILDX_KEY.match, metadata)) else None)


def describe_buildx_images(
    path: str, targets: dict[str, Any], selected: str, console: Console
) -> list[dict[str, Any]]:
    """Describe the image of the selected target, or of each target that produced one."""
    if selected and selected not in targets:
        names = ", ".join(targets) or "none"
        raise CommandError(EXIT_USAGE, f"{path} has no bake target {selected}. It has: {names}.")
    images: dict[str, dict[str, Any]] = {}
    for target in [selected] if selected else sorted(targets):
        digest, tags = map(targets[target].get, ("containerimage.digest", "image.name"))
        if digest is None and tags is None and target:
            console.warn(f"Skipping the bake target {target}, which produced no image.")
            continue
        match = _IMAGE.fullmatch(f"{str(tags or '').partition(',')[0].strip()}@{digest}")
        if match is None:
            raise CommandError(
                EXIT_USAGE,
                f"{path} has no valid image name and digest{target and f' for {target}'}. Build "
                "with a tag and --push.",
            )
        image = describe_image(match["uri"], match["digest"])
        if images.setdefault(image["artifact"], image)["digest"] != digest:
            raise CommandError(
                EXIT_USAGE,
                f"{path} lists different images named {image['artifact']}. Register each with "
                f"--bake-target and --name, such as --bake-target {target} --name {target}.",
            )
    if not images:
        raise CommandError(EXIT_USAGE, f"{path} lists no image. Build with a tag and --push.")
    return list(images.values())


def parse_wheel_name(path: str) -> tuple[str, str]:
    """Return a wheel's artifact name and version, or empty strings for another file.

    The wheels of a matrix build differ only in their tags, so these stay in the name.
    """
    match = _WHEEL.fullmatch(os.path.basename(path))
    if match is None:
        return "", ""
    name = re.sub(r"[_.]+", "-", match["name"]).lower()
    is_universal = match["tags"] in ("py3-none-any", "py2.py3-none-any")
    return name if is_universal else f"{name}-{match['tags']}", match["version"]


def parse_file_name(path: str) -> tuple[str, str]:
    """Return a file's artifact name and version, or empty strings if its name has no version.

    The extension and platform stay in the name, because one build can have several.
    """
    name = os.path.basename(path)
    matches = list(_FILE_VERSION.finditer(name, 1))
    if name.endswith(".whl") or not matches:
        return parse_wheel_name(name)
    match = max(matches, key=lambda match: match[1].count("."))
    return name[: match.start()] + name[match.end() :], match[1]


def describe_file(path: str, chosen_kind: str = "") -> dict[str, Any]:
    """Describe a file by its SHA-256 digest. If its name has a version, it also has ``file_name``.

    Other kinds than packages and files keep the name, which bindings and the model inventory refer to.
    """
    from hashlib import sha256

    hasher = sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            hasher.update(block)
    kind = "package" if path.endswith((".whl", ".tar.gz", ".deb", ".rpm", ".jar")) else "file"
    parse = parse_file_name if (chosen_kind or kind) in ("package", "file") else parse_wheel_name
    file_name, name = os.path.basename(path), parse(path)[0]
    description = {"artifact": file_name, "kind": kind, "digest": f"sha256:{hasher.hexdigest()}"}
    return {**description, "artifact": name, "file_name": file_name} if name else description
