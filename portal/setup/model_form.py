"""The wizard's questions about one model."""

from typing import Any
from urllib.parse import quote, unquote

from django import forms

from catalog.artifacts.unmatched_authors import UnmatchedAuthor, find_unmatched_authors
from catalog.models import IdentityKind, Invitation, RiskTier, User
from catalog.permissions import GlobalPermission, has_global_permission
from common.forms.lists import ListField
from common.forms.numbers import NumberField
from models_registry.display.metric_names import get_metric_direction
from models_registry.models import RegisteredModel
from portal.setup.assignments import OWNER, TRAINER
from portal.setup.imports import list_importable_targets
from portal.setup.model_references import build_references_field, find_references
from portal.setup.model_scores import load_current_scores
from portal.setup.project_policies import Document, find_metric_gate, list_metric_gates
from portal.setup.state import SetupState
from releases.forms.policy_rules.fields import (
    DecimalTextField,
    RelativeToleranceField,
    ToleranceField,
    check_scale,
)
from releases.forms.policy_rules.gates import DIRECTIONS, FLOOR_HELP
from releases.model_review.imported_metrics import list_metric_names
from releases.models.model_subscription import DEFAULT_PAUSE_SECONDS, MAX_PAUSE_SECONDS
from releases.policy.editors import can_edit_policy

METRIC_FIELDS = (
    "metric",
    "greater_is_better",
    "threshold",
    "min_absolute_change",
    "min_relative_change",
)
_TOLERANCE = "-0.02"


