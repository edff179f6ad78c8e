"""Rendered Kubernetes objects."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from common.kubernetes_yaml import InvalidYaml, load_documents

Manifest = dict[str, Any]

MAX_OBJECTS: Final = 2000
_SOURCE: Final = re.compile(r"^# Source: ([\w./@+ -]{1,200})$", re.MULTILINE)
"""The comment with which Helm starts the output of each file."""


class RenderError(Exception):
    """The input cannot be rendered. Retrying cannot help. The message contains no values."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


@dataclass(frozen=True)
class Rendering:
    """The objects of a target before and after a change, including hooks.

    Attributes:
        inputs: what was rendered, such as a chart digest or a commit. It is shown and recorded, so it
            must not contain secrets. Only a change to the objects invalidates approvals.
        with_values: renders ``after`` again with other values in place of the request's. It is used
            to find unstable fields and values that the chart ignores.
        overwritten_values: the keys of values that were set outside Gatehouse, and that the change
            would replace.
        previous_values: the values that the change replaces, if they are not the last request's.
        values: the new values, if they are not the request's.
        pin: returns values with the release's images set. Those keys do not count as changed values.
        test_images: the images that only the chart's ``helm test`` hooks use.
        new_test_images: those that the installed chart's tests do not use.
        has_generated_fields: whether ``after`` has constant text in place of random values.
        bound_values: by artifact name, the reference that a Helm value is set to, and a function that
            renders ``after`` with another one.
        warnings: what the approver needs to know about the limits of this rendering.
    """

    before: Sequence[Manifest]
    after: Sequence[Manifest]
    inputs: Mapping[str, str] = field(default_factory=dict)
    with_values: Callable[[dict[str, Any]], Sequence[Manifest]] | None = None
    overwritten_values: Sequence[str] = ()
    previous_values: dict[str, Any] | None = None
    values: dict[str, Any] | None = None
    pin: Callable[[Mapping[str, Any]], dict[str, Any]] = dict
    test_images: Sequence[str] = ()
    new_test_images: Sequence[str] = ()
    has_generated_fields: bool = False
    warnings: Sequence[str] = ()
    bound_values: Mapping[str, tuple[str, Callable[[str], Sequence[Manifest]]]] = field(
        default_factory=dict
    )


def parse_manifests(text: str | bytes) -> list[Manifest]:
    """Return the objects in a YAML stream, with lists expanded.

    Raises:
        RenderError: it is not YAML, is too large, or contains something other than objects.
    """
    try:
        manifests = list(_expand(load_documents(text)))
    except InvalidYaml as error:
        raise RenderError(f"The manifests are not valid YAML: {error}.") from None
    if not all(map(_is_object, manifests)):
        raise RenderError(
            f"A manifest{_describe_invalid_source(text)} is not a Kubernetes object. Each needs "
            "apiVersion, kind and metadata."
        )
    if len(manifests) > MAX_OBJECTS:
        raise RenderError(
            f"The manifests have {len(manifests)} objects. The limit is {MAX_OBJECTS}."
        )
    return manifests


def _expand(documents: Sequence[Any]) -> Iterator[Any]:
    for document in documents:
        # Kubernetes clients treat any object with `items` as a list, whatever its kind.
        if isinstance(document, dict) and isinstance(document.get("items"), list):
            yield from _expand(document["items"])
        else:
            yield document


def _describe_invalid_source(text: str | bytes) -> str:
    """Name the first file of Helm's output that has something other than objects."""
    _, *parts = _SOURCE.split(text if isinstance(text, str) else text.decode(errors="replace"))
    for name, content in zip(parts[::2], parts[1::2], strict=True):
        with suppress(InvalidYaml):
            if not all(map(_is_object, _expand(load_documents(content)))):
                return f" in {name}"
    return ""


def _is_object(document: Any) -> bool:
    types = {"apiVersion": str, "kind": str, "metadata": dict}
    return isinstance(document, dict) and all(
        isinstance(document.get(key), expected) for key, expected in types.items()
    )


def iter_leaves(
    node: Any, path: tuple[str | int, ...] = ()
) -> Iterator[tuple[tuple[str | int, ...], Any]]:
    """Yield the path and the value of each scalar, empty list and empty mapping."""
    if node and isinstance(node, dict | list):
        for key, child in node.items() if isinstance(node, dict) else enumerate(node):
            yield from iter_leaves(child, (*path, key))
    elif path:
        yield path, node


def format_path(path: Sequence[str | int]) -> str:
    return ".".join(map(str, path))
