"""A template filter that renders release notes."""

from django import template

from releases.contents.notes import render_notes

register = template.Library()
register.filter("render_notes", render_notes)
