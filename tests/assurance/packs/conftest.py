"""Fixtures that give each test its own log. pytest reads this file before Django is loaded."""

import pytest


@pytest.fixture
def pack_builder(transactional_db, settings, tmp_path):
    from tests.assurance.packs.pack_builder import PackBuilder  # noqa: PLC0415 -- needs Django

    settings.LOG_ROOT = tmp_path / "published"
    settings.WITNESS_POLICY_FILE = ""
    return PackBuilder(settings.LOG_ROOT)


@pytest.fixture
def world(transactional_db, cached_world):
    """Return the sample payments project."""
    return cached_world


@pytest.fixture
def authority(settings, tmp_path):
    """Return a timestamp authority that Gatehouse trusts."""
    from tests.audit.anchors.timestamp_authority import Authority  # noqa: PLC0415 -- imported only when needed

    timestamp_authority = Authority(tmp_path / "authority")
    settings.TIMESTAMP_ROOTS_FILE = str(timestamp_authority.roots)
    return timestamp_authority


_CACHED_PACKS = {}


def _get_cached_pack(request, mode):
    """Build a pack of the sample project once per mode and cache it for all tests."""
    if mode not in _CACHED_PACKS:
        from tests.assurance.packs.pack_builder import build_sample_pack  # noqa: PLC0415 -- needs Django

        # Fixtures requested dynamically cannot tell pytest-django that they commit.
        request.node.add_marker(pytest.mark.django_db(transaction=True))
        world, pack_builder = (request.getfixturevalue(name) for name in ("world", "pack_builder"))
        # Only the partial pack has a timestamp, so that both cases are covered.
        authority = request.getfixturevalue("authority") if mode == "part" else None
        _CACHED_PACKS[mode] = build_sample_pack(world, pack_builder, mode, authority)
    return _CACHED_PACKS[mode]


@pytest.fixture
def sample_pack(request):
    """Return a cached partial pack and its keys. Using it needs no database."""
    return _get_cached_pack(request, "part")


@pytest.fixture
def full_pack(request):
    """Return a cached pack in full mode and its keys."""
    return _get_cached_pack(request, "full")


@pytest.fixture
def folder(sample_pack, tmp_path):
    """Return the directory of the extracted pack."""
    from tests.assurance.packs.pack_builder import extract_pack  # noqa: PLC0415 -- needs Django

    return extract_pack(sample_pack.data, tmp_path / "pack")
