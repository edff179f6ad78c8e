"""``manage.py build_pack --project payments --output pack.zip``: build an evidence pack now."""

import os
import shutil
import time
from argparse import ArgumentParser
from pathlib import Path
from typing import Any, Final

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from assurance.management.period_options import add_period_options, read_period_options
from assurance.packs.build import build_evidence_pack
from assurance.packs.download import download_pack
from assurance.packs.errors import PackRequestError
from assurance.packs.models import Pack, PackState
from assurance.packs.request import request_pack
from assurance.packs.scope import DEFAULT_SAMPLE_SIZE, PackMode, PackScope
from audit.recording.log_subject import get_system_actor
from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.models import Tier

_CHECKPOINT_TIMEOUT_SECONDS: Final = 60.0
"""Seconds to wait for a signed checkpoint that covers the request."""


class Command(BaseCommand):
    """Exits with status 0 if the file was written, and otherwise with 1 and an error message."""

    help = "Build an evidence pack. The pack and its audit events are the same as from the web UI."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--output", required=True, type=Path, help="path of the ZIP file to write"
        )
        parser.add_argument("--project", help="limit to this project slug")
        parser.add_argument("--model", help="export the record of this model in the project")
        parser.add_argument(
            "--tier", choices=Tier.values, help="limit to environments of this tier"
        )
        parser.add_argument("--environment", help="limit to this environment")
        parser.add_argument(
            "--change-request", type=_parse_change_number, action="append", metavar="CR-12"
        )
        add_period_options(parser)
        parser.add_argument(
            "--control", help="include this control's check results, such as soc2/CC8.1"
        )
        parser.add_argument(
            "--full", action="store_true", help="include every entry of the audit log"
        )
        parser.add_argument(
            "--samples", type=int, default=DEFAULT_SAMPLE_SIZE, help="number of changes to sample"
        )
        parser.add_argument("--sample", type=_parse_change_number, action="append", metavar="CR-12")
        parser.add_argument("--purpose", default="")
        parser.add_argument("--as", dest="username", help="run as this user")

    def handle(self, *args: Any, **options: Any) -> None:
        options["since"], options["until"] = read_period_options(options, self.stderr)
        by, output = self._get_user(options["username"]), options["output"]
        if not os.access(output if output.exists() else output.parent, os.W_OK):
            raise CommandError(
                f"Cannot write {output}. Choose a writable directory, such as /tmp in a container."
            )
        with use_request_origin(RequestOrigin("command")):
            try:
                pack = self._build_or_wait(request_pack(_build_scope(options), by=by))
            except PackRequestError as error:
                raise CommandError(error.sentence) from error
            if pack.state != PackState.READY:
                raise CommandError(pack.reason)
            try:
                with download_pack(pack, by=by) as stream, output.open("wb") as out:
                    shutil.copyfileobj(stream, out, 1 << 20)
            except OSError as error:
                raise CommandError(
                    f"Built {pack} but could not write the file: {error}. Download it from the "
                    "Evidence packs page."
                ) from error
        self.stdout.write(f"{pack.sha256}  {output}")

    @staticmethod
    def _get_user(username: str | None) -> Any:
        if username is None:
            return get_system_actor()
        account = get_user_model().objects.filter(username=username).first()
        if account is None:
            raise CommandError(f"User {username!r:.80} does not exist.")
        return account

    def _build_or_wait(self, pack: Pack) -> Pack:
        """Build the pack in this process, or wait if a worker claimed it first."""
        deadline = time.monotonic() + _CHECKPOINT_TIMEOUT_SECONDS
        while not pack.is_finished:
            build_evidence_pack(pack.pk, worker="build_pack")
            pack.refresh_from_db()
            if pack.state == PackState.WAITING and time.monotonic() > deadline:
                raise CommandError(
                    f"{pack.reason} A worker will continue building {pack} in the background."
                )
            if not pack.is_finished:
                time.sleep(0.5)
        return pack


def _build_scope(options: dict[str, Any]) -> PackScope:
    selected, sampled = options["change_request"], options["sample"]
    return PackScope(
        project=options["project"],
        tier=options["tier"],
        model=options["model"],
        environment=options["environment"],
        change_requests=tuple(selected) if selected else None,
        since=options["since"],
        until=options["until"],
        control=options["control"],
        mode=PackMode.FULL if options["full"] else PackMode.PART,
        samples=options["samples"],
        sampled=tuple(sampled) if sampled else None,
        purpose=options["purpose"],
    )


def _parse_change_number(text: str) -> int:
    return int(text.upper().removeprefix("CR-"))
