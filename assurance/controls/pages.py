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

from assurance.addresses import page_of
from assurance.controls.answer import MOST_SHOWN, Answer, Departure, Result, Standing
from assurance.controls.catalogue import control_named, frameworks
from assurance.controls.counting import counted
from assurance.controls.forms import QuestionForm
from assurance.controls.question import usual_since
from catalog.log_readers import Reach, reach_of

LOOKS: Final = {
    Standing.MET: ("Met", "good", "circle-check"),
    Standing.EXCEPTIONS: ("Exceptions", "bad", "alert-octagon"),
    Standing.NOTHING: ("No data", "neutral", "circle-dashed"),
    Standing.NOT_COVERED: ("Not covered", "unknown", "circle-off"),
}
FIELDS: Final = ("project", "environment", "since", "until")


@dataclass(frozen=True)
class Shown:
    """A control result with its badge and URL."""

    answer: Answer
    url: str
    label: str
    tone: str
    icon: str


@never_cache
@require_safe
@login_required
def compliance(request: HttpRequest) -> HttpResponse:
    """``/audit/compliance/``: one framework's controls, with totals by status."""
    reach = _reach(request)
    form = _form(request, reach)
    all_frameworks = frameworks()
    selected = next(
        (item for item in all_frameworks if item.key == request.GET.get("framework")),
        all_frameworks[0],
    )
    context: dict[str, Any] = {"form": form, "framework": selected, "reset_url": request.path}
    status = HTTPStatus.OK
    if form.is_valid() and form.question is not None:
        evaluation = counted(selected.controls, form.question, whole=reach.whole)
        answers = evaluation.answers or ()
        rows = [_shown(request, answer) for answer in answers]
        context |= {"rows": rows, "counts": _counts(answers), "counted": evaluation}
    else:
        status = HTTPStatus.UNPROCESSABLE_ENTITY
    context["tabs"] = [
        {
            "label": item.title,
            "url": f"{request.path}?{_query(request, framework=item.key)}",
            "is_current": item is selected,
        }
        for item in all_frameworks
    ]
    return render(request, "audit/controls/compliance.html", context, status=status)


@never_cache
@require_safe
@login_required
def control(request: HttpRequest, framework: str, name: str) -> HttpResponse:
    """``/audit/compliance/<framework>/<control>/``: a control's requirement and check results."""
    reach = _reach(request)
    selected = control_named(f"{framework}/{name}")
    if selected is None:
        raise Http404
    form = _form(request, reach)
    parent = next(item for item in frameworks() if item.key == selected.framework)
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
                f"{reverse('audit:compliance')}?{_query(request, framework=parent.key)}",
            ),
        ],
    }
    status = HTTPStatus.OK
    if form.is_valid() and form.question is not None:
        evaluation = counted([selected], form.question, whole=reach.whole, shown=MOST_SHOWN)
        context |= {
            "counted": evaluation,
            "pack_url": f"{reverse('audit:packs')}?{_query(request, control=selected.name)}",
        }
        for answer in evaluation.answers or ():
            context["shown"] = _shown(request, answer)
            context["results"] = [_result(result) for result in answer.results]
    else:
        status = HTTPStatus.UNPROCESSABLE_ENTITY
    return render(request, "audit/controls/control.html", context, status=status)


def _reach(request: HttpRequest) -> Reach:
    reach = reach_of(request.user)
    if not reach.whole and not reach.projects:
        raise Http404
    return reach


def _form(request: HttpRequest, reach: Reach) -> QuestionForm:
    """Return the form bound to the query string, or to the default period."""
    data = {name: request.GET.get(name, "") for name in FIELDS}
    if not any(name in request.GET for name in FIELDS):
        data["since"] = timezone.localdate(usual_since(timezone.now())).isoformat()
    return QuestionForm(reach, data)


def _counts(results: Sequence[Answer]) -> list[dict[str, Any]]:
    statuses = [item.standing for item in results]
    return [
        {"label": label, "tone": tone, "icon": icon, "count": statuses.count(standing)}
        for standing, (label, tone, icon) in LOOKS.items()
    ]


def _shown(request: HttpRequest, answer: Answer) -> Shown:
    control = answer.control
    url = reverse("audit:control", args=[control.framework, control.id])
    query = _query(request)
    return Shown(answer, f"{url}?{query}" if query else url, *LOOKS[answer.standing])


def _result(result: Result) -> dict[str, Any]:
    label, tone, icon = LOOKS[result.standing]
    if result.check.informational:
        label, tone, icon = "For review", "warn" if result.listed else "neutral", "info-circle"
    records = [*result.shown, *result.listed]
    return {
        "result": result,
        "label": label,
        "tone": tone,
        "icon": icon,
        "exceptions": [_departure(record) for record in records],
        "more": result.exceptions + result.listed_count - len(records),
    }


def _departure(record: Departure) -> dict[str, str]:
    if record.about == "log":
        url = reverse("audit:health")
    elif record.about == "event":
        url = reverse("audit:event", args=[record.id])
    else:
        url = page_of(record.about, record.id, record.id)
    return {"url": url, "label": record.label, "at": record.at, "why": record.why}


def _query(request: HttpRequest, **extra: str) -> str:
    """Return the current filters as a query string, with extra parameters."""
    query = QueryDict(mutable=True)
    for name, value in extra.items():
        query[name] = value
    for name in FIELDS:
        if name in request.GET:
            query[name] = request.GET[name]
    return query.urlencode()
