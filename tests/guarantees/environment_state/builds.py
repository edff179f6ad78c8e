"""Releases whose digests and commits end with the number of their build."""

from releases.actions.create_release import create_release
from tests import factories
from tests.guarantees.environment_state.oracle import MODEL, Contents


def build_digest(name: str, build: int) -> str:
    return f"{factories.digest(f'{name} {build}')[:-4]}{build:04}"


def parse_build(digest_or_commit: str) -> int:
    return int(digest_or_commit[-4:])


def register_release(project, build: int, contents: Contents, *, by):
    """Release a new commit. An artifact with an earlier build's number keeps that digest."""
    label, versions = f"1.{build}.0", []
    for name, origin in contents.items():
        fields = {
            "digest": build_digest(name, origin),
            "commit": build_digest("commit", build)[-40:],
            "repository": "https://git.example.com/payments",
        }
        if name == MODEL:
            fields |= {"kind": "model", "uri": f"s3://models/{name}/{origin}/"}
        versions.append(factories.version(project, name, label, **fields, by=by).pk)
    return create_release(project, version=label, artifact_versions=versions, by=by)
