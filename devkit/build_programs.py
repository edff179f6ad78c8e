"""Build the CLI and the verifier, which users download as single files, from their source modules.

``python -m devkit.build_programs`` writes both files; ``--check`` fails if either is out of date.

The modules of a program are in the ``src`` package next to the built file. ``main.py`` is the entry point,
and its docstring becomes the program's. The built file has one namespace, so top-level names must be unique
and modules must import each other with a top-level ``from package.module import name``.
"""

import argparse
import ast
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[1]
PROGRAMS: Final = (Path("integrations/cli/gatehouse.py"), Path("audit/verify/gatehouse_verify.py"))
ENTRY_POINT: Final = "main"

Import = ast.Import | ast.ImportFrom


class BuildError(Exception):
    """The modules cannot be combined into one file."""


@dataclass
class Module:
    """A source module, split into its docstring, imports and code."""

    name: str
    docstring: str = ""
    code: str = ""
    dependencies: list[str] = field(default_factory=list)
    imports: list[Import] = field(default_factory=list)
    typing_imports: list[Import] = field(default_factory=list)
    definitions: set[str] = field(default_factory=set)


def parse_module(path: Path, package: str) -> Module:
    """Read a module and separate its imports, which the build merges, from its code."""
    source = path.read_text(encoding="utf-8")
    tree = ast.parse(source, path)
    if not ast.get_docstring(tree):
        raise BuildError(f"{path} has no docstring. Add one; it becomes the section header.")
    module = Module(path.stem, ast.get_source_segment(source, tree.body[0]) or "")
    removed = [tree.body[0]]
    for node in tree.body[1:]:
        if dependency := _imported_module(node, package):
            module.dependencies.append(dependency)
            removed.append(node)
            continue
        _reject_internal_imports(node, path, package)
        if isinstance(node, Import):
            module.imports.append(node)
        elif typing_imports := _typing_imports(node):
            module.typing_imports += typing_imports
        elif (names := set(_defined_names(node))) != {"__all__"}:
            module.definitions |= names
            continue
        removed.append(node)
    skipped = {line for node in removed for line in range(node.lineno, (node.end_lineno or 0) + 1)}
    lines = enumerate(source.split("\n"), start=1)
    module.code = "\n".join(line for number, line in lines if number not in skipped).strip()
    return module


def _imported_module(node: ast.stmt, package: str) -> str:
    """Return the module name for ``from package.module import name``, and "" for other statements."""
    if not isinstance(node, ast.ImportFrom) or any(alias.asname for alias in node.names):
        return ""
    parent, _, name = (node.module or "").rpartition(".")
    return name if parent == package else ""


def _reject_internal_imports(statement: ast.stmt, path: Path, package: str) -> None:
    for node in ast.walk(statement):
        if isinstance(node, Import) and any(
            origin.startswith((".", f"{package.partition('.')[0]}."))
            for _, origin in _imported_names(node)
        ):
            raise BuildError(
                f"{path}:{node.lineno}: cannot inline `{ast.unparse(node)}`. "
                f"Use `from {package}.MODULE import NAME` at the top level, without `as`."
            )


def _typing_imports(node: ast.stmt) -> list[Import]:
    """Return the imports of an ``if TYPE_CHECKING:`` block that contains nothing else."""
    if not isinstance(node, ast.If) or ast.unparse(node.test) != "TYPE_CHECKING" or node.orelse:
        return []
    imports = [child for child in node.body if isinstance(child, Import)]
    return imports if imports == node.body else []


def _imported_names(node: Import) -> Iterator[tuple[str, str]]:
    """Yield each name that an import binds, with the dotted path that it refers to."""
    prefix = f"{'.' * node.level}{node.module or ''}." if isinstance(node, ast.ImportFrom) else ""
    for alias in node.names:
        yield alias.asname or alias.name, prefix + alias.name


