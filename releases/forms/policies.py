"""What people type about policies."""

import io
import json
from collections.abc import Mapping, Sequence
from itertools import count, groupby
from pathlib import Path
from typing import Any, Final

from django import forms
from django.db.models import QuerySet

from catalog.errors import InvalidInput
from catalog.models import Environment, Role
from catalog.permissions import Permission
from releases.forms.policy_draft import SIGNED, rule_of
from releases.forms.policy_times import TimesForm
from releases.models import PolicyVersion
from releases.parsers.errors import EvidenceRejected
from releases.parsers.known import kinds_to_send
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json
from releases.policy_document.in_words import laid_out
from releases.policy_presets import known_presets

LONGEST_DOCUMENT: Final = 200_000
"""Characters: more than fifty gates with long texts take."""

MOST_SIGNERS: Final = 20
STARTING_DOCUMENT: Final = Path(__file__).parent.parent / "starting_policy.json"


def pretty(document: Any) -> str:
    """Return the document as people edit it."""
    return json.dumps(laid_out(document), indent=2, ensure_ascii=False)


class NewPolicyForm(forms.Form):
    """A new policy, without a version yet."""

    name = forms.CharField(
        label="Name", max_length=63, help_text="Lower-case letters, digits and hyphens. It stays."
    )
    title = forms.CharField(label="Title", max_length=100)
    begins_with = forms.ChoiceField(
        label="Begin with",
        required=False,
        choices=lambda: [
            ("", "An example with tests and two functions"),
            *((name, each["title"]) for name, each in known_presets().items()),
        ],
        help_text="Its first version; you change it before it is published. None of them is legal advice.",
    )


class DocumentForm(forms.Form):
    """A policy document as JSON."""

    document = forms.CharField(
        label="Document",
        strip=False,
        max_length=LONGEST_DOCUMENT,
        widget=forms.Textarea(
            attrs={"rows": 32, "class": "gh-mono gh-editor", "spellcheck": "false", "wrap": "off"}
        ),
    )

    def clean(self) -> None:
        """Take into the document what was changed in the form beside it."""
        document = self.cleaned_data.get("document")
        if isinstance(document, dict):
            try:
                self.cleaned_data["document"] = TimesForm(self.data).put_into(document)
            except InvalidInput as error:
                raise forms.ValidationError(error.sentence) from None

    def clean_document(self) -> Any:
        """Return the document; what is no JSON is said with line and column."""
        raw = self.cleaned_data["document"].encode(errors="replace")
        try:
            return read_json(io.BytesIO(raw), limit=4 * LONGEST_DOCUMENT)
        except EvidenceRejected as error:
            raise forms.ValidationError(
                "$: " + str(error).replace("The report", "The document")
            ) from None


def with_preset(document: Any, asked: str, written: Mapping[str, str]) -> tuple[Any, str]:
    """Return the document with one more gate, and what that gate wants.

    Args:
        asked: kind and name of the preset, as its button sends them.
        written: what was filled in, by the names of the fields.

    Raises:
        InvalidInput: there is no such preset, or a number is none.
    """
    kind, _, name = asked.partition(":")
    preset = next((each for each in presets_of(kind) if each.name == name), None)
    if preset is None or not isinstance(document, dict):
        raise InvalidInput("There is no such gate to pick, or the document is no JSON object.")
    values = {place: written.get(f"{asked}:{place}", "") for place in preset.asks}
    try:
        gate = preset.gate(kind, values)
    except ValueError as error:
        raise InvalidInput(str(error)) from None
    gates = _listed(document, "gates")
    gate["name"] = _free(preset.name, gates)
    return {**document, "gates": [*gates, gate]}, str(gate["title"])


def signing_roles() -> list[Role]:
    """Return the roles whose holders may sign."""
    return [
        role
        for role in Role.objects.all()
        if Permission.APPROVE_CHANGE.codename in role.permissions
    ]


