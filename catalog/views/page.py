"""Base views for the signed-in pages of all apps."""

from http import HTTPStatus
from typing import Any, ClassVar

from django import forms
from django.contrib import messages
from django.contrib.auth.mixins import LoginRequiredMixin
from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import redirect, render
from django.views import View
from django.views.defaults import permission_denied

from audit.errors import InvalidAuditEvent
from catalog.errors import DomainError, InvalidState, NotFound, NotPermitted
from catalog.models import User
from catalog.protection.errors import ApprovalRequired
from catalog.views.action_errors import ACTION_ERRORS, add_errors_to_form, get_error_status
from common.forms.outdated import OPENED_VALUES


class Page(LoginRequiredMixin, View):
    """Base class for pages. Start queries from ``visible_to(caller)``, so that hidden objects return 404."""

    template_name: ClassVar[str]

    @property
    def caller(self) -> User:
        user = self.request.user
        if not isinstance(user, User):
            raise TypeError("Pages require an authenticated user.")
        return user

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Convert domain errors raised while rendering the page to 404 or 403 responses."""
        try:
            return super().dispatch(request, *args, **kwargs)
        except NotFound as error:
            raise Http404(error.message) from error
        except (NotPermitted, InvalidState) as error:
            # Django would log a traceback for a raised PermissionDenied.
            return permission_denied(request, PermissionDenied(error.message))

    def get_context(self) -> dict[str, Any]:
        return {}

    def get_success_url(self) -> str:
        """Return the URL to redirect to after a successful action."""
        raise NotImplementedError

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        return self.render_page()

    def render_page(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Render the page. ``overrides`` replace context entries, such as a form with errors."""
        context = {**self.get_context(), **overrides}
        return render(self.request, self.template_name, context, status=status)


class PageAction(Page):
    """Handles a POST by calling one action, and shows any error on the same page.

    List it before the page class: ``class ReactivatePerson(PageAction, PersonPage)``.

    Attributes:
        form_class: the form that validates the POST data, if any.
        form_name: the form's name in the template context.
    """

    form_class: ClassVar[type[forms.Form] | None] = None
    form_name: ClassVar[str] = "form"
    banner_statuses: ClassVar[frozenset[HTTPStatus]] = frozenset(
        {HTTPStatus.FORBIDDEN, HTTPStatus.CONFLICT}
    )
    """Errors with these statuses appear as a banner, because the page may no longer show the form."""

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Call the action and return a success message or a response.

        Raises:
            DomainError: the action was rejected.
        """
        raise NotImplementedError

    def run_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Call ``perform_action``. Mixins override this to wrap the call."""
        return self.perform_action(fields)

    def get_form(self, data: Any = None) -> forms.Form | None:
        """Return the form, bound to ``data`` if given."""
        return self.form_class(data) if self.form_class else None

    def get_posted_fields(self, *excluded: str) -> list[tuple[str, str]]:
        """Return the posted names and values, for a confirmation page to submit again."""
        return [
            (name, value)
            for name, values in self.request.POST.lists()
            for value in values
            if name not in {"csrfmiddlewaretoken", *excluded}
        ]

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the page. A GET arrives here when the user had to sign in again."""
        return redirect(self.get_success_url())

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Run the action and redirect, or render the page with the errors."""
        form = self.get_form(request.POST)
        if form is not None and not form.is_valid():
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, **{self.form_name: form})
        fields = form.cleaned_data if form is not None else {}
        fields.pop(OPENED_VALUES, None)
        try:
            result = self.run_action(fields)
        except ApprovalRequired as proposal:
            # The change's page shows the advice.
            messages.info(request, proposal.outcome)
            return redirect(proposal.config_change)
        except ACTION_ERRORS as error:
            return self.render_error(error, form)
        if isinstance(result, HttpResponse):
            return result
        messages.success(request, result)
        return redirect(self.get_success_url())

    def render_error(
        self, error: DomainError | InvalidAuditEvent, form: forms.Form | None
    ) -> HttpResponse:
        """Render the page with the error on the form's fields or in a banner."""
        if form is None:
            messages.error(self.request, error.message)
            return self.render_page(get_error_status(error))
        has_field_errors = isinstance(error, DomainError) and error.fields
        if get_error_status(error) in self.banner_statuses and not has_field_errors:
            messages.error(self.request, error.message)
            return self.render_page(get_error_status(error), **{self.form_name: form})
        return self.render_page(add_errors_to_form(form, error), **{self.form_name: form})


class FormPage(PageAction):
    """A page with a single form: GET renders it and POST submits it."""

    banner_statuses: ClassVar[frozenset[HTTPStatus]] = frozenset({HTTPStatus.FORBIDDEN})

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Render the unbound form."""
        return self.render_page(HTTPStatus.OK, **{self.form_name: self.get_form()})
