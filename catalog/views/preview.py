"""Show what a form will write, and write it after confirmation."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from django.http import HttpResponse
from django.shortcuts import render
from django.utils.crypto import salted_hmac

from catalog.views.page import PageAction
from common.pasted_lists import IgnoredText


@dataclass(frozen=True)
class Preview:
    """A table of planned writes. ``details`` is not shown, but must not change before confirmation."""

    title: str
    submit_label: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    ignored: Sequence[IgnoredText]
    warnings: Sequence[str] = ()
    details: str = ""

    @property
    def digest(self) -> str:
        return salted_hmac("preview", repr(self), algorithm="sha256").hexdigest()


class PreviewMixin(PageAction):
    """Runs the action only if the user has confirmed the preview that its input produces now."""

    def build_preview(self, fields: dict[str, Any]) -> Preview | None:
        """Check the permissions and return the preview, or None if the action needs none."""
        raise NotImplementedError

    def run_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        data = self.request.POST
        if "edit_list" in data:
            context: dict[str, Any] = {self.form_name: self.get_form(data)}
            return self.render_page(**context)
        preview = self.build_preview(fields)
        if preview is None or data.get("confirmed") == preview.digest:
            return super().run_action(fields)
        context = {
            "preview": preview,
            "is_outdated": "confirmed" in data,
            "fields": self.get_posted_fields("confirmed"),
        }
        return render(self.request, "catalog/preview.html", context)
