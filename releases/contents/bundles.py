"""Bundles: releases that contain both images and models."""

from collections.abc import Iterable

from catalog.models import ArtifactKind, ArtifactVersion


def describe_bundle(versions: Iterable[ArtifactVersion]) -> str:
    """Describe a release that has images and models; return an empty string for any other.

    A bundle is an ordinary release: it has one approval statement, gates check each item they apply
    to, and a deployment rolls back if any item fails.
    """
    kinds = [version.artifact.kind for version in versions]
    images, models = kinds.count(ArtifactKind.IMAGE), kinds.count(ArtifactKind.MODEL)
    if not images or not models:
        return ""
    return (
        f"Bundle of {_format_count(images, 'image')} and {_format_count(models, 'model')}, requested, "
        "approved and deployed together. If all of them are bound to the target, either all are "
        "deployed or none."
    )


def _format_count(count: int, noun: str) -> str:
    return f"one {noun}" if count == 1 else f"{count} {noun}s"
