"""The dry run page: evaluate a change request without creating it."""

from http import HTTPStatus
from typing import Any

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.urls import reverse

from catalog.errors import InvalidInput
from catalog.views.projects import ProjectPage
from portal.change_requests.rulings import gate_rows, rule_rows
from releases.checking import would_go
from releases.forms.changes import CheckForm
from releases.rule_progress import rules_as_read
from releases.settling import results_of
from releases.views.change_requests import NewChangeRequest


class CheckPage(ProjectPage):
    """``/projects/<slug>/check/``: the new request form posts here. Nothing is saved."""

    template_name = "portal/check.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Evaluate ``?release=&environment=&kind=``, or redirect to the form if they are invalid."""
        if not CheckForm(request.GET).is_valid():
            return redirect("releases:new-change-request", self.project.slug)
        return self.show()

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Evaluate the submitted form."""
        if not CheckForm(request.POST).is_valid():
            return self._form_again()
        return self.show(HTTPStatus.OK)

    def _form_again(self) -> HttpResponse:
        """Render the new request form with the user's input and its errors."""
        page = NewChangeRequest()
        page.setup(self.request, **self.kwargs)
        form = page.form(self.request.POST)
        return page.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)

    def context(self) -> dict[str, Any]:
        """Evaluate the request as if the current user submitted it now."""
        form = CheckForm(self.request.POST or self.request.GET)
        form.is_valid()
        data = form.cleaned_data
        release = self.project.releases.filter(pk=data["release"]).first()
        environment = self.project.environments.filter(pk=data["environment"]).first()
        if release is None or environment is None:
            raise InvalidInput("The release or environment no longer exists.")
        release.project = environment.project = self.project
        evaluation = would_go(
            release,
            environment,
            kind=data["kind"] or "promotion",
            not_before=data["not_before"],
            by=self.caller,
        )
        next_opening = evaluation.start.next_opening
        form_url = reverse("releases:new-change-request", args=[self.project.slug])
        kind = f"&kind={data['kind']}" if data["kind"] else ""
        return {
            **super().context(),
            "release": release,
            "environment": environment,
            "found": evaluation,
            "gates": gate_rows(results_of(evaluation), evaluation.policy, release),
            "rules": rule_rows(rules_as_read(evaluation), {}),
            "begins": f"Deployment could start on {next_opening:%Y-%m-%d %H:%M} UTC."
            if next_opening
            else "",
            "typed": _typed(self.request.POST),
            "ask_url": f"{form_url}?release={release.pk}&environment={environment.pk}{kind}",
        }


def _typed(form: QueryDict) -> list[tuple[str, str]]:
    """Return the submitted fields, so that the page can resubmit them as a real request."""
    return [
        (name, str(value))
        for name, values in form.lists()
        for value in values
        if name != "csrfmiddlewaretoken"
    ]
