"""``manage.py signer_key`` generates a signing key or prints its public key."""

import sys
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand, CommandError

from audit.config.environment import get_log_origin
from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SignatureType, SigningKey


class Command(BaseCommand):
    """Writes only to standard output."""

    help = "Print a new signing key or, with --public, the verifier keys for the keys on standard input."
    requires_system_checks: list[str] = []

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--name", default="", help="the log's name (default: LOG_ORIGIN)")
        parser.add_argument(
            "--ml-dsa", action="store_true", help="generate an ML-DSA-44 cosigning key"
        )
        parser.add_argument(
            "--public",
            action="store_true",
            help="read private keys from standard input and print their public keys",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        kind = SignatureType.ML_DSA_44_COSIGNATURE if options["ml_dsa"] else SignatureType.ED25519
        try:
            if options["public"]:
                for line in sys.stdin.read().split():
                    self.stdout.write(str(SigningKey.parse(line).verifier))
            else:
                self.stdout.write(
                    SigningKey.generate(options["name"] or get_log_origin(), kind).encoded
                )
        except MalformedDocument as error:
            raise CommandError(str(error)) from error
