"""Every type of setting can be read from the file that NAME_FILE points to."""

from functools import partial

import pytest
from django.core.exceptions import ImproperlyConfigured

from portal.settings.env import env_bool, env_choice, env_int, env_list, env_str


@pytest.mark.parametrize(
    ("read", "content", "value"),
    [
        (partial(env_int, default=1), "42\n", 42),
        (partial(env_bool, default=False), "True\n", True),
        (partial(env_choice, choices=["a", "b"], default="a"), "b\n", "b"),
        (env_list, "a, b\n", ["a", "b"]),
    ],
)
def test_setting_is_read_from_its_file(read, content, value, tmp_path, monkeypatch):
    (tmp_path / "value").write_text(content)
    monkeypatch.setenv("EXAMPLE_FILE", str(tmp_path / "value"))
    assert read("EXAMPLE") == value


def test_missing_file_names_the_setting(tmp_path, monkeypatch):
    monkeypatch.setenv("EXAMPLE_FILE", str(tmp_path / "missing"))
    with pytest.raises(ImproperlyConfigured, match="Cannot read EXAMPLE_FILE"):
        env_str("EXAMPLE")


@pytest.mark.parametrize(
    ("text", "value"), [("false", False), ("FALSE", False), ("true", True), ("True", True)]
)
def test_boolean_ignores_case(text, value, monkeypatch):
    monkeypatch.setenv("EXAMPLE", text)
    assert env_bool("EXAMPLE", default=not value) is value


def test_boolean_rejects_other_words(monkeypatch):
    monkeypatch.setenv("EXAMPLE", "flase")
    with pytest.raises(ImproperlyConfigured, match="EXAMPLE must be True or False, not 'flase'"):
        env_bool("EXAMPLE", default=False)
