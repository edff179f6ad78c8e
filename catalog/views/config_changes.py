"""Pages for configuration changes: the list and the diff."""

import re
from functools import partial
from typing import Any, Final

from django import forms
from django.contrib import messages
from django.db.models import Q
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.actions.decide_config_change import (
    MAX_COMMENT_LENGTH,
    approve_config_change,
    reject_config_change,
)
from catalog.models import ConfigChange, ConfigChangeState
from catalog.permissions import PERMISSION_LABELS, PROJECT_PERMISSIONS
from catalog.protection.activity import CREDENTIAL_ACTIVITY
from catalog.protection.confirmations import CONFIRM_ACTION
from catalog.protection.errors import ConfigChangeOutdated
from catalog.protection.reviewers import (
    can_reject,
    describe_missing_reviewer,
    find_missing_groups,
    find_reviewers,
    get_approval_denial,
)
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from catalog.zones import localize_timestamps

_LABEL_BY_CODENAME: Final = {
    permission.codename: label.capitalize() for permission, label in PERMISSION_LABELS.items()
}


class DecisionForm(forms.Form):
    """The comment that accompanies Approve or Reject."""

    comment = forms.CharField(
        required=False, max_length=MAX_COMMENT_LENGTH, widget=forms.Textarea(attrs={"rows": 2})
    )


class ConfigChangesPage(Page):
    """``/config-changes/``."""

    template_name = "catalog/config_changes/list.html"

    def get_context(self) -> dict[str, Any]:
        """List the pending changes, or the closed ones."""
        changes = ConfigChange.objects.for_display(self.caller)
        closed = bool(self.request.GET.get("closed"))
        changes = changes.exclude(state=ConfigChangeState.PENDING) if closed else changes.pending()
        return {"page": paginate(changes, self.request, descending=True), "closed": closed}


class ConfigChangePage(Page):
    """``/config-changes/<id>/``."""

    template_name = "catalog/config_changes/detail.html"

    @cached_property
    def change(self) -> ConfigChange:
        """The change in the URL; 404 if the user cannot see it."""
        visible = ConfigChange.objects.for_display(self.caller)
        return get_object_or_404(visible, pk=self.kwargs["pk"])

    def get_context(self) -> dict[str, Any]:
        """Show the diff and, while the change is pending, who can decide."""
        change = self.change
        rows = [build_diff_row(row) for row in change.visible_diff]
        others = ConfigChange.objects.visible_to(self.caller).pending().exclude(pk=change.pk)
        context: dict[str, Any] = {
            "next_change": others.alias(is_older=Q(pk__lt=change.pk))
            .order_by("is_older", "pk")
            .first(),
            "related": others.filter(review=change.review).count() if change.review else 0,
            "change": change,
            "confirms_credential": change.action == CONFIRM_ACTION,
            "changed": [row for row in rows if row["change"] != "unchanged"],
            "unchanged": [row for row in rows if row["change"] == "unchanged"],
            "crumbs": [("Configuration changes", reverse("catalog:config-changes"))],
        }
        if change.state == ConfigChangeState.PENDING:
            missing = find_missing_groups(change)
            context |= {
                "missing_approvals": len(missing),
                "needs_other_project": any(not group.contains(self.caller) for group in missing),
                "denial": get_approval_denial(change, self.caller),
                "can_reject": can_reject(change, self.caller),
                "reviewers": find_reviewers(change),
                "advice": partial(describe_missing_reviewer, change, self.caller),
                "is_reviewed_elsewhere": change.permission in PROJECT_PERMISSIONS
                and change.environments.count() > len(vars(change)["visible_environments"]),
                "form": DecisionForm(),
            }
            if (
                change.action == CONFIRM_ACTION
            ):  # its arguments are the confirmations that it includes
                confirmations = [change.pk, *change.arguments]
                context["activity"] = CREDENTIAL_ACTIVITY.load()(confirmations, self.caller)
        return context

    def get_success_url(self) -> str:
        return self.change.get_absolute_url()


class ApproveConfigChange(PageAction, ConfigChangePage):
    """``/config-changes/<id>/approve/``."""

    form_class = DecisionForm

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Approve the change. If it turns out to be outdated, reload the page to show its new state."""
        try:
            change = approve_config_change(self.change, **fields, by=self.caller)
        except ConfigChangeOutdated as error:
            messages.error(self.request, error.message)
            return redirect(self.change)
        if change.state == ConfigChangeState.PENDING:
            return "Your approval was recorded. The change still needs another project's reviewer."
        return "The change was approved and applied."


class RejectConfigChange(PageAction, ConfigChangePage):
    """``/config-changes/<id>/reject/``."""

    form_class = DecisionForm

    def perform_action(self, fields: dict[str, Any]) -> str:
        reject_config_change(self.change, **fields, by=self.caller)
        return "The change was closed without being applied."


_TIME_FIELDS = frozenset({"from", "until", "expires"})


def build_diff_row(row: dict[str, str | None]) -> dict[str, str | None]:
    """Convert a row of a stored diff for ``components/diff_table.html``."""
    before, after = row["before"], row["after"]
    if before == after:
        change = "unchanged"
    elif before is None:
        change = "added"
    else:
        change = "removed" if after is None else "changed"
    name = row["field"] or ""
    if name == "permissions":
        before, after = _label_permissions(before), _label_permissions(after)
    elif name.startswith("permissions / "):
        name = f"permissions / {_label_permissions(name.removeprefix('permissions / '))}"
    elif name in _TIME_FIELDS:
        before, after = before and localize_timestamps(before), after and localize_timestamps(after)
    return {"name": name, "change": change, "old": before, "new": after}


def _label_permissions(codenames: str | None) -> str | None:
    """Turn one codename, or a JSON list of them, into labels. The stored diff keeps the codenames."""
    if codenames is None:
        return None
    return ", ".join(_LABEL_BY_CODENAME.get(name, name) for name in re.findall(r"\w+", codenames))
