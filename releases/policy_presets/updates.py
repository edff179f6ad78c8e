"""Offer a policy the changes that its preset has had since. Stored policies never change by themselves."""

import json
from collections.abc import Mapping
from copy import deepcopy
from pathlib import Path
from typing import Any, Final

from catalog.roles import ON_CALL_ROLE
from releases.policy_presets import get_policy_presets

_FORMER_SCOPE: Final = {"kinds": ["image"]}
"""Until 0.4.0, the presets' test and vulnerability gates applied only to images."""
_FORMER_TEST_ADVICE: Final = "Upload a JUnit report of the whole suite in which every test passed."
"""The advice of the presets' test gates until 0.6.0."""


def get_preset_update(document: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the document brought up to date, or None if it is.

    A policy does not record its preset. An unedited one gets the whole update. In any other, gates are
    recognized one by one, and all edits are kept.
    """
    for name, preset in get_policy_presets().items():
        choices = _get_wizard_choices(document, preset["document"])
        current = _add_comparison_options(preset["document"] | choices, preset["document"])
        if "gates" in choices:
            _update_test_advice(current)
        former = [row | choices for row in list_former_documents(name)]
        if document != current and document in former:
            return current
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
    if gates == document["gates"]:
        return None
    updated = deepcopy({**document, "gates": gates})
    _update_test_advice(updated)
    return updated


def _get_wizard_choices(document: Mapping[str, Any], preset: Mapping[str, Any]) -> dict[str, Any]:
    """Return what the setup wizard changes in a preset: the promotion order and the model metrics."""
    choices = {"requires": document["requires"]} if "requires" in document else {}
    ours, theirs = _list_fixed_gates(document), _list_fixed_gates(preset)
    former = _list_fixed_gates(_get_document_of_0_6(preset))
    if ours in (theirs, former) and theirs != preset["gates"]:
        choices["gates"] = document["gates"]
    return choices


def _list_fixed_gates(document: Mapping[str, Any]) -> list[Any]:
    """Return the gates that the setup wizard does not change."""
    return [gate for gate in document["gates"] if "compare" not in gate]


def _add_comparison_options(
    document: Mapping[str, Any], preset: Mapping[str, Any]
) -> dict[str, Any]:
    """The project's metrics stay, but their gates get the option that the preset has had since 0.7.0."""
    updated = deepcopy(dict(document))
    if any("not_comparable" in gate.get("compare", {}) for gate in preset["gates"]):
        for gate in (row for row in updated["gates"] if "compare" in row):
            gate["compare"].setdefault("not_comparable", "warn")
    return updated


def _update_test_advice(document: dict[str, Any]) -> None:
    """Replace the presets' former advice, which they all shared, with the current one."""
    gates = get_policy_presets()["small-team"]["document"]["gates"]
    [advice] = (gate["satisfied_by"] for gate in gates if gate.get("evidence") == "junit")
    for gate in document["gates"]:
        if gate.get("satisfied_by") == _FORMER_TEST_ADVICE:
            gate["satisfied_by"] = advice


def list_former_documents(name: str) -> list[dict[str, Any]]:
    """Return a preset's document as each earlier release installed it, newest first."""
    documents = [_get_document_of_0_6(get_policy_presets()[name]["document"])]
    file = Path(__file__).parent / "former" / f"{name}.json"
    if file.exists():
        documents.append(json.loads(file.read_bytes()))
    return [*documents, get_former_document(documents[-1])]


def _get_document_of_0_6(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a preset's document as version 0.6.0 installed it."""
    former = deepcopy(dict(document))
    if former.get("emergency") == {"skip_prerequisites": True}:
        del former["emergency"]
    for gate in former["gates"]:
        gate.get("compare", {}).pop("not_comparable", None)
        if gate.get("evidence") == "junit":
            gate["satisfied_by"] = _FORMER_TEST_ADVICE
    rollback = former.get("rollback", {})
    rollback.pop("immediate", None)
    for rule in rollback.get("approvals", ()):
        rule["roles"] = [role for role in rule["roles"] if role != ON_CALL_ROLE]
    return former


def get_former_document(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a preset's document as version 0.4.0 and earlier installed it."""
    document = _get_document_of_0_6(document)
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