def _defined_names(node: ast.AST) -> Iterator[str]:
    """Yield the module-level names that a statement binds."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        yield node.name
    elif isinstance(node, Import):
        yield from (name for name, _ in _imported_names(node))
    elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        yield node.id
    elif not isinstance(node, ast.comprehension):
        for child in ast.iter_child_nodes(node):
            yield from _defined_names(child)


def sort_modules(modules: dict[str, Module]) -> list[Module]:
    """Return the modules with each one after its dependencies and the entry point last."""
    ordered: dict[str, Module] = {}

    def visit(name: str, importers: tuple[str, ...]) -> None:
        if name in importers:
            raise BuildError(f"Import cycle: {' -> '.join((*importers, name))}.")
        if name not in modules:
            raise BuildError(f"{name}.py does not exist.")
        if name not in ordered:
            for dependency in modules[name].dependencies:
                visit(dependency, (*importers, name))
            ordered[name] = modules[name]

    visit(ENTRY_POINT, ())
    if unused := sorted(modules.keys() - ordered.keys()):
        raise BuildError(f"No module imports {unused[0]}.py. Import it or delete it.")
    return list(ordered.values())


def _reject_duplicate_names(modules: Sequence[Module]) -> None:
    origins: dict[str, str] = {}
    for module in modules:
        bindings = [(name, f"{module.name}.py") for name in sorted(module.definitions)]
        for node in (*module.imports, *module.typing_imports):
            bindings += _imported_names(node)
        for name, origin in bindings:
            if origins.setdefault(name, origin) != origin:
                raise BuildError(
                    f"{name} comes from both {origins[name]} and {origin}. Rename one."
                )


def _section(module: Module) -> str:
    title = f"# ── {module.name}.py ".ljust(100, "─")
    docstring = "" if module.name == ENTRY_POINT else ast.literal_eval(module.docstring)
    comments = [f"# {line}" for line in docstring.splitlines()]
    return "\n".join(["", "", title, *comments, "", module.code])


def _ruff(source: str, program: Path, *arguments: str) -> str:
    options = ["--quiet", "--target-version=py39", f"--stdin-filename={program}"]
    command = [sys.executable, "-m", "ruff", *arguments, *options]
    return subprocess.check_output(command, input=source, encoding="utf-8", cwd=ROOT)  # noqa: S603


def build(program: Path, root: Path = ROOT) -> str:
    """Return the text of a program, whose path is relative to ``root``."""
    folder = program.with_name("src")
    package = ".".join(folder.parts)
    paths = [path for path in (root / folder).glob("*.py") if path.stem != "__init__"]
    modules = sort_modules({path.stem: parse_module(path, package) for path in paths})
    _reject_duplicate_names(modules)
    imports = {ast.unparse(node) for module in modules for node in module.imports}
    typing_imports = {ast.unparse(node) for module in modules for node in module.typing_imports}
    lines = [
        "#!/usr/bin/env python3",
        f"# Generated from {folder.as_posix()}/ by `python -m devkit.build_programs`. Do not edit.",
        modules[-1].docstring,
        *sorted(imports, key=lambda line: ("__future__" not in line, line)),
        *(["if TYPE_CHECKING:"] if typing_imports else []),
        *(f"    {line}" for line in sorted(typing_imports)),
        *map(_section, modules),
    ]
    merged = _ruff("\n".join(lines), program, "check", "--select=I", "--fix-only")
    return _ruff(merged, program, "format")


def main(argv: Sequence[str] | None = None, root: Path = ROOT) -> int:
    """Write or check the built files and return the exit status."""
    parser = argparse.ArgumentParser(prog="python -m devkit.build_programs", description=__doc__)
    parser.add_argument("--check", action="store_true", help="fail if a built file is out of date")
    check = parser.parse_args(argv).check
    errors = []
    for program in PROGRAMS:
        try:
            content = build(program, root).encode()
        except BuildError as error:
            errors.append(f"Cannot build {program}: {error}\n")
            continue
        target = root / program
        if target.exists() and target.read_bytes() == content:
            continue
        if check:
            errors.append(f"{program} is out of date. Run `{parser.prog}`.\n")
        else:
            target.write_bytes(content)
    sys.stderr.writelines(errors)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
