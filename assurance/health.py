"""The log integrity page."""

from http import HTTPStatus
from typing import Any, Final

from django.contrib import messages
from django.contrib.auth.decorators import login_required
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_POST, require_safe

from assurance.actions.ask_verification import MayNotAsk, ask_verification, is_asked_for
from assurance.reconciliation import reconcile
from audit.completeness.alarms import open_alarms
from audit.completeness.models import VerificationRun, WitnessStanding
from audit.completeness.progress import progress
from audit.completeness.watch import signed_size
from audit.models import Anchor, Event, Pending, Tree
from audit.witness.cosigned import witnessed_size
from catalog.log_readers import reach_of

RUNS_SHOWN = 14
NOTHING_MORE: Final = 286
"""This status code tells htmx to stop polling."""


@require_safe
@login_required
def health(request: HttpRequest) -> HttpResponse:
    """``/audit/health/``: requires access to the whole log. ``?compare`` adds the reconciliation."""
    if not reach_of(request.user).whole:
        raise Http404
    tree = Tree.objects.get()
    runs = list(VerificationRun.objects.order_by("-pk")[:RUNS_SHOWN])
    context = {
        "tree": tree,
        "root": bytes(tree.root).hex(),
        "pending": Pending.objects.count(),
        "signed": signed_size(tree.origin),
        "witnessed": witnessed_size(tree.origin),
        "alarms": open_alarms(),
        "runs": runs,
        "findings": runs[0].findings if runs else [],
        "witnesses": WitnessStanding.objects.order_by("label"),
        "anchor": Anchor.objects.select_related("checkpoint").order_by("-pk").first(),
        "newest": Event.objects.order_by("-pk").defer("entry", "facts").first(),
        "reconciled": reconcile() if "compare" in request.GET else None,
        **_verifying(),
    }
    return render(request, "audit/health.html", context)


@require_POST
@login_required
def verify(request: HttpRequest) -> HttpResponse:
    """``/audit/health/verify/``: queue a verification of the whole log."""
    try:
        is_new = ask_verification(by=request.user)
    except MayNotAsk as error:
        raise Http404 from error
    message = "Audit log verification started." if is_new else "A verification is already pending."
    messages.success(request, message)
    return redirect("audit:health")


@require_safe
@never_cache
@login_required
def verifying(request: HttpRequest) -> HttpResponse:
    """``/audit/health/verifying/``: the polled verification progress fragment."""
    if not reach_of(request.user).whole:
        raise Http404
    context = _verifying()
    status = HTTPStatus.OK if context["is_verifying"] else NOTHING_MORE
    return render(request, "audit/verifying.html", context, status=status)


def _verifying() -> dict[str, Any]:
    return {
        "is_verifying": is_asked_for() or progress() is not None,
        "progress": progress(),
        "last": VerificationRun.objects.order_by("-pk").first(),
    }