def with_signers(document: Any, written: Mapping[str, str]) -> tuple[Any, str]:
    """Return the document with one more function that signs, and what that is.

    Args:
        document: as it is written now.
        written: ``signer``, a role; ``signers``, how many people; ``signed``, one of ``SIGNED``.

    Raises:
        InvalidInput: one of them is none, or the document is no object.
    """
    role = next((each for each in signing_roles() if each.slug == written.get("signer")), None)
    number, signed = written.get("signers", ""), written.get("signed", "")
    is_number = number.isascii() and number.isdecimal() and 1 <= int(number[:3]) <= MOST_SIGNERS
    if role is None or signed not in SIGNED or not is_number or not isinstance(document, dict):
        raise InvalidInput(
            f"Choose a role, 1 to {MOST_SIGNERS} people and what they sign; the document is a JSON object."
        )
    inner = document if signed == "approvals" else document.get(signed)
    inner = inner if isinstance(inner, dict) else {}
    rules = _listed(inner, "approvals")
    rule = {
        "name": _free(role.slug, rules),
        "title": role.title,
        "roles": [role.slug],
        "required": int(number),
    }
    changed = {**inner, "approvals": [*rules, rule]}
    whole = changed if signed == "approvals" else {**document, signed: changed}
    return whole, f"{role.title} signs {SIGNED[signed]}"


def _listed(document: Mapping[str, Any], name: str) -> list[Any]:
    found = document.get(name)
    return found if isinstance(found, list) else []


def _free(name: str, others: Sequence[Any]) -> str:
    """Return the name, with a number if another one has it."""
    taken = {each.get("name") for each in others if isinstance(each, dict)}
    numbered = (f"{name}-{number}" for number in count(2))
    return name if name not in taken else next(each for each in numbered if each not in taken)


def presets_of(kind: str) -> Sequence[Preset]:
    """Return the presets of a kind that can be sent; none of any other."""
    return next((each.presets for each in kinds_to_send() if each.kind == kind), ())


def presets_to_pick() -> list[dict[str, Any]]:
    """Return every kind that has presets, with the fields of each and the rule that it becomes."""
    return [
        {
            "kind": kind.kind,
            "title": kind.title,
            "presets": [
                {
                    "key": f"{kind.kind}:{preset.name}",
                    "title": preset.in_words(),
                    "rule": rule_of(preset.gate(kind.kind, {})),
                    "fields": [
                        {
                            "name": f"{kind.kind}:{preset.name}:{place}",
                            "label": place.replace("_", " "),
                            "value": ", ".join(value) if isinstance(value, tuple) else value,
                            "is_number": isinstance(value, int),
                        }
                        for place, value in preset.asks.items()
                    ],
                }
                for preset in kind.presets
            ],
        }
        for kind in kinds_to_send()
        if kind.presets
    ]


class _NewestVersions(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    def label_from_instance(self, obj: Any) -> str:
        return f"{obj.policy.title}, version {obj.number}"


class ChoosePolicyForm(forms.Form):
    """Which policy is to hold in an environment."""

    policy_version = _NewestVersions(
        PolicyVersion.objects.none(),
        label="Policy",
        empty_label="Choose a policy",
        help_text="The newest published version of each.",
    )

    def __init__(self, data: Any = None, *, offered: "QuerySet[PolicyVersion]") -> None:
        super().__init__(data)
        field = self.fields["policy_version"]
        if isinstance(field, forms.ModelChoiceField):
            field.queryset = offered


class _Places(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    """Environments, each with its project."""

    def label_from_instance(self, environment: Any) -> str:
        """Name both."""
        return f"{environment.project.name}, {environment.name}"


class PlaceForm(forms.Form):
    """Where a policy is looked at as if it held there."""

    environment = _Places(Environment.objects.none(), empty_label="Choose …")

    def __init__(self, data: Any, *, visible: Any) -> None:
        super().__init__(data, auto_id="place_%s")
        field = self.fields["environment"]
        if isinstance(field, forms.ModelChoiceField):
            field.queryset = visible.select_related("project").order_by("project__slug", "position")


class ActivateForm(forms.Form):
    """Where a version is put in force."""

    environment = forms.ModelChoiceField(
        Environment.objects.none(), label="Environment", empty_label="Choose an environment"
    )

    def __init__(
        self,
        data: Any = None,
        *,
        visible: "QuerySet[Environment]",
        offered: "QuerySet[Environment]",
    ) -> None:
        """Offer some environments; what is visible and not offered is left to the action to refuse."""
        super().__init__(data)
        field = self.fields["environment"]
        if isinstance(field, forms.ModelChoiceField):
            places = offered.select_related("project").order_by("project__slug", "position")
            field.queryset = visible.select_related("project")
            field.choices = [
                ("", "Choose an environment"),
                *(
                    (project, [(place.pk, place.name) for place in group])
                    for project, group in groupby(places, lambda place: place.project.name)
                ),
            ]


class CompareForm(forms.Form):
    """Which two versions are compared."""

    old = forms.IntegerField(min_value=1, max_value=2**31 - 1)
    new = forms.IntegerField(min_value=1, max_value=2**31 - 1)
