"""The page where users choose their time zone."""

from typing import Any

from django import forms
from django.urls import reverse
from django.utils import timezone

from catalog.actions.change_person import change_person
from catalog.views.page import FormPage
from catalog.zones import COOKIE, names_to_choose, zone_named


class TimeZoneForm(forms.Form):
    """Selects a time zone."""

    time_zone = forms.ChoiceField(label="Time zone")

    def __init__(self, data: Any, *, chosen: str, here: str) -> None:
        super().__init__(data, initial={"time_zone": here or chosen})
        field = self.fields["time_zone"]
        if isinstance(field, forms.ChoiceField):
            # Keep a legacy zone name selectable if it is in use.
            names = dict.fromkeys([*names_to_choose(), chosen, *filter(None, [here])])
            field.choices = [(name, name.replace("_", " ")) for name in names]


class TimeZonePage(FormPage):
    """``/account/time-zone/``."""

    template_name = "account/time_zone.html"

    @property
    def here(self) -> str:
        """The browser's time zone if it differs from the current one, otherwise empty."""
        cookie_value = self.request.COOKIES.get(COOKIE, "")
        return (
            cookie_value
            if zone_named(cookie_value) and cookie_value != timezone.get_current_timezone_name()
            else ""
        )

    def form(self, data: Any = None) -> TimeZoneForm:
        """Preselect the browser's time zone, because users usually come here after traveling."""
        return TimeZoneForm(data, chosen=timezone.get_current_timezone_name(), here=self.here)

    def context(self) -> dict[str, Any]:
        """Show the current and the browser's time zone."""
        current_zone = timezone.get_current_timezone_name()
        return {"here": self.here.replace("_", " "), "shown": current_zone.replace("_", " ")}

    def act(self, fields: dict[str, Any]) -> str:
        change_person(self.caller, time_zone=fields["time_zone"], by=self.caller)
        return f"Time zone changed to {fields['time_zone'].replace('_', ' ')}."

    def back(self) -> str:
        return reverse("catalog:time-zone")
