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

from assurance.packs.download import download_pack
from assurance.packs.errors import PackNotReady, PackPermissionDenied, PackRequestError
from assurance.packs.forms import NewPackForm
from assurance.packs.models import Pack, PackState
from assurance.packs.omissions import OmissionReason, describe_omissions
from assurance.packs.request import request_pack, require_pack_access
from catalog.access.audit_log_readers import AuditScope, get_request_audit_scope

MAX_PACKS_SHOWN: Final = 50
LAST_FRAGMENT_STATUS: Final = 286
"""Marks the last fragment, which has no polling trigger."""

PREFILLED_FIELDS: Final = ("project", "tier", "model", "environment", "since", "until", "control")
"""The form fields that a link can prefill."""

PACK_BADGES: Final = {
    PackState.WAITING: ("neutral", "clock"),
    PackState.BUILDING: ("active", "loader-2"),
    PackState.READY: ("good", "circle-check"),
    PackState.FAILED: ("bad", "alert-octagon"),
}


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@login_required
def pack_list(request: HttpRequest) -> HttpResponse:
    """``/audit/packs/``: the latest packs and the form for a new one."""
    reach = get_request_audit_scope(request)
    if not reach.is_global and not reach.projects:
        raise Http404
    if request.method != "POST":
        form = NewPackForm(
            reach, initial={name: request.GET.get(name) for name in PREFILLED_FIELDS}
        )
        return _render_list(request, reach, form, HTTPStatus.OK)
    form = NewPackForm(reach, request.POST)
    if not form.is_valid():
        return _render_list(request, reach, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    try:
        pack = request_pack(form.scope, by=request.user)
    except PackPermissionDenied as error:
        messages.error(request, error.sentence)
        return _render_list(request, reach, form, HTTPStatus.FORBIDDEN)
    except PackRequestError as error:
        form.add_error(error.field if error.field in form.fields else None, error.sentence)
        return _render_list(request, reach, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    messages.success(request, f"Requested {pack}. The build progress is shown below.")
    return redirect("audit:pack", pk=pack.pk)


@never_cache
@require_safe
@login_required
def pack_detail(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/packs/<pk>/``: the build progress and the download link."""
    return render(
        request, "assurance/packs/pack.html", _build_context(_get_visible_pack(request, pk))
    )


@never_cache
@require_safe
@login_required
def pack_status(request: HttpRequest, pk: int) -> HttpResponse:
    """``/audit/packs/<pk>/live/``: the polled status fragment."""
    evidence_pack = _get_visible_pack(request, pk)
    status = LAST_FRAGMENT_STATUS if evidence_pack.is_finished else HTTPStatus.OK
    return render(
        request, "assurance/packs/status.html", _build_context(evidence_pack), status=status
    )


@never_cache
@require_safe
@login_required
def pack_download(request: HttpRequest, pk: int) -> HttpResponseBase:
    """``/audit/packs/<pk>/file/``: download the ZIP file. The download is audited."""
    evidence_pack = _get_visible_pack(request, pk)
    try:
        stream = download_pack(evidence_pack, by=request.user)
    except PackNotReady as error:
        messages.error(request, error.sentence)
        return redirect("audit:pack", pk=pk)
    return FileResponse(
        stream, as_attachment=True, filename=evidence_pack.file_name, content_type="application/zip"
    )


def _get_visible_pack(request: HttpRequest, pk: int) -> Pack:
    """Return the pack if the user can read all of its content."""
    reach = get_request_audit_scope(request)
    evidence_pack = Pack.objects.within(reach).select_related("requested_by").filter(pk=pk).first()
    if evidence_pack is None:
        raise Http404
    try:
        require_pack_access(evidence_pack.parsed_scope, reach)
    except PackPermissionDenied as error:
        raise PermissionDenied(error.sentence) from error
    return evidence_pack


def _render_list(
    request: HttpRequest, reach: AuditScope, form: NewPackForm, status: HTTPStatus
) -> HttpResponse:
    visible = Pack.objects.within(reach).select_related("requested_by")[:MAX_PACKS_SHOWN]
    rows = [
        {"pack": evidence_pack, "look": PACK_BADGES[PackState(evidence_pack.state)]}
        for evidence_pack in visible
    ]
    return render(
        request, "assurance/packs/packs.html", {"rows": rows, "form": form}, status=status
    )


def _build_context(evidence_pack: Pack) -> dict[str, Any]:
    tone, icon = PACK_BADGES[PackState(evidence_pack.state)]
    omitted = evidence_pack.omitted_attachments or {}
    return {
        "pack": evidence_pack,
        "sentence": evidence_pack.parsed_scope.sentence,
        "tone": tone,
        "icon": icon,
        "omissions": describe_omissions(omitted),
        "is_incomplete": OmissionReason.MISSING in omitted,
        "steps": _build_steps(evidence_pack),
    }


def _build_steps(evidence_pack: Pack) -> list[dict[str, Any]]:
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
