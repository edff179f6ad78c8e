"""Offer a policy the changes that its preset has had since. Stored policies never change by themselves."""

from collections.abc import Mapping
from typing import Any, Final

from releases.policy_presets import get_policy_presets

_FORMER_SCOPE: Final = {"kinds": ["image"]}
"""Until 0.4.0, the presets' test and vulnerability gates applied only to images."""


def get_preset_update(document: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the document with its preset gates brought up to date, or None if they are.

    A policy does not record its preset, so gates are recognized one by one. All other edits are kept.
    """
    scopes = {
        (gate["name"], gate.get("evidence")): gate["applies_to"]
        for preset in get_policy_presets().values()
        for gate in preset["document"]["gates"]
        if _was_widened(gate)
    }
    gates = [
        gate | {"applies_to": scopes.get((gate["name"], gate.get("evidence")), _FORMER_SCOPE)}
        if gate.get("applies_to") == _FORMER_SCOPE
        else gate
        for gate in document["gates"]
    ]
    return {**document, "gates": gates} if gates != document["gates"] else None


def get_former_document(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a preset's document as earlier releases installed it."""
    gates = [
        gate | {"applies_to": _FORMER_SCOPE} if _was_widened(gate) else gate
        for gate in document["gates"]
    ]
    return {**document, "gates": gates}


def _was_widened(gate: Mapping[str, Any]) -> bool:
    return "image" in gate.get("applies_to", {}).get("kinds", ())
