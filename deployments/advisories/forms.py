"""The form of the advisory feeds page."""

from django import forms

from deployments.advisories.models import MAX_URL_LENGTH


class FeedSettingsForm(forms.Form):
    """The switch and the mirrors."""

    enabled = forms.BooleanField(
        required=False,
        label="Match packages against advisories",
        help_text="Downloads whole feeds every day. No package names are sent.",
    )
    osv_url = forms.CharField(
        required=False,
        max_length=MAX_URL_LENGTH,
        widget=forms.URLInput,
        label="OSV address",
        help_text="The folder that contains PyPI/all.zip. Clear it to use the public feed.",
    )
    kev_url = forms.CharField(
        required=False,
        max_length=MAX_URL_LENGTH,
        widget=forms.URLInput,
        label="KEV address",
        help_text="The catalog's JSON file. Clear it to use the public feed.",
    )
