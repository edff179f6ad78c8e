"""Forms for approval rules, and for the changes that need no approval."""

from typing import Any, Final

from django import forms
from django.utils.text import slugify

from catalog.models import ArtifactKind, RiskTier, Role
from catalog.permissions import Permission
from common.forms.lists import ListField
from common.forms.numbers import NumberField
from releases.forms.policies import make_unique_name
from releases.forms.policy_draft import APPROVAL_SCOPES, get_rule_list, get_rule_title
from releases.forms.policy_rules.base import Path, RuleForm, build_checkboxes
from releases.forms.policy_rules.fields import ArtifactsField, PathsField, TeamsField
from releases.policy.document.conditions import CONFIGURATION_KIND
from releases.policy_names.recent_builds import RecentBuilds

MAX_REQUIRED_APPROVALS: Final = 20
MAX_CHANGED_ARTIFACTS: Final = 200
VERSION_INCREASES: Final = (
    ("", "No limit"),
    ("patch", "Patch (1.4.1 to 1.4.2)"),
    ("minor", "Minor (1.4.1 to 1.5.0)"),
    ("major", "Major (1.4.1 to 2.0.0)"),
)


class ApprovalRuleForm(RuleForm):
    def __init__(
        self, data: Any, document: dict[str, Any], path: Path, builds: RecentBuilds
    ) -> None:
        super().__init__(data, document, path, builds)
        self.scope = str(path[0])
        self.heading = "Approval rule"
        if self.scope != "approvals":
            self.heading += f" for {APPROVAL_SCOPES[self.scope]}"
        roles = [
            (role.slug, role.title)
            for role in Role.objects.all()
            if Permission.APPROVE_CHANGE.codename in role.permissions
            or role.slug in self.rule.get("roles", ())
        ]
        self.add(forms.CharField(label="Title", required="name" not in self.rule), "title")
        self.add(build_checkboxes("Roles that can approve", roles), "roles")
        self.add(
            NumberField(label="Approvals required", min_value=1, max_value=MAX_REQUIRED_APPROVALS),
            "required",
        )
        if self.scope != "rollback":
            self._add_condition()
        is_used = self.rule.keys() & {"teams", "users", "model_risk_tiers"}
        self.start_section("" if is_used else "Teams, users and risk tiers")
        self.add(TeamsField(label="Teams"), "teams")
        self.add(ListField(label="Usernames"), "users")
        self.add(
            build_checkboxes("Only for models in these risk tiers", RiskTier.choices),
            "model_risk_tiers",
        )

    def _add_condition(self) -> None:
        kinds = [*ArtifactKind.choices, (CONFIGURATION_KIND, "Configuration")]
        hint = "One matching condition is enough. A rule without conditions always applies."
        self.add(build_checkboxes("When one of these changes", kinds, hint), "when", "kinds")
        hint = "For example: api, credit-*"
        field = ArtifactsField(self.builds, label="When these artifacts change", help_text=hint)
        self.add(field, "when", "artifacts")
        hint = "For example: migrations/**, *.sql"
        self.add(PathsField(label="When these paths change", help_text=hint), "when", "paths")
        if gates := _list_gates(self.document):
            self.add(
                build_checkboxes("When one of these gates warns or is waived", gates),
                "when",
                "gates",
            )

    def apply_changes(self) -> None:
        super().apply_changes()
        if "name" not in self.rule:
            name = slugify(self.rule["title"].replace("_", " "))[:50].strip("-") or "approval"
            self.rule["name"] = make_unique_name(name, get_rule_list(self.document, self.scope))


class StandardChangesForm(RuleForm):
    heading = "Standard changes"

    def __init__(self, data: Any, document: dict[str, Any], builds: RecentBuilds) -> None:
        super().__init__(data, {"standard": {}, **document}, ("standard",), builds)
        hint = (
            "A promotion that meets every condition on this form needs no approval, unless a rule's "
            "condition matches. Without any condition, no change is standard."
        )
        self.add(build_checkboxes("Required gates", _list_gates(document), hint), "checked_by")
        field = build_checkboxes("Only these kinds may change", ArtifactKind.choices)
        self.add(field, "touches", "kinds")
        hint = "For example: api, credit-*"
        field = ArtifactsField(builds, label="Only these artifacts may change", help_text=hint)
        self.add(field, "touches", "artifacts")
        field = NumberField(
            label="Maximum number of changed artifacts",
            required=False,
            min_value=1,
            max_value=MAX_CHANGED_ARTIFACTS,
        )
        self.add(field, "max_artifacts")
        field = forms.ChoiceField(
            label="Largest version increase", choices=VERSION_INCREASES, required=False
        )
        self.add(field, "largest_jump")
        field = build_checkboxes("Only in projects of these risk tiers", RiskTier.choices)
        self.add(field, "risk_tiers")

    def apply_changes(self) -> None:
        super().apply_changes()
        if not self.rule:
            del self.document["standard"]


def _list_gates(document: dict[str, Any]) -> list[tuple[str, str]]:
    return [(gate["name"], get_rule_title(gate)) for gate in document["gates"]]
