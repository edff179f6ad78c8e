"""The page where users choose their time zone."""

from typing import Any

from django import forms
from django.urls import reverse
from django.utils import timezone

from catalog.actions.update_user import update_user
from catalog.views.page import FormPage
from catalog.zones import TIME_ZONE_COOKIE, find_zone, get_selectable_zones


class TimeZoneForm(forms.Form):
    """Selects a time zone."""

    time_zone = forms.ChoiceField(label="Time zone")

    def __init__(self, data: Any, *, current_zone: str, browser_zone: str) -> None:
        super().__init__(data, initial={"time_zone": browser_zone or current_zone})
        field = self.fields["time_zone"]
        if isinstance(field, forms.ChoiceField):
            # Keep a legacy zone name selectable if it is in use.
            names = dict.fromkeys(
                [*get_selectable_zones(), current_zone, *filter(None, [browser_zone])]
            )
            field.choices = [(name, name.replace("_", " ")) for name in names]


class TimeZonePage(FormPage):
    """``/account/time-zone/``."""

    template_name = "catalog/time_zone.html"

    @property
    def browser_zone(self) -> str:
        """The browser's time zone if it differs from the current one, otherwise empty."""
        cookie_value = self.request.COOKIES.get(TIME_ZONE_COOKIE, "")
        return (
            cookie_value
            if find_zone(cookie_value) and cookie_value != timezone.get_current_timezone_name()
            else ""
        )

    def get_form(self, data: Any = None) -> TimeZoneForm:
        """Preselect the browser's time zone, because users usually come here after traveling."""
        return TimeZoneForm(
            data, current_zone=timezone.get_current_timezone_name(), browser_zone=self.browser_zone
        )

    def get_context(self) -> dict[str, Any]:
        """Show the current and the browser's time zone."""
        current_zone = timezone.get_current_timezone_name()
        return {
            "here": self.browser_zone.replace("_", " "),
            "shown": current_zone.replace("_", " "),
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        update_user(self.caller, time_zone=fields["time_zone"], by=self.caller)
        return f"Time zone changed to {fields['time_zone'].replace('_', ' ')}."

    def get_success_url(self) -> str:
        return reverse("catalog:time-zone")
