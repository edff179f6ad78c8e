"""The dry run page: evaluate a change request without creating it."""

from http import HTTPStatus
from typing import Any

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.urls import reverse

from catalog.errors import InvalidInput
from catalog.views.projects import ProjectPage
from portal.change_requests.gates_and_approvals import build_gate_rows, build_rule_rows
from releases.evaluation.approval_progress import serialize_rule_progress
from releases.forms.changes import DryRunForm
from releases.forms.warnings import SHOWN_WARNINGS_FIELD
from releases.simulation.dry_run import simulate_change_request
from releases.views.change_requests import NewChangeRequest


class DryRunPage(ProjectPage):
    """``/projects/<slug>/check/``: the new request form posts here. Nothing is saved."""

    template_name = "portal/dry_run.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Evaluate ``?release=&environment=&kind=``, or redirect to the form if they are invalid."""
        if not DryRunForm(request.GET).is_valid():
            return redirect("releases:new-change-request", self.project.slug)
        return self.render_page()

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Evaluate the submitted form."""
        if not DryRunForm(request.POST).is_valid():
            return self._render_form_errors()
        return self.render_page(HTTPStatus.OK)

    def _render_form_errors(self) -> HttpResponse:
        """Render the new request form with the user's input and its errors."""
        page = NewChangeRequest()
        page.setup(self.request, **self.kwargs)
        form = page.get_form(self.request.POST)
        return page.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)

    def get_context(self) -> dict[str, Any]:
        """Evaluate the request as if the current user submitted it now."""
        form = DryRunForm(self.request.POST or self.request.GET)
        form.is_valid()
        data = form.cleaned_data
        release = self.project.releases.filter(pk=data["release"]).first()
        environment = self.project.environments.filter(pk=data["environment"]).first()
        if release is None or environment is None:
            raise InvalidInput("The release or environment no longer exists.")
        release.project = environment.project = self.project
        evaluation = simulate_change_request(
            release,
            environment,
            kind=data["kind"] or "promotion",
            not_before=data["not_before"],
            has_values=any(self.request.POST.get(name) for name in ("values", "values_from")),
            by=self.caller,
        )
        next_opening = evaluation.start.next_opening
        form_url = reverse("releases:new-change-request", args=[self.project.slug])
        kind = f"&kind={data['kind']}" if data["kind"] else ""
        return {
            **super().get_context(),
            "release": release,
            "environment": environment,
            "found": evaluation,
            "blockers": [row for row in evaluation.blockers if not row.gate],
            "risks": [risk.message for risk in evaluation.find_risks()],
            "gates": build_gate_rows(
                evaluation.gate_results, evaluation.policy, release, evaluation.blockers
            ),
            "rules": build_rule_rows(serialize_rule_progress(evaluation), {}),
            "begins": f"Deployment could start on {next_opening:%Y-%m-%d %H:%M} UTC."
            if next_opening
            else "",
            "typed": _get_submitted_fields(self.request.POST),
            "ask_url": f"{form_url}?release={release.pk}&environment={environment.pk}{kind}",
        }


def _get_submitted_fields(form: QueryDict) -> list[tuple[str, str]]:
    """Return the submitted fields, so that the page can resubmit them as a real request."""
    return [
        (name, str(value))
        for name, values in form.lists()
        for value in values
        if name not in {"csrfmiddlewaretoken", SHOWN_WARNINGS_FIELD}
    ]
