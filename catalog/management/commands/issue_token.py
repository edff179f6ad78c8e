"""``manage.py issue_token ACCOUNT``: issue an API token and print it."""

from argparse import ArgumentParser
from datetime import timedelta
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.utils import timezone

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.actions.issue_token import MAX_TOKEN_LIFETIME, issue_token
from catalog.errors import DomainError
from catalog.models import TokenScope, User, get_system_user

DEFAULT_LIFETIME_DAYS = 90
DEFAULT_SERVICE_ACCOUNT_SCOPES = (
    TokenScope.READ,
    TokenScope.ARTIFACTS,
    TokenScope.RELEASES,
    TokenScope.CHANGES,
)


class Command(BaseCommand):
    """Anyone with shell access to the server can issue a token for any account."""

    help = (
        "Issue an API token for a user or service account. Prints only the token, which is not "
        "shown again."
    )

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("account", help="username of the user or service account")
        parser.add_argument(
            "--scope",
            action="append",
            choices=TokenScope.values,
            help=(
                "token scope; can be repeated (default: all scopes for a user; "
                f"{', '.join(DEFAULT_SERVICE_ACCOUNT_SCOPES)} for a service account)"
            ),
        )
        parser.add_argument(
            "--days",
            type=float,
            default=DEFAULT_LIFETIME_DAYS,
            help=(
                f"days until the token expires (default: {DEFAULT_LIFETIME_DAYS}, maximum: "
                f"{MAX_TOKEN_LIFETIME.days})"
            ),
        )
        parser.add_argument(
            "--name",
            default="issued at the command line",
            help="name that describes the token's purpose",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        account = User.objects.filter(username=options["account"]).first()
        if account is None:
            raise CommandError(f"Account {options['account']!r} does not exist.")
        scopes = options["scope"] or (
            TokenScope.values if account.is_person else DEFAULT_SERVICE_ACCOUNT_SCOPES
        )
        try:
            with use_request_origin(RequestOrigin("command")):
                _, plaintext = issue_token(
                    account,
                    name=options["name"],
                    scopes=[str(scope) for scope in scopes],
                    expires_at=timezone.now() + timedelta(days=options["days"]),
                    by=get_system_user(),
                )
        except (DomainError, OverflowError, ValueError) as error:
            raise CommandError(str(error)) from error
        self.stdout.write(plaintext)
