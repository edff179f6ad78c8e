"""Plugin discovery: adding a module to a package is enough to register a plugin.

Modules are returned in file name order. Callers sort by an attribute of the plugin, so that renaming a
file changes no behavior.
"""

from importlib import import_module
from pkgutil import iter_modules
from types import ModuleType

from django.apps import apps
from django.utils.module_loading import module_has_submodule


def load_modules(*packages: ModuleType, recursive: bool = False) -> list[ModuleType]:
    """Import and return the modules and subpackages of each package."""
    modules = []
    for package in packages:
        for found in iter_modules(package.__path__, f"{package.__name__}."):
            module = import_module(found.name)
            modules.append(module)
            if recursive and found.ispkg:
                modules += load_modules(module, recursive=True)
    return modules


def load_subpackage_modules(package: ModuleType, name: str) -> list[ModuleType]:
    """Import and return the module ``name`` of each subpackage, for plugins that are folders."""
    children = iter_modules(package.__path__, f"{package.__name__}.")
    return [import_module(f"{child.name}.{name}") for child in children if child.ispkg]


def load_app_modules(name: str) -> list[ModuleType]:
    """Import and return the module ``name`` of each app that has one, in ``INSTALLED_APPS`` order."""
    return [
        import_module(f"{app.name}.{name}")
        for app in apps.get_app_configs()
        if app.module and module_has_submodule(app.module, name)
    ]