class ModelSetupForm(forms.Form):
    def __init__(self, state: SetupState, model: RegisteredModel, data: Any = None) -> None:
        super().__init__(data)
        self.state, self.model = state, model
        self.subscription = getattr(model, "subscription", None)
        self.people = _list_people(state)
        self.fields["model"] = forms.ChoiceField(
            choices=[(model.pk, model.name)], initial=model.pk, widget=forms.HiddenInput
        )
        versions = state.own_policies.values()
        if all(can_edit_policy(state.caller, row.policy) for row in versions):
            for version in versions:  # the last environment supplies the initial values
                self._add_policy_fields(version.document)
        self._add_record_fields()
        self._add_trainer_fields()
        self.references = {row.label: row for row in find_references(state.targets, model)}
        if self.references:
            self.fields["references"] = build_references_field(self.references)
        self._add_import_field()
        self.fields["is_automatic"] = forms.BooleanField(
            label="Request new versions automatically",
            required=False,
            initial=self.subscription.is_active if self.subscription else not state.has_deployments,
            help_text="Starts with the newest version, and turns on automatic promotion between the "
            "environments. Gates and approvals still apply. After you save, add the line shown "
            "here to your training script. Without it, two people review each version.",
        )
        self.fields["pause_seconds"] = NumberField(
            label="Pause before a request, in seconds",
            required=False,
            min_value=1,
            max_value=MAX_PAUSE_SECONDS,
            initial=self.subscription.pause_seconds if self.subscription else DEFAULT_PAUSE_SECONDS,
            help_text="After this time without a new version, only the best one is requested. Make it "
            "longer than one trial of your sweeps. Leave it empty to request every version.",
        )

    def _add_policy_fields(self, document: Document) -> None:
        if list_metric_gates(document):
            current = find_metric_gate(document, self.model.artifact.name)["compare"]["metrics"][0]
            names = list_metric_names(self.model.versions.all())
            if self.subscription:
                self.initial |= current
                names = list(dict.fromkeys([*names, current["metric"]]))
            else:
                # An absolute tolerance suits only the metric that it was chosen for.
                self.initial["min_relative_change"] = current.get("min_relative_change", _TOLERANCE)
            scores = self._scores = load_current_scores(self.state, self.model)
            self.fields |= {
                "metric": forms.ChoiceField(
                    choices=[(name, scores.describe(name)) for name in names],
                    help_text=f"With the scores of {scores.origin}.",
                )
                if names
                else forms.CharField(
                    max_length=250,
                    help_text="This model has no metrics yet. Enter the one that you will log.",
                ),
                "greater_is_better": forms.NullBooleanField(
                    label="Direction",
                    widget=forms.Select(
                        choices=[("", "Detect from the metric's name"), *DIRECTIONS]
                    ),
                ),
                "threshold": DecimalTextField(label="Floor", required=True, help_text=FLOOR_HELP),
                "min_relative_change": RelativeToleranceField(
                    help_text="How much worse than the deployed version it may be, such as 2% or 0.02.",
                ),
                "min_absolute_change": ToleranceField(
                    label="Absolute tolerance", help_text="The same limit, in the metric's unit."
                ),
            }
        for gate in (gate for gate in document["gates"] if "fairness" in gate):
            self.fields["attributes"] = ListField(
                allows_spaces=True,
                label="Fairness attributes",
                required=True,
                initial=gate["fairness"].get("attributes"),
                help_text="The groups that your fairness report compares. For example: sex, age",
            )

    def _add_import_field(self) -> None:
        if list_importable_targets(self.state):
            self.fields["imports"] = forms.BooleanField(
                label="Import what already runs",
                required=False,
                initial=True,
                help_text="Requests approval for what the Import step lists. Nothing in the cluster changes.",
            )

    def _add_record_fields(self) -> None:
        record = self.model.artifact.inventory_model
        owner = self.state.find_assignee(OWNER, self.model.artifact.name) or record.owner
        self.fields["purpose"] = forms.CharField(
            max_length=2000,
            initial=record.purpose or self.model.description,
            help_text=f"What {self.model.name} is used for. Reviewers read this first.",
            widget=forms.Textarea({"rows": 2}),
        )
        self.fields["owner"] = self._build_person_field("Owner", owner)
        self.fields["risk_tier"] = forms.ChoiceField(
            choices=RiskTier.choices,
            initial=record.risk_tier,
            help_text="Lowering it needs a second person.",
        )

    def _add_trainer_fields(self) -> None:
        if not has_global_permission(self.state.caller, GlobalPermission.MANAGE_USERS):
            return
        for author in find_unmatched_trainers(self.state):
            self.fields[f"{TRAINER}:{quote(author.value)}"] = self._build_person_field(
                f"Who trains as {author.value}?",
                self.state.find_assignee(TRAINER, author.value),
                required=False,
                help_text="They cannot approve these models. The match applies in all projects, so "
                "leave it empty for a shared name such as root or airflow.",
            )

    def _build_person_field(
        self, label: str, initial: User | Invitation | None, **options: Any
    ) -> forms.Field:
        choices = [
            (key, row.display_name if isinstance(row, User) else f"{row.email} (invited)")
            for key, row in self.people.items()
        ]
        return forms.TypedChoiceField(
            label=label,
            choices=[("", "Choose a person"), *choices],
            coerce=self.people.get,
            initial=initial and _get_key(initial),
            **options,
        )

    def clean(self) -> None:
        fields = self.cleaned_data
        if "metric" in fields and fields["greater_is_better"] is None:
            fields["greater_is_better"] = get_metric_direction(fields["metric"], {})
            if fields["greater_is_better"] is None:
                self.add_error(
                    "greater_is_better", f"Choose whether a higher {fields['metric']} is better."
                )
        if "metric" in fields:
            rows = self._scores.measures.get((fields["metric"], ""))
            check_scale(self, "threshold", fields["metric"], (row.value for row in rows))
        fields["model"] = self.model
        fields["changes_policy"] = not self.subscription or bool(
            {*METRIC_FIELDS, "attributes"}.intersection(self.changed_data)
        )
        fields["references"] = [self.references[key] for key in fields.get("references", ())]
        fields["trainers"] = {
            unquote(name.partition(":")[2]): person
            for name, person in fields.items()
            if name.startswith(f"{TRAINER}:") and person
        }


def find_unmatched_trainers(state: SetupState) -> list[UnmatchedAuthor]:
    return [row for row in find_unmatched_authors(state.project) if row.kind == IdentityKind.MLFLOW]


def _get_key(person: User | Invitation) -> str:
    """An address stays a valid choice if its invitation is accepted while the form is open."""
    return person.email.lower() or str(person.pk)


def _list_people(state: SetupState) -> dict[str, User | Invitation]:
    members = User.objects.filter(pk__in=set().union(*state.users_by_role.values()))
    people: list[User | Invitation] = [*members.order_by("username")]
    people += [row for row in state.invitations if row.invited_by_id == state.caller.pk]
    return {_get_key(person): person for person in people}
