"""The log integrity page."""

from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.contrib.auth.decorators import login_required
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_POST, require_safe

from assurance.actions.request_verification import (
    VerificationNotPermitted,
    is_verification_requested,
    request_verification,
)
from assurance.reconciliation import reconcile
from audit.integrity.alerts import get_open_integrity_alerts
from audit.integrity.models import VerificationRun, WitnessStanding
from audit.integrity.monitoring import get_signed_size
from audit.integrity.progress import get_verification_progress
from audit.models import Anchor, Event, Pending, Tree
from audit.status.checkpoints import get_witnessed_size
from catalog.access.audit_log_readers import get_request_audit_scope

MAX_RUNS_SHOWN = 14
LAST_FRAGMENT_STATUS: Final = 286
"""Marks the last fragment, which has no polling trigger."""


@require_safe
@login_required
def log_integrity(request: HttpRequest) -> HttpResponse:
    """``/audit/health/``: requires access to the whole log. ``?compare`` adds the reconciliation."""
    if not get_request_audit_scope(request).is_global:
        raise Http404
    tree = Tree.objects.get()
    runs = list(VerificationRun.objects.order_by("-pk")[:MAX_RUNS_SHOWN])
    context = {
        "tree": tree,
        "root": bytes(tree.root).hex(),
        "pending": Pending.objects.count(),
        "signed": get_signed_size(tree.origin),
        "witnessed": get_witnessed_size(tree.origin),
        "alarms": get_open_integrity_alerts(),
        "runs": runs,
        "findings": runs[0].findings if runs else [],
        "witnesses": WitnessStanding.objects.order_by("label"),
        "anchor": Anchor.objects.select_related("checkpoint").order_by("-pk").first(),
        "newest": Event.objects.order_by("-pk").defer("entry", "facts").first(),
        "reconciled": reconcile() if "compare" in request.GET else None,
        **_build_progress_context(),
    }
    return render(request, "assurance/audit_log/integrity.html", context)


@require_POST
@login_required
def start_verification(request: HttpRequest) -> HttpResponse:
    """``/audit/health/verify/``: queue a verification of the whole log."""
    try:
        is_new = request_verification(by=request.user)
    except VerificationNotPermitted as error:
        raise Http404 from error
    message = "Audit log verification started." if is_new else "A verification is already pending."
    messages.success(request, message)
    return redirect("audit:health")


@require_safe
@never_cache
@login_required
def verification_progress(request: HttpRequest) -> HttpResponse:
    """``/audit/health/verifying/``: the polled verification progress fragment."""
    if not get_request_audit_scope(request).is_global:
        raise Http404
    context = _build_progress_context()
    status = HTTPStatus.OK if context["is_verifying"] else LAST_FRAGMENT_STATUS
    return render(request, "assurance/audit_log/verification_progress.html", context, status=status)


def _build_progress_context() -> dict[str, Any]:
    return {
        "is_verifying": is_verification_requested() or get_verification_progress() is not None,
        "progress": get_verification_progress(),
        "last": VerificationRun.objects.order_by("-pk").first(),
    }
