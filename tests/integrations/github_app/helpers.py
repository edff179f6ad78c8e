"""Set up the App and deliver its webhooks."""

import json

from rest_framework.test import APIClient

from deployments.actions.set_target import TargetSpec, set_target
from integrations.github_app.actions.assign import assign_repository
from integrations.github_app.actions.register import register_app
from tests import factories
from tests.support.fake_github import APP_ID, WEBHOOK_SECRET, get_private_key, sign

COMMIT = "9f31" * 10
REVIEW = "actions/review-custom-gates-for-run"
CREATE_TOKEN = "apps/create-installation-access-token"
DISPATCH = "actions/create-workflow-dispatch"


def build_settings(github):
    return {
        "app_id": APP_ID,
        "url": github.url,
        "private_key": get_private_key()[0],
        "webhook_secret": WEBHOOK_SECRET,
    }


def register(github):
    return register_app(**build_settings(github), by=factories.admin())


def assign(project, repository="acme/payments", prefix="", grants=None):
    return assign_repository(
        project,
        repository=repository,
        environment_prefix=prefix,
        grants=grants,
        by=factories.admin(),
    )


def deliver(event, *, secret=WEBHOOK_SECRET, url="/api/v1/github-app/webhook/"):
    body = json.dumps(event).encode()
    headers = {
        "x-github-event": "deployment_protection_rule",
        "x-hub-signature-256": sign(body, secret),
    }
    return APIClient().post(url, body, content_type="application/json", headers=headers)


def submit(world):
    return world.request(world.release(world.version(commit=COMMIT)))


def build_workflow_url(github, repository="acme/payments"):
    return f"{github.api_url}/repos/{repository}/actions/workflows/release.yml"


def add_app_trigger(environment, github, repository="acme/payments", by=None):
    trigger = {"kind": "github", "address": build_workflow_url(github, repository), "ref": "main"}
    set_target(
        environment, TargetSpec(executor="pipeline", trigger=trigger), by=by or factories.admin()
    )
