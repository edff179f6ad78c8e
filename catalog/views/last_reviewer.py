"""Ask for confirmation before an action leaves a protected environment without a second reviewer."""

from functools import partial
from http import HTTPStatus
from typing import Any, Final

from django.db import transaction
from django.http import HttpResponse
from django.shortcuts import render

from catalog.models import User
from catalog.protection.errors import ApprovalRequired
from catalog.protection.last_reviewer import LastReviewerCheck
from catalog.protection.review import replay_action
from catalog.views.page import PageAction
from common.db.nesting import call_nested

_CONFIRMED: Final = "without_reviewer"


class LastReviewerWarningMixin(PageAction):
    """Runs the action, and rolls it back if it has that effect. A proposal is checked as if approved."""

    def get_leaving_user(self) -> User | None:
        """Return the user whose access the action ends later, if any."""
        return None

    def run_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        if self.request.POST.get(_CONFIRMED):
            return self.perform_action(fields)
        check = LastReviewerCheck(self.caller)
        result: str | HttpResponse | ApprovalRequired
        with transaction.atomic(durable=True):
            try:
                result = call_nested(partial(self.perform_action, fields))
                warning = check.get_warning(leaving=self.get_leaving_user())
            except ApprovalRequired as required:
                result = required
                with transaction.atomic():
                    replay_action(required.config_change)
                    warning = check.get_warning()
                    transaction.set_rollback(True)
            if warning:
                transaction.set_rollback(True)
        if warning:
            return self._render_warning(warning)
        if isinstance(result, ApprovalRequired):
            raise result
        return result

    def _render_warning(self, warning: str) -> HttpResponse:
        context = {"warning": warning, "fields": [*self.get_posted_fields(), (_CONFIRMED, "on")]}
        return render(
            self.request, "catalog/last_reviewer.html", context, status=HTTPStatus.CONFLICT
        )
