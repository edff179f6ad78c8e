"""Pages for erasures, legal holds and retention periods."""

from typing import Any

from django import forms
from django.db.models import QuerySet
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from audit.models import Event
from audit.privacy.models import Erasure, LegalHold, Pruning
from audit.privacy.retention import get_retention_classes
from audit.privacy.states import ErasureTransition, next_state
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.download_erasure_receipt import download_erasure_receipt
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.release_legal_hold import release_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_retention import set_retention
from catalog.actions.withdraw_erasure import withdraw_erasure
from catalog.errors import NotFound
from catalog.forms.privacy import ErasureForm, LegalHoldForm, RetentionForm
from catalog.models import User
from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission
from catalog.privacy.erasure_requests import require_privacy_access
from catalog.views.last_reviewer import LastReviewerWarningMixin
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.pagination import paginate
from catalog.views.users import UserPage, build_user_breadcrumbs
from common.forms.outdated import reject_if_outdated

MAX_LISTED_HOLDS = 100
MAX_LISTED_PRUNING_RUNS = 10


def build_privacy_breadcrumbs() -> list[tuple[str, str]]:
    """Return the breadcrumbs for pages below Privacy."""
    return [("Privacy", reverse("catalog:privacy"))]


class PrivacyPage(Page):
    """``/people/-/privacy/``."""

    template_name = "catalog/privacy.html"

    def get_success_url(self) -> str:
        return reverse("catalog:privacy")

    def get_context(self) -> dict[str, Any]:
        """List erasures, legal holds and retention periods. Auditors have read-only access."""
        require_privacy_access(self.caller)
        holds = LegalHold.objects.select_related("placed_by", "lifted_by")
        return {
            "erasures": paginate(_get_erasures(), self.request, descending=True),
            "holds": holds.order_by("lifted_at", "-pk")[:MAX_LISTED_HOLDS],
            "classes": get_retention_classes(),
            "prunings": Pruning.objects.all()[:MAX_LISTED_PRUNING_RUNS],
            "hold_form": LegalHoldForm(),
            "may_manage": has_global_permission(self.caller, GlobalPermission.MANAGE_PRIVACY),
        }


class PlaceLegalHold(PageAction, PrivacyPage):
    """``/people/-/privacy/holds/``."""

    form_class = LegalHoldForm
    form_name = "hold_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        hold = place_legal_hold(**fields, by=self.caller)
        return (
            f"Placed a legal hold on {hold.what}. Its data cannot be erased or pruned until the "
            "hold is released."
        )


class ReleaseLegalHold(PageAction, PrivacyPage):
    """``/people/-/privacy/holds/<pk>/lift/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        hold = release_legal_hold(self.kwargs["pk"], by=self.caller)
        return f"Released the legal hold on {hold.what}."


class SetRetentionPage(FormPage):
    """``/people/-/privacy/retention/<name>/``."""

    template_name = "catalog/privacy_retention.html"
    form_class = RetentionForm

    def get_form(self, data: Any = None) -> forms.Form:
        matches = (
            data_class
            for data_class in get_retention_classes()
            if data_class.name == self.kwargs["name"]
        )
        self.retention_class = next(matches, None)
        if self.retention_class is None:
            raise NotFound("This data class does not exist.")
        return reject_if_outdated(RetentionForm(data, initial={"days": self.retention_class.days}))

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_PRIVACY, self.caller)
        return {"crumbs": build_privacy_breadcrumbs(), "kept": self.retention_class}

    def perform_action(self, fields: dict[str, Any]) -> str:
        retention = set_retention(self.kwargs["name"], days=fields["days"], by=self.caller)
        return f"Saved the retention period for {retention.title}: {retention.period}."

    def get_success_url(self) -> str:
        return reverse("catalog:privacy")


class RequestErasurePage(LastReviewerWarningMixin, FormPage, UserPage):
    """``/people/<username>/erase/``."""

    template_name = "catalog/users/erase.html"
    form_class = ErasureForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.MANAGE_PRIVACY, self.caller)
        user_url = reverse("catalog:person", args=[self.person.username])
        crumbs = [*build_user_breadcrumbs(), (self.person.display_name, user_url)]
        return {"crumbs": crumbs, "person": self.person, "cancel_url": user_url}

    def get_leaving_user(self) -> User:
        return self.person

    def perform_action(self, fields: dict[str, Any]) -> str:
        self.erasure = request_erasure(self.person, basis=fields["basis"], by=self.caller)
        return "Erasure requested. A second user with the same permission must confirm it."

    def get_success_url(self) -> str:
        """Return the URL of the new erasure, or of the user's page if there is none."""
        if erasure := getattr(self, "erasure", None):
            return reverse("catalog:erasure", args=[erasure.pk])
        return super().get_success_url()


class ErasurePage(Page):
    """``/people/-/privacy/erasures/<pk>/``."""

    template_name = "catalog/erasure.html"

    @cached_property
    def erasure(self) -> Erasure:
        require_privacy_access(self.caller)
        return get_object_or_404(_get_erasures(), pk=self.kwargs["pk"])

    def get_success_url(self) -> str:
        return reverse("catalog:erasure", args=[self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        """Show the erasure's status and what it erased."""
        _ = self.erasure  # checks the permission
        erasure = get_object_or_404(_get_erasures(), pk=self.kwargs["pk"])
        can_manage = has_global_permission(self.caller, GlobalPermission.MANAGE_PRIVACY)
        involved_ids = {erasure.requested_by_id, erasure.account_id}
        confirmable = next_state(erasure.state, ErasureTransition.CONFIRM) is not None
        return {
            "crumbs": build_privacy_breadcrumbs(),
            "erasure": erasure,
            "event": Event.objects.filter(pk=erasure.event or 0).only("pk", "facts").first(),
            "may_withdraw": can_manage and next_state(erasure.state, ErasureTransition.WITHDRAW),
            "may_confirm": can_manage and confirmable and self.caller.pk not in involved_ids,
            "waits_for_another": can_manage and confirmable and self.caller.pk in involved_ids,
        }


class ConfirmErasure(PageAction, ErasurePage):
    """``/people/-/privacy/erasures/<pk>/confirm/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        confirm_erasure(self.kwargs["pk"], by=self.caller)
        return "Erasure confirmed. It runs in the background, and the receipt is issued afterwards."


class WithdrawErasure(PageAction, ErasurePage):
    """``/people/-/privacy/erasures/<pk>/withdraw/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        withdraw_erasure(self.kwargs["pk"], by=self.caller)
        return "Erasure withdrawn. No data was erased."


class DownloadErasureReceipt(PageAction, ErasurePage):
    """``/people/-/privacy/erasures/<pk>/receipt/``: a POST, because the download is audited."""

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        erasure = download_erasure_receipt(self.kwargs["pk"], by=self.caller)
        return HttpResponse(
            bytes(erasure.receipt),
            content_type="application/zip",
            headers={"Content-Disposition": f'attachment; filename="{erasure.file_name}"'},
        )


def _get_erasures() -> QuerySet[Erasure]:
    user_fields = ("account", "requested_by", "confirmed_by")
    return Erasure.objects.select_related(*user_fields).defer("listing", "receipt")
