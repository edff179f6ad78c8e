"""Pages to create, monitor and download evidence packs."""

from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.contrib.auth.decorators import login_required
from django.core.exceptions import PermissionDenied
from django.http import FileResponse, Http404, HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import redirect, render
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods, require_safe

from assurance.packs.download import download
from assurance.packs.errors import PackNotAllowed, PackNotReady, PackRefused
from assurance.packs.forms import NewPackForm
from assurance.packs.models import Pack, PackState
from assurance.packs.request import ensure_may_have, request_pack
from catalog.log_readers import Reach, reach_of

SHOWN: Final = 50
NOTHING_MORE: Final = 286
"""This status code tells htmx to stop polling."""

ASKED_BY_ADDRESS: Final = ("project", "environment", "since", "until", "control")
"""The form fields that a link can prefill."""

LOOKS: Final = {
    PackState.WAITING: ("neutral", "clock"),
    PackState.BUILDING: ("active", "loader-2"),
    PackState.READY: ("good", "circle-check"),
    PackState.FAILED: ("bad", "alert-octagon"),
}


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def packs(request: HttpRequest) -> HttpResponse:
    """``/audit/packs/``: the latest packs and the form for a new one."""
    reach = reach_of(request.user)
    if not reach.whole and not reach.projects:
        raise Http404
    if request.method != "POST":
        form = NewPackForm(
            reach, initial={name: request.GET.get(name) for name in ASKED_BY_ADDRESS}
        )
        return _listed(request, reach, form, HTTPStatus.OK)
    form = NewPackForm(reach, request.POST)
    if not form.is_valid():
        return _listed(request, reach, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    try:
        pack = request_pack(form.scope, by=request.user)
    except PackNotAllowed as error:
        messages.error(request, error.sentence)
        return _listed(request, reach, form, HTTPStatus.FORBIDDEN)
    except PackRefused as error:
        form.add_error(error.field if error.field in form.fields else None, error.sentence)
        return _listed(request, reach, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    messages.success(request, f"Requested {pack}. The build progress is shown below.")
    return redirect("audit:pack", pk=pack.pk)


@never_cache
@require_safe
@login_required
def pack(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/packs/<pk>/``: the build progress and the download link."""
    return render(request, "audit/packs/pack.html", _shown(_visible(request, pk)))


@never_cache
@require_safe
@login_required
def live(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/packs/<pk>/live/``: the polled status fragment."""
    evidence_pack = _visible(request, pk)
    status = NOTHING_MORE if evidence_pack.is_finished else HTTPStatus.OK
    return render(request, "audit/packs/live.html", _shown(evidence_pack), status=status)


@never_cache
@require_safe
@login_required
def file(request: HttpRequest, pk: int) -> HttpResponseBase:
    """``/audit/packs/<pk>/file/``: download the ZIP file. The download is audited."""
    evidence_pack = _visible(request, pk)
    try:
        stream = download(evidence_pack, by=request.user)
    except PackNotReady as error:
        messages.error(request, error.sentence)
        return redirect("audit:pack", pk=pk)
    return FileResponse(
        stream, as_attachment=True, filename=evidence_pack.file_name, content_type="application/zip"
    )


def _visible(request: HttpRequest, pk: int) -> Pack:
    """Return the pack if the user can read all of its content."""
    reach = reach_of(request.user)
    evidence_pack = Pack.objects.within(reach).select_related("requested_by").filter(pk=pk).first()
    if evidence_pack is None:
        raise Http404
    try:
        ensure_may_have(evidence_pack.wanted, reach)
    except PackNotAllowed as error:
        raise PermissionDenied(error.sentence) from error
    return evidence_pack


def _listed(
    request: HttpRequest, reach: Reach, form: NewPackForm, status: HTTPStatus
) -> HttpResponse:
    visible = Pack.objects.within(reach).select_related("requested_by")[:SHOWN]
    rows = [
        {"pack": evidence_pack, "look": LOOKS[PackState(evidence_pack.state)]}
        for evidence_pack in visible
    ]
    return render(request, "audit/packs/packs.html", {"rows": rows, "form": form}, status=status)


def _shown(evidence_pack: Pack) -> dict[str, Any]:
    tone, icon = LOOKS[PackState(evidence_pack.state)]
    return {
        "pack": evidence_pack,
        "sentence": evidence_pack.wanted.sentence,
        "tone": tone,
        "icon": icon,
        "steps": _steps(evidence_pack),
    }


def _steps(evidence_pack: Pack) -> list[dict[str, Any]]:
    """Return the build steps in the format of the steps component."""
    rows = []
    for number, step in enumerate(evidence_pack.steps):
        is_last = number == len(evidence_pack.steps) - 1
        state = "done"
        if is_last and evidence_pack.state == PackState.BUILDING:
            state = "running"
        elif is_last and evidence_pack.state == PackState.FAILED:
            state = "failed"
        detail = f"{step['done']:,} of {step['total']:,}" if step["total"] > 1 else ""
        rows.append({"name": step["title"], "state": state, "detail": detail, "seconds": None})
    return rows
