"""Read the change report and the checks that it shares with the controls."""

import csv
import io

from django.test import Client

from assurance.change_report.rows import iter_rows
from assurance.change_report.scope import ReportScope
from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from releases.models import ChangeRecord, ChangeRequest
from tests import factories

API = "/api/v1/audit/change-report/"
PAGE = "/audit/change-report/"


def read_rows(**scope):
    """Return the rows, oldest first."""
    return list(iter_rows(ReportScope(projects=None, **scope)))[::-1]


def summarize(row):
    return row.tests, row.independent, [exception.code for exception in row.exceptions]


def run_check(name, **scope):
    checks = [get_all_checks()[name]]
    return run_checks(checks, ControlScope(projects=None, **scope), whole=True)[name]


def api_client(user):
    return Client(headers={"Authorization": f"Bearer {factories.token(user)}"})


def read_csv(response):
    return list(csv.DictReader(io.StringIO(response.getvalue().decode("utf-8-sig"))))


def store_as_version_0_5(**fields):
    """Leave the closed requests as that version would, so that their records are reconstructed."""
    kept = ("commits", "commit_count", "tickets", "authors", "has_former_authors")
    for number, summary in ChangeRequest.objects.values_list("number", "summary"):
        older = {"summary": summary and {name: summary[name] for name in kept}}
        ChangeRequest.objects.filter(pk=number).update(**older | fields)
    ChangeRecord.objects.all().delete()
