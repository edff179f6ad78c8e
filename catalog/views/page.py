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

from audit.errors import NotRecordable
from catalog.errors import DomainError, NotFound, NotPermitted, WrongMoment
from catalog.models import User
from catalog.protection.errors import ApprovalRequired
from catalog.views.refusals import REFUSALS, status_of, write_into


class Page(LoginRequiredMixin, View):
    """Base class for pages. Start queries from ``visible_to(caller)``, so that hidden objects return 404."""

    template_name: ClassVar[str]

    @property
    def caller(self) -> User:
        """The signed-in user."""
        user = self.request.user
        if not isinstance(user, User):
            raise TypeError("Pages require an authenticated user.")
        return user

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Convert domain errors raised while rendering the page to 404 or 403 responses."""
        try:
            return super().dispatch(request, *args, **kwargs)
        except NotFound as error:
            raise Http404(error.sentence) from error
        except (NotPermitted, WrongMoment) as error:
            # Django would log a traceback for a raised PermissionDenied.
            return permission_denied(request, PermissionDenied(error.sentence))

    def context(self) -> dict[str, Any]:
        """Return the template context."""
        return {}

    def back(self) -> str:
        """Return the URL to redirect to after a successful action."""
        raise NotImplementedError

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Render the page."""
        return self.show()

    def show(self, status: int = HTTPStatus.OK, **overrides: Any) -> HttpResponse:
        """Render the page. ``overrides`` replace context entries, such as a form with errors."""
        context = {**self.context(), **overrides}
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
    above: ClassVar[frozenset[HTTPStatus]] = frozenset({HTTPStatus.FORBIDDEN, HTTPStatus.CONFLICT})
    """Errors with these statuses appear as a banner, because the page may no longer show the form."""

    def act(self, fields: dict[str, Any]) -> str | HttpResponse:
        """Call the action and return a success message or a response.

        Raises:
            DomainError: the action was rejected.
        """
        raise NotImplementedError

    def form(self, data: Any = None) -> forms.Form | None:
        """Return the form, bound to ``data`` if given."""
        return self.form_class(data) if self.form_class else None

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect to the page. A GET arrives here when the user had to sign in again."""
        return redirect(self.back())

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Run the action and redirect, or render the page with the errors."""
        form = self.form(request.POST)
        if form is not None and not form.is_valid():
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, **{self.form_name: form})
        try:
            result = self.act(form.cleaned_data if form is not None else {})
        except ApprovalRequired as proposal:
            messages.info(request, proposal.sentence)
            return redirect(proposal.config_change)
        except REFUSALS as error:
            return self.refused(error, form)
        if isinstance(result, HttpResponse):
            return result
        messages.success(request, result)
        return redirect(self.back())

    def refused(self, error: DomainError | NotRecordable, form: forms.Form | None) -> HttpResponse:
        """Render the page with the error on the form's fields or in a banner."""
        if form is None:
            messages.error(self.request, error.sentence)
            return self.show(status_of(error))
        has_field_errors = isinstance(error, DomainError) and error.fields
        if status_of(error) in self.above and not has_field_errors:
            messages.error(self.request, error.sentence)
            return self.show(status_of(error), **{self.form_name: form})
        return self.show(write_into(form, error), **{self.form_name: form})


class FormPage(PageAction):
    """A page with a single form: GET renders it and POST submits it."""

    above: ClassVar[frozenset[HTTPStatus]] = frozenset({HTTPStatus.FORBIDDEN})

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Render the unbound form."""
        return self.show(HTTPStatus.OK, **{self.form_name: self.form()})
