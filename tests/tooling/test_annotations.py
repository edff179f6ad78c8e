"""Libraries such as DRF read signatures at run time, which evaluates unquoted annotations."""

import ast
import subprocess
from pathlib import Path

CHECKOUT = Path(__file__).parents[2]


def find_unresolvable_annotations(tree):
    """Yield the annotations that use a name which is imported only for the type checker."""
    names = set()
    for node in tree.body:
        if isinstance(node, ast.ImportFrom) and node.module == "__future__":
            return
        if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
            aliases = [row for row in ast.walk(node) if isinstance(row, ast.alias)]
            names |= {row.asname or row.name.partition(".")[0] for row in aliases}
    for node in ast.walk(tree):
        annotation = getattr(node, "annotation", None) or getattr(node, "returns", None)
        used = ast.walk(annotation) if annotation else ()
        if any(isinstance(row, ast.Name) and row.id in names for row in used):
            yield annotation


def test_names_for_the_type_checker_are_quoted():
    command = ["git", "grep", "-l", "if TYPE_CHECKING:", "--", "*.py"]
    paths = subprocess.check_output(command, cwd=CHECKOUT, text=True).split()
    found = [
        f"{path}:{annotation.lineno}"
        for path in paths
        for annotation in find_unresolvable_annotations(ast.parse((CHECKOUT / path).read_text()))
    ]
    assert paths
    assert found == []
