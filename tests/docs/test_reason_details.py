"""reasons.toml adds edge cases to the reference of reason codes."""

import pytest

from devkit.docs.reasons import render_reasons
from releases.reasons import Risk, Wait


def test_details_follow_the_explanation_of_their_code(tmp_path):
    details = tmp_path / "reasons.toml"
    details.write_text('pinned = "An edge case."')
    text = render_reasons(details)
    assert f"### `pinned`\n\n{Wait.PINNED().message}\n\nAn edge case.\n\n### " in text
    assert text.count("An edge case.") == 1


def test_only_a_risk_with_its_own_next_step_shows_it():
    text = render_reasons()
    assert Risk.MALWARE().explanation in text
    assert Risk.HELM_VALUES.next_step not in text
    assert Wait.PINNED.next_step not in text


def test_unknown_code_is_rejected(tmp_path):
    details = tmp_path / "reasons.toml"
    details.write_text('pined = "An edge case."')
    with pytest.raises(ValueError, match="unknown reason codes: pined"):
        render_reasons(details)
