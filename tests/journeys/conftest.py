import pytest


@pytest.fixture
def reader(browser):
    """A browser and a terminal, and an installation that has no accounts yet."""
    from tests.support.manual_reader import open_reader  # noqa: PLC0415 -- Playwright is slow to import

    with open_reader(browser) as reader:
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        yield reader
