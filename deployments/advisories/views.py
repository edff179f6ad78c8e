"""The advisory feeds page. Superusers only."""

from typing import Any

from django.forms import model_to_dict
from django.urls import reverse

from catalog.views.page import Page, PageAction
from common.forms.outdated import reject_if_outdated
from deployments.advisories.actions import configure_feeds, request_sync, require_feed_administrator
from deployments.advisories.forms import FeedSettingsForm
from deployments.advisories.models import FeedSettings


class FeedsPage(Page):
    """``/advisory-feeds/``."""

    template_name = "deployments/advisory_feeds.html"

    def get_success_url(self) -> str:
        return reverse("deployments:advisory-feeds")

    def get_context(self) -> dict[str, Any]:
        require_feed_administrator(self.caller)
        row = FeedSettings.load()
        return {
            "feed_settings": row,
            "missing": sum(feed.missing for feed in row.feeds),
            "form": _build_form(row),
        }


class SaveFeeds(PageAction, FeedsPage):
    """``/advisory-feeds/save/``."""

    def get_form(self, data: Any = None) -> FeedSettingsForm:
        require_feed_administrator(self.caller)
        return _build_form(FeedSettings.load(), data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        configure_feeds(**fields, by=self.caller)
        return "Saved the advisory feeds."


class SyncFeeds(PageAction, FeedsPage):
    """``/advisory-feeds/sync/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        request_sync(accept_removals="accept_removals" in self.request.POST, by=self.caller)
        return "Requested a sync."


def _build_form(row: FeedSettings, data: Any = None) -> FeedSettingsForm:
    return reject_if_outdated(FeedSettingsForm(data, initial=model_to_dict(row)))
