"""A template tag that adds scores and statuses to a model's versions."""

from django import template

from releases.model_review.version_table import build_version_table

register = template.Library()
register.simple_tag(build_version_table)
