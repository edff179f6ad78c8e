"""Every write action is either in the state machine or excluded with a reason."""

import ast
from pathlib import Path

from tests.guarantees.excluded_actions import EXCLUDED

HERE = Path(__file__).parent
CHECKOUT = HERE.parents[1]
APPS = [path.parent for path in CHECKOUT.glob("*/apps.py")]


def find_actions() -> set[str]:
    """Return the dotted names of all write actions.

    In an `actions` package, a public function counts if it opens a transaction, takes the acting user as
    ``by``, is named after its module, or is the only one there. Elsewhere, it must do both of the first two.
    """
    actions = set()
    for path in (path for app in APPS for path in app.rglob("*.py")):
        module = ".".join(path.relative_to(CHECKOUT).with_suffix("").parts)
        source = path.read_text()
        is_action_module = path.parent.name == "actions"
        if is_action_module or "durable=True" in source or "@reviewed_action" in source:
            functions = [
                node
                for node in ast.parse(source).body
                if isinstance(node, ast.FunctionDef) and not node.name.startswith("_")
            ]
            actions |= {
                f"{module}.{function.name}"
                for function in functions
                if is_action(function, path.stem, is_action_module)
                or (is_action_module and len(functions) == 1)
            }
    return actions


def is_action(function: ast.FunctionDef, module_name: str, is_action_module: bool) -> bool:  # noqa: FBT001
    decorators = ast.unparse(function.decorator_list)
    opens_transaction = "durable=True" in decorators or "reviewed_action" in decorators
    takes_user = any(argument.arg == "by" for argument in function.args.kwonlyargs)
    if is_action_module:
        return opens_transaction or takes_user or function.name == module_name
    return opens_transaction and takes_user


def find_modeled() -> set[str]:
    """Return the dotted names that the rules import. The linter rejects unused imports."""
    return {
        f"{node.module}.{alias.name}"
        for path in HERE.glob("rules/*.py")
        for node in ast.parse(path.read_text()).body
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }


def matches(action: str, entry: str) -> bool:
    """An entry names a function, or a module with only the action that it is named after."""
    return action in {entry, f"{entry}.{entry.rpartition('.')[2]}"}


def test_every_action_is_modeled_or_excluded_with_a_reason():
    entries = [entry for names in EXCLUDED.values() for entry in names.split()]
    unknown = find_actions() - find_modeled()
    missing = sorted(name for name in unknown if not any(matches(name, entry) for entry in entries))
    assert missing == [], (
        "Add a step in tests/guarantees/rules/, or list it in excluded_actions.py."
    )
    stale = [entry for entry in entries if not any(matches(name, entry) for name in unknown)]
    assert stale == [], "These are now modeled, or no longer exist."
