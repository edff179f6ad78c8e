"""The app that provides the test suite's `flush` command."""

from django.apps import AppConfig


class SupportConfig(AppConfig):
    name = "tests.support"
    label = "tests_support"
