"""Derive from the source which tables a function can write, also if no test calls it.

It follows calls and infers the model of an expression from annotations, assignments and relations. An
instance, a queryset and a list of a model are all the same to it. ``recorder.py`` sees what it misses.
"""

import ast
import inspect
import sys
import typing
from collections.abc import Callable
from functools import cache
from pathlib import Path

from django.apps import apps
from django.db.models import QuerySet
from django.utils.module_loading import import_string

from audit.privacy.erasers import load_erasure_handlers
from common.hooks import Hook, HookList
from common.leases import Lease
from tests.guarantees.inputs.actions import APPS
from tests.support.sql_tables import parse_tables

UNKNOWN_TABLE = "?"
"""Stands for a write to a model that could not be inferred."""

_WRITE_METHODS = {
    "save", "delete", "create", "update", "get_or_create", "update_or_create", "bulk_create",
    "bulk_update",
}  # fmt: skip
_RELATION_METHODS = {"add", "set", "remove", "clear"}
_PACKAGES = {app.name for app in APPS} - {"audit"}


def find_written_tables(action: Callable) -> set[str]:
    tables, seen, pending = set(), set(), [inspect.unwrap(action)]
    while pending:
        function = pending.pop()
        if function not in seen:
            seen.add(function)
            body = _analyze(function)
            tables |= body.written
            pending += body.called
    return tables


@cache
def _parse_functions(filename: str) -> dict[int, ast.FunctionDef]:
    """Return a file's functions by the first line of their code, which includes decorators."""
    return {
        min(each.lineno for each in [node, *node.decorator_list]): node
        for node in ast.walk(ast.parse(Path(filename).read_text()))
        if isinstance(node, ast.FunctionDef)
    }


def _is_ours(value) -> bool:
    return str(getattr(value, "__module__", "")).partition(".")[0] in _PACKAGES


def _calls_unknown_code(value) -> bool:
    """Return whether the value loads a function of a higher layer, or one that a setting names."""
    if isinstance(value, Hook | HookList):
        return not inspect.ismodule(value.load())
    return value is import_string or value is load_erasure_handlers


@cache
def _get_models() -> set[type]:
    return set(apps.get_models(include_auto_created=True))


def _is_model(value) -> bool:
    return isinstance(value, type) and value in _get_models()


def _find_class(annotation, aliases=()) -> type | None:
    """Return the first of our classes in an annotation such as ``list[Release] | None``."""
    if isinstance(annotation, type) and issubclass(annotation, QuerySet):
        return None  # its method's receiver names the model
    if isinstance(annotation, type) and (_is_model(annotation) or _is_ours(annotation)):
        return annotation
    if isinstance(annotation, typing.TypeAliasType) and annotation not in aliases:
        return _find_class(annotation.__value__, (*aliases, annotation))
    found = (_find_class(argument, aliases) for argument in typing.get_args(annotation))
    return next(filter(None, found), None)


