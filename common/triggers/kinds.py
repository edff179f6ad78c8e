"""The kinds of triggers, and their addresses."""

import re
from typing import Final
from urllib.parse import urlsplit

from django.db import models

from common.http.guard import OutboundRequestBlocked, check_url, reject_metadata_ip


class TriggerKind(models.TextChoices):
    """The tool that starts a run."""

    GITLAB = "gitlab", "GitLab pipeline"
    GITLAB_INPUTS = "gitlab_inputs", "GitLab pipeline (inputs)"
    GITLAB_TRIGGER = "gitlab_trigger", "GitLab pipeline (trigger token)"
    GITHUB = "github", "GitHub workflow"
    AZURE = "azure", "Azure pipeline"
    JENKINS = "jenkins", "Jenkins job"
    AIRFLOW = "airflow", "Airflow DAG"
    WEBHOOK = "webhook", "Signed webhook"


TOOL_NAMES: Final = {
    TriggerKind.GITLAB: "GitLab",
    TriggerKind.GITLAB_INPUTS: "GitLab",
    TriggerKind.GITLAB_TRIGGER: "GitLab",
    TriggerKind.GITHUB: "GitHub",
    TriggerKind.AZURE: "Azure Pipelines",
    TriggerKind.JENKINS: "Jenkins",
    TriggerKind.AIRFLOW: "Airflow",
    TriggerKind.WEBHOOK: "the webhook receiver",
}


_URL_FORMATS: Final = {
    TriggerKind.GITLAB: (
        re.compile(r".*/api/v4/projects/[^/]+\Z"),
        "https://gitlab.example.com/api/v4/projects/42",
    ),
    TriggerKind.GITHUB: (
        re.compile(r".*/repos/[^/]+/[^/]+/actions/workflows/[^/]+\Z"),
        "https://api.github.com/repos/acme/credit/actions/workflows/train.yml",
    ),
    TriggerKind.AZURE: (
        re.compile(r".+/_apis/pipelines/[0-9]+\Z"),
        "https://dev.azure.com/acme/credit/_apis/pipelines/7",
    ),
    TriggerKind.JENKINS: (
        re.compile(r".*?(/job/[^/]+)+\Z"),
        "https://jenkins.example.com/job/models/job/train-credit",
    ),
    TriggerKind.AIRFLOW: (
        re.compile(r".*/api/v[12]/dags/[^/]+\Z"),
        "https://airflow.example.com/api/v2/dags/train_credit",
    ),
}

_GITLAB: Final = (TriggerKind.GITLAB, TriggerKind.GITLAB_INPUTS, TriggerKind.GITLAB_TRIGGER)


_URL_FORMATS.update(dict.fromkeys(_GITLAB, _URL_FORMATS[TriggerKind.GITLAB]))
KINDS_WITH_REF: Final = (*_GITLAB, TriggerKind.GITHUB, TriggerKind.AZURE)


def find_address_error(kind: TriggerKind, address: str) -> str:
    """Validate the URL without a DNS lookup. Workers check the resolved address on every call."""
    try:
        reject_metadata_ip(check_url(address))
    except OutboundRequestBlocked as error:
        return error.message
    parts = urlsplit(address)
    pattern, example = _URL_FORMATS.get(kind, (None, ""))
    if pattern is not None and (not pattern.match(parts.path) or parts.query or ".." in parts.path):
        return f"Invalid URL for {kind.label}. Enter a URL like {example}."
    return ""
