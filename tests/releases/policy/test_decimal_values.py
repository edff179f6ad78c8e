"""Policies hold decimals as text."""

from releases.actions.save_policy_version import find_policy_errors


def test_error_about_a_float_suggests_text(db):
    assert 'as text, such as "0.05"' in find_policy_errors({"threshold": 0.5})[0]
