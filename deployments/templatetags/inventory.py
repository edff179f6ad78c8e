"""Template tags for the inventory, and for linking vulnerability IDs to it."""

from datetime import datetime
from urllib.parse import urlencode

from django import template
from django.template.defaultfilters import truncatechars
from django.urls import reverse
from django.utils.html import format_html
from django.utils.safestring import SafeString

from catalog.templatetags import ui
from deployments.inventory.details import FoundVulnerability
from deployments.inventory.findings import get_waiver_state
from deployments.inventory.running import RunningArtifact
from report_formats.inventory import VULNERABILITY_ID

register = template.Library()
register.filter("waiver_state", get_waiver_state)


@register.filter
def words(value: object) -> str:
    """Turn a VEX label such as ``not_affected`` into words."""
    return str(value).replace("_", " ")


@register.filter
def quoted(name: str) -> str:
    """Return the query for exactly this package name."""
    return f'"{name}"'


@register.simple_tag
def artifact_cells(item: RunningArtifact) -> SafeString:
    """Render the first two cells of a row: the environment and the artifact."""
    location = item.location
    artifact: str = item.artifact or "Unbound workload"
    if item.version_id:
        url = reverse("releases:artifact-version", args=[item.version_id])
        link = '<a href="{}" title="{}">{} {}</a>'
        artifact = format_html(link, url, item.digest, item.artifact, item.version)
    return format_html(
        '<th scope="row"><a href="{}">{} / {}</a></th><td>{}</td>',
        reverse("deployments:environment", args=[location.project, location.name]),
        location.project,
        location.name,
        artifact,
    )


@register.simple_tag
def fix_and_source(entry: FoundVulnerability) -> SafeString:
    """Render the fixed version, and a link to the advisory if a feed has one."""
    fix = f"· fix: {truncatechars(entry.fixed_in, 60)}" if entry.fixed_in else ""
    if not entry.advisory:
        return format_html("{}", fix)
    fix += " (Ubuntu Pro)" if fix and entry.needs_subscription else ""
    html = '{} · <a class="gh-nowrap" href="{}" rel="noreferrer">{}</a>'
    return format_html(html, fix or "· no fix", entry.advisory_url, entry.advisory)


@register.simple_tag
def report_age(when: datetime | None) -> SafeString:
    """Render the time since a report was uploaded."""
    if when is None:
        return format_html('<span class="gh-quiet">{}</span>', "None")
    html = '<time datetime="{}" title="{}">{}</time>'
    return format_html(html, ui.utc_iso(when), ui.moment_in_full(when), ui.since(when))


@register.simple_tag
def vulnerability_link(identifier: object) -> SafeString:
    """Link to where a vulnerability runs. Other text, such as the ID of a lint rule, is only escaped."""
    if not VULNERABILITY_ID.fullmatch(str(identifier)):
        return format_html("{}", identifier)
    url = f"{reverse('deployments:inventory')}?{urlencode({'vulnerability': identifier})}"
    return format_html('<a href="{}" title="Find where this runs">{}</a>', url, identifier)