class _Body:
    """The tables that one function writes itself, and the functions that it refers to."""

    def __init__(self, function) -> None:
        self.written, self.called = set(), set()
        code = function.__code__
        is_generated = code.co_filename.startswith("<")  # such as the __init__ of a dataclass
        node = None if is_generated else _parse_functions(code.co_filename).get(code.co_firstlineno)
        if node is None:
            return
        self.globals = vars(sys.modules[function.__module__])
        self.locals = {"self": self.globals.get(function.__qualname__.partition(".")[0])}
        for argument in ast.walk(node.args):
            if isinstance(argument, ast.arg) and argument.annotation:
                self.locals[argument.arg] = self._annotated(argument.annotation)
        nodes = [each for statement in node.body for each in ast.walk(statement)]
        for each in nodes * 2:  # a name can be used above its assignment
            self._bind(each)
        for each in nodes:
            self._visit(each)

    def _annotated(self, annotation: ast.expr):
        names = (each.id for each in ast.walk(annotation) if isinstance(each, ast.Name))
        return next(filter(None, (_find_class(self.globals.get(name)) for name in names)), None)

    def _bind(self, node) -> None:
        match node:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                self.locals[name] = self._annotated(annotation)
            case ast.Assign(targets=targets, value=value):
                for target in targets:
                    self._assign(target, value)
            case (
                ast.For(target=target, iter=value)
                | ast.comprehension(target=target, iter=value)
                | ast.NamedExpr(target=target, value=value)
                | ast.withitem(optional_vars=target, context_expr=value)
            ):
                self._assign(target, value)

    def _assign(self, target, value) -> None:
        if isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple):
            for pair in zip(target.elts, value.elts, strict=False):
                self._assign(*pair)
        elif isinstance(target, ast.Tuple | ast.List):
            self._assign(target.elts[0], value)
        elif isinstance(target, ast.Name):
            self.locals[target.id] = self.locals.get(target.id) or self._infer(value)

    def _infer(self, node):  # noqa: PLR0911 -- one case per kind of expression
        """Return the class, function or module that the expression stands for, if known."""
        match node:
            case ast.Name(id=name):
                return self.locals[name] if name in self.locals else self.globals.get(name)
            case ast.Attribute(value=value, attr=name):
                return _get_member(self._infer(value), name)
            case ast.Call(func=function, args=arguments):
                callee = self._infer(function)
                if inspect.isfunction(callee):
                    callee = _get_returned_class(callee) or (
                        self._infer(function.value) if isinstance(function, ast.Attribute) else None
                    )
                # Functions such as lock_row and list return what they are given.
                is_known = isinstance(callee, type) or not arguments
                return callee if is_known else self._infer(arguments[0])
            case ast.BoolOp(values=options) | ast.List(elts=options):
                return next(filter(None, map(self._infer, options)), None)
            case ast.IfExp(body=first, orelse=second):
                return self._infer(first) or self._infer(second)
            case (
                ast.Subscript(value=value)
                | ast.ListComp(elt=value)
                | ast.GeneratorExp(elt=value)
                | ast.DictComp(value=value)
            ):
                return self._infer(value)
        return None

    def _visit(self, node) -> None:
        if isinstance(node, ast.Call) and self._infer(node.func) is Lease:
            self._add_write(self._infer(node.args[0]))
        if isinstance(node, ast.Attribute):
            self._visit_method(node)
        value = node.value if isinstance(node, ast.Constant) else self._infer(node)
        if isinstance(value, str):
            self.written |= parse_tables(value)[1]
        elif _calls_unknown_code(value):
            self.written.add(UNKNOWN_TABLE)
        elif inspect.isfunction(value) and _is_ours(value):
            self.called.add(inspect.unwrap(value))

    def _visit_method(self, node: ast.Attribute) -> None:
        if node.attr in _WRITE_METHODS:
            owner = self._infer(node.value)
            # Dictionaries have `update` too, and our own classes may define any of these names.
            if _is_model(owner) or (node.attr != "update" and self._infer(node) is None):
                self._add_write(owner)
        elif node.attr in _RELATION_METHODS and isinstance(node.value, ast.Attribute):
            relation = getattr(self._infer(node.value.value), node.value.attr, None)
            if through := getattr(relation, "through", None):
                self._add_write(through)

    def _add_write(self, model) -> None:
        self.written.add(model._meta.db_table if _is_model(model) else UNKNOWN_TABLE)


_analyze = cache(_Body)


def _get_member(owner, name: str):
    if isinstance(owner, Hook):
        return owner.load()
    if inspect.isfunction(owner):  # a property
        owner = _get_returned_class(owner)
    if not isinstance(owner, type):
        return getattr(owner, name, None) if inspect.ismodule(owner) else None
    member = inspect.getattr_static(owner, name, None)
    if _is_model(owner):
        if related := _get_relations(owner).get(name):
            return related
        member = member or getattr(owner._default_manager._queryset_class, name, None)
    for wrapped in ("fget", "func", "__func__"):  # properties, and class and static methods
        member = getattr(member, wrapped, member)
    if inspect.isfunction(member) and _is_ours(member):
        return member
    return owner if _is_model(owner) else _find_class(inspect.get_annotations(owner).get(name))


@cache
def _get_relations(model) -> dict[str, type]:
    return {
        getattr(field, "accessor_name", None) or field.name: field.related_model
        for field in model._meta.get_fields()
    }


def _get_returned_class(function) -> type | None:
    return _find_class(getattr(function, "__annotations__", {}).get("return"))
