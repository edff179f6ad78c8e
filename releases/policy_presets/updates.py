"""Offer a policy the changes that its preset has had since. Stored policies never change by themselves."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from releases.policy_presets import get_policy_presets

_FORMER_SCOPE: Final = {"kinds": ["image"]}
"""Until 0.4.0, the presets' test and vulnerability gates applied only to images."""


def get_preset_update(document: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the document brought up to date, or None if it is.

    A policy does not record its preset. An unedited one gets the whole update. In any other, gates are
    recognized one by one, and all edits are kept.
    """
    order = (
        {"requires": document["requires"]} if "requires" in document else {}
    )  # from the setup wizard
    for name, preset in get_policy_presets().items():
        current = preset["document"] | order
        if document != current and any(
            document == row | order for row in list_former_documents(name)
        ):
            return dict(current)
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


def list_former_documents(name: str) -> list[dict[str, Any]]:
    """Return a preset's document as version 0.5.0 installed it, and as earlier releases did."""
    file = Path(__file__).parent / "former" / f"{name}.json"
    document = (
        json.loads(file.read_bytes()) if file.exists() else get_policy_presets()[name]["document"]
    )
    return [document, get_former_document(document)]


def get_former_document(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a preset's document as earlier releases installed it."""
    gates = [
        gate | {"applies_to": _FORMER_SCOPE} if _was_widened(gate) else gate
        for gate in document["gates"]
    ]
    former = {key: value for key, value in document.items() if key != "rollback"}
    if document["separation_of_duties"].get("second_approver"):
        former["separation_of_duties"] = {"unknown_authors": "allow"}
    return {**former, "gates": gates}


def _was_widened(gate: Mapping[str, Any]) -> bool:
    return "image" in gate.get("applies_to", {}).get("kinds", ())
