"""`@pytest.mark.reasons("code", ...)` requires the test to make the product give those reasons."""

import pytest


def pytest_configure(config):
    config.addinivalue_line("markers", "reasons(*codes): the test must produce these reason codes")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    expected = {code for marker in item.iter_markers("reasons") for code in marker.args}
    if not expected:
        return (yield)
    from releases.reasons import Reason, ReasonCode  # noqa: PLC0415 -- needs Django
    from releases.rules.risks import classification  # noqa: PLC0415 -- needs Django

    build, produced = ReasonCode.__call__, []

    def record(code, *args, **params):
        produced.append(build(code, *args, **params))
        return produced[-1]

    make_serious = Reason.serious

    def check_classified(*args, **options):
        risk = make_serious(*args, **options)
        assert not risk.findings or risk.code in classification.ACCEPTED_BY_REQUESTER, risk.code
        return risk

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ReasonCode, "__call__", record)
        patch.setattr(Reason, "serious", check_classified)
        result = yield
    missing = expected - {reason.code for reason in produced}
    assert not missing, f"The test did not produce these reasons: {sorted(missing)}"
    assert all(reason.next_step for reason in produced if reason.who)
    return result
