"""Compliance pages: control status by framework, with the underlying records."""

from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final

from django.contrib.auth.decorators import login_required
from django.http import Http404, HttpRequest, HttpResponse, QueryDict
from django.shortcuts import render
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe

from assurance.controls.cached_evaluation import get_control_evaluation
from assurance.controls.catalog import find_control, get_frameworks
from assurance.controls.evaluation import (
    MAX_EXCEPTIONS_SHOWN,
    CheckException,
    CheckResult,
    ControlResult,
    ControlStatus,
)
from assurance.controls.forms import ControlScopeForm
from assurance.controls.scope import get_default_start
from assurance.log.subject_urls import get_object_url
from assurance.rules.outside_changes import WATCHED_CHECK
from catalog.access.audit_log_readers import AuditScope, get_request_audit_scope

CONTROL_BADGES: Final = {
    ControlStatus.MET: (ControlStatus.MET.label, "good", "circle-check"),
    ControlStatus.EXCEPTIONS: (ControlStatus.EXCEPTIONS.label, "bad", "alert-octagon"),
    ControlStatus.NOTHING: (ControlStatus.NOTHING.label, "neutral", "circle-dashed"),
    ControlStatus.NOT_COVERED: (ControlStatus.NOT_COVERED.label, "unknown", "circle-off"),
}
FILTER_FIELDS: Final = ("project", "tier", "environment", "since", "until")


@dataclass(frozen=True)
class ControlRow:
    """A control result with its badge and URL."""

    answer: ControlResult
    url: str
    label: str
    tone: str
    icon: str


@never_cache
@require_safe
@login_required
def compliance_overview(request: HttpRequest) -> HttpResponse:
    """``/audit/compliance/``: one framework's controls, with totals by status."""
    reach = _require_log_scope(request)
    form = _build_form(request, reach)
    all_frameworks = get_frameworks()
    selected = next(
        (item for item in all_frameworks if item.key == request.GET.get("framework")),
        all_frameworks[0],
    )
    context: dict[str, Any] = {
        "form": form,
        "framework": selected,
        "kept_parameters": [("framework", selected.key)],
    }
    status = HTTPStatus.OK
    if form.is_valid() and form.question is not None:
        evaluation = get_control_evaluation(selected.controls, form.question, whole=reach.is_global)
        answers = evaluation.answers or ()
        rows = [_build_control_row(request, answer) for answer in answers]
        context |= {"rows": rows, "counts": _count_by_status(answers), "counted": evaluation}
    else:
        status = HTTPStatus.UNPROCESSABLE_ENTITY
    context["tabs"] = [
        {
            "label": item.title,
            "url": f"{request.path}?{_build_query(request, framework=item.key)}",
            "is_current": item is selected,
        }
        for item in all_frameworks
    ]
    return render(request, "assurance/compliance/overview.html", context, status=status)


@never_cache
@require_safe
@login_required
def control_detail(request: HttpRequest, framework: str, name: str) -> HttpResponse:
    """``/audit/compliance/<framework>/<control>/``: a control's requirement and check results."""
    reach = _require_log_scope(request)
    selected = find_control(f"{framework}/{name}")
    if selected is None:
        raise Http404
    form = _build_form(request, reach)
    parent = next(item for item in get_frameworks() if item.key == selected.framework)
    context: dict[str, Any] = {
        "control": selected,
        "framework": parent,
        "form": form,
        "reset_url": request.path,
        "crumbs": [
            ("Audit log", reverse("audit:events")),
            ("Compliance", reverse("audit:compliance")),
            (
                parent.title,
                f"{reverse('audit:compliance')}?{_build_query(request, framework=parent.key)}",
            ),
        ],
    }
    status = HTTPStatus.OK
    if form.is_valid() and form.question is not None:
        evaluation = get_control_evaluation(
            [selected], form.question, whole=reach.is_global, shown=MAX_EXCEPTIONS_SHOWN
        )
        context |= {
            "counted": evaluation,
            "pack_url": f"{reverse('audit:packs')}?{_build_query(request, control=selected.name)}",
        }
        for answer in evaluation.answers or ():
            context["shown"] = _build_control_row(request, answer)
            context["results"] = [
                _build_check_row(result, selected.population) for result in answer.results
            ]
    else:
        status = HTTPStatus.UNPROCESSABLE_ENTITY
    return render(request, "assurance/compliance/control.html", context, status=status)


def _require_log_scope(request: HttpRequest) -> AuditScope:
    reach = get_request_audit_scope(request)
    if not reach.is_global and not reach.projects:
        raise Http404
    return reach


def _build_form(request: HttpRequest, reach: AuditScope) -> ControlScopeForm:
    """Return the form bound to the query string, or to the default period."""
    data = {name: request.GET.get(name, "") for name in FILTER_FIELDS}
    if not any(name in request.GET for name in FILTER_FIELDS):
        data["since"] = timezone.localdate(get_default_start(timezone.now())).isoformat()
    return ControlScopeForm(reach, data)


def _count_by_status(results: Sequence[ControlResult]) -> list[dict[str, Any]]:
    statuses = [item.standing for item in results]
    return [
        {"label": label, "tone": tone, "icon": icon, "count": statuses.count(standing)}
        for standing, (label, tone, icon) in CONTROL_BADGES.items()
    ]


def _build_control_row(request: HttpRequest, answer: ControlResult) -> ControlRow:
    control = answer.control
    url = reverse("audit:control", args=[control.framework, control.id])
    query = _build_query(request)
    return ControlRow(answer, f"{url}?{query}" if query else url, *CONTROL_BADGES[answer.standing])


def _build_check_row(result: CheckResult, population: Sequence[str]) -> dict[str, Any]:
    label, tone, icon = CONTROL_BADGES[result.standing]
    if result.check.informational:
        label, tone, icon = "For review", "warn" if result.listed else "neutral", "info-circle"
    elif not result.cases and result.check.name not in population:
        label = "No records"
    records = [*result.shown, *result.not_shown, *result.listed]
    return {
        "result": result,
        "label": label,
        "tone": tone,
        "icon": icon,
        "exceptions": [
            {
                **_build_exception_row(record),
                "is_not_shown": record in result.not_shown,
                "snapshots_url": reverse("deployments:snapshot-sources", args=record.id.split("/"))
                if result.check is WATCHED_CHECK
                else "",
            }
            for record in records
        ],
        "more": result.exceptions + result.not_shown_count + result.listed_count - len(records),
    }


def _build_exception_row(record: CheckException) -> dict[str, str]:
    if record.about == "log":
        url = reverse("audit:health")
    elif record.about == "event":
        url = reverse("audit:event", args=[record.id])
    else:
        url = get_object_url(record.about, record.id, record.id)
    return {"url": url, "label": record.label, "at": record.at, "why": record.why}


def _build_query(request: HttpRequest, **extra: str) -> str:
    """Return the current filters as a query string, with extra parameters."""
    query = QueryDict(mutable=True)
    for name, value in extra.items():
        query[name] = value
    for name in FILTER_FIELDS:
        if name in request.GET:
            query[name] = request.GET[name]
    return query.urlencode()
