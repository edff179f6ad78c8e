"""A pipeline target with a trigger, and a clock for its requests."""

from datetime import timedelta

from django.db.models import F

from catalog.secrets.actions import set_secret
from common.triggers.kinds import KINDS_WITH_REF
from deployments.actions.set_target import TargetSpec, set_target
from deployments.lifecycle.dispatch_queue import find_due_dispatches
from deployments.models import Deployment, Dispatch
from deployments.runner.dispatch import run_dispatch
from releases.models import ChangeRequest
from tests import factories


def build_trigger(tool, kind="github"):
    ref = {"ref": "main"} if kind in KINDS_WITH_REF else {}
    return {"kind": kind, "address": tool.address, "secret": "trigger", **ref}


def add_trigger(environment, tool, kind="github", by=None):
    by = by or factories.admin()
    value = tool.trigger_token if kind == "gitlab_trigger" else tool.secret
    set_secret(environment.project, name="trigger", value=value, hosts=["127.0.0.1"], by=by)
    set_target(
        environment, TargetSpec(executor="pipeline", trigger=build_trigger(tool, kind)), by=by
    )


def pass_time(seconds):
    elapsed = timedelta(seconds=seconds)
    for rows, names in (
        (ChangeRequest.objects.filter(state="queued"), ("state_since", "run_waiting_at")),
        (Dispatch.objects, ("began_at", "called_at", "try_at")),
        (Deployment.objects, ("finished_at",)),
    ):
        rows.update(**{name: F(name) - elapsed for name in names})


def sweep_after(seconds=15):
    pass_time(seconds)
    for number in find_due_dispatches():
        run_dispatch(number)
