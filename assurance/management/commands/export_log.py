"""``manage.py export_log --output log.jsonl``: write the sealed entries to a file or stdout."""

import sys
from argparse import ArgumentParser
from contextlib import nullcontext
from pathlib import Path
from typing import Any

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from assurance.exports.bulk_export import BulkExportFormat, BulkExportOptions, export_audit_log
from assurance.management.period_options import add_period_options, read_period_options
from assurance.packs.errors import PackPermissionDenied
from audit.recording.log_subject import get_system_actor
from audit.recording.origin import RequestOrigin, use_request_origin


class Command(BaseCommand):
    """Exits with status 0 if the export is complete, and otherwise with 1 and an error message."""

    help = (
        "Export the audit log as JSON Lines or CSV with bounded memory use. The export is audited."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--output", required=True, help="output file, or - for standard output")
        parser.add_argument(
            "--format", choices=list(BulkExportFormat), default=BulkExportFormat.JSON_LINES
        )
        parser.add_argument("--project", help="limit to this project slug")
        parser.add_argument("--type", help="limit to this event type, such as releases.approved")
        add_period_options(parser)
        parser.add_argument(
            "--after", type=int, default=-1, help="export only entries after this leaf index"
        )
        parser.add_argument("--as", dest="username", help="run as this user")

    def handle(self, *args: Any, **options: Any) -> None:
        options["since"], options["until"] = read_period_options(options, self.stderr)
        names = ("project", "type", "since", "until", "after")
        export_options = BulkExportOptions(
            format=BulkExportFormat(options["format"]), **{name: options[name] for name in names}
        )
        with use_request_origin(RequestOrigin("command")):
            try:
                stream = export_audit_log(export_options, by=self._get_user(options["username"]))
            except PackPermissionDenied as error:
                raise CommandError(error.sentence) from error
        try:
            with _open_output(options["output"]) as out:
                for chunk in stream:
                    out.write(chunk)
        except OSError as error:
            raise CommandError(f"The export is incomplete: {error}") from error
        self.stderr.write(f"{stream.digest.hexdigest()}  {options['output']} ({stream.size} bytes)")

    @staticmethod
    def _get_user(username: str | None) -> Any:
        if username is None:
            return get_system_actor()
        account = get_user_model().objects.filter(username=username).first()
        if account is None:
            raise CommandError(f"User {username!r:.80} does not exist.")
        return account


def _open_output(output: str) -> Any:
    return nullcontext(sys.stdout.buffer) if output == "-" else Path(output).open("wb")
