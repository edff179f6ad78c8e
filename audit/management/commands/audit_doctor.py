"""``manage.py audit_doctor`` checks the audit log's database protections."""

import json
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand

from audit.doctor.checks import run_doctor_checks


class Command(BaseCommand):
    """Exits with status 0 if all checks pass, and 1 otherwise."""

    help = "Check the audit log's roles, privileges, triggers, settings and sequence numbers."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--json", action="store_true", help="print the results as JSON")

    def handle(self, *args: Any, **options: Any) -> None:
        findings = run_doctor_checks()
        ok = all(finding.ok for finding in findings)
        if options["json"]:
            checks = [finding.as_dict() for finding in findings]
            self.stdout.write(json.dumps({"ok": ok, "checks": checks}, indent=2))
        else:
            for finding in findings:
                mark = self.style.SUCCESS("ok  ") if finding.ok else self.style.ERROR("BAD ")
                self.stdout.write(f"{mark} {finding.name}: {finding.sentence}")
        if not ok:
            raise SystemExit(1)
