"""Plugin discovery."""

import sys
from importlib import import_module

import pytest

from common.plugins import load_app_modules, load_modules, load_subpackage_modules
from report_formats import discovery


@pytest.fixture
def make_package(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def make(name, *files):
        for file in ("__init__.py", *files):
            path = tmp_path / name / file
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
        return import_module(name)

    yield make
    for name in [name for name in sys.modules if name.startswith("acme_")]:
        del sys.modules[name]


def names(modules):
    return [module.__name__ for module in modules]


def test_modules_of_several_packages_are_loaded_in_order(make_package):
    first, second = make_package("acme_z", "b.py", "a.py"), make_package("acme_a", "c.py")
    assert names(load_modules(first, second)) == ["acme_z.a", "acme_z.b", "acme_a.c"]


def test_nested_modules_are_loaded_only_on_request(make_package):
    package = make_package("acme_a", "sub/__init__.py", "sub/inner.py")
    assert names(load_modules(package)) == ["acme_a.sub"]
    assert names(load_modules(package, recursive=True)) == ["acme_a.sub", "acme_a.sub.inner"]


def test_folder_plugins_ignore_plain_modules(make_package):
    package = make_package("acme_a", "base.py", "sub/__init__.py", "sub/plugin.py")
    assert names(load_subpackage_modules(package, "plugin")) == ["acme_a.sub.plugin"]


def test_a_folder_without_its_plugin_module_is_an_error(make_package):
    with pytest.raises(ModuleNotFoundError, match=r"acme_a\.sub\.plugin"):
        load_subpackage_modules(make_package("acme_a", "sub/__init__.py"), "plugin")


def test_apps_without_the_module_are_skipped():
    found = names(load_app_modules("audit_events"))
    assert "catalog.audit_events" in found
    assert not [name for name in found if name.startswith("django.")]


def test_a_parser_dropped_into_the_documented_folder_is_discovered(tmp_path, monkeypatch):
    package = import_module(discovery.DROP_IN_PACKAGE)
    assert package.__name__.split(".") == ["releases", "parsers"]
    (tmp_path / "acme.py").write_text(
        f"from {package.__name__}.kind import Kind\nclass Acme(Kind):\n    kind = 'acme'\n"
    )
    monkeypatch.setattr(package, "__path__", [*package.__path__, str(tmp_path)])
    discovery._discover_parser_paths.cache_clear()
    try:
        assert discovery.get_parser_paths()["acme"] == f"{package.__name__}.acme.Acme"
    finally:
        discovery._discover_parser_paths.cache_clear()
        sys.modules.pop(f"{package.__name__}.acme", None)
