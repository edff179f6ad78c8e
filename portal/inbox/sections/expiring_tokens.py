"""Inbox section: service account tokens that expire soon, in the projects that the user administers."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.urls import reverse

from catalog.models import ApiToken
from catalog.permissions import Permission
from catalog.zones import describe_expiry
from common.credential_expiry import NOTICE_PERIOD, SHORT_LIFETIME
from portal.inbox.row import InboxRow
from portal.inbox.section import IS_UNARCHIVED_SQL, InboxSection, build_administers_sql


class ExpiringTokensSection(InboxSection):
    """A token that was in use stays for two weeks after its expiry, unless the account has a newer one."""

    name = "expiring_tokens"
    title = "Expiring CI tokens"
    position = 31
    source = f"""(
            SELECT token.id AS number, account.project_id, token.expires_at
            FROM catalog_serviceaccount account
            -- OFFSET 0 reads only the tokens of the user's projects, instead of all that expire soon.
            CROSS JOIN LATERAL (SELECT * FROM catalog_apitoken WHERE user_id = account.user_id OFFSET 0) token
            WHERE token.revoked_at IS NULL
              AND token.expires_at > statement_timestamp() - %(notice_period)s
              AND token.expires_at < statement_timestamp() + %(notice_period)s
              AND token.expires_at > token.created_at + %(short_lifetime)s
              AND (token.expires_at > statement_timestamp() OR token.last_used_at IS NOT NULL AND NOT EXISTS (
                  SELECT FROM catalog_apitoken newer WHERE newer.user_id = token.user_id
                    AND newer.created_at > token.expires_at - %(notice_period)s AND newer.id > token.id
              ))
              AND {build_administers_sql("account.project_id", Permission.MANAGE_SERVICE_ACCOUNTS)}
        ) cr WHERE {IS_UNARCHIVED_SQL}"""  # noqa: S608 -- composed of constants
    order = "cr.expires_at"
    needs_action = True
    lists_requests = False

    def get_parameters(self) -> Mapping[str, Any]:
        return {"notice_period": NOTICE_PERIOD, "short_lifetime": SHORT_LIFETIME}

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        tokens = ApiToken.objects.filter(pk__in=ids).order_by("expires_at")
        return [
            InboxRow(
                key=f"expiring-token-{token.pk}",
                url=reverse("catalog:token", args=[token.user.username, token.pk]),
                title=f"Replace the token “{token.name}” of {token.user.username}",
                when=None,
                reason=token.user.service_account.project.name,
                ask=f"It {describe_expiry(token.expires_at)}.",
            )
            for token in tokens.select_related("user__service_account__project")
        ]


SECTION: Final = ExpiringTokensSection()
