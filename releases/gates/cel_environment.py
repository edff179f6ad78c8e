"""The CEL environment for gates: the standard library, with int and double made interchangeable.

CEL keeps the two apart: `evidence.coverage + 1` is an error when coverage is 80.5, and
`evidence.failed / evidence.tests` is 0 for 50 failures in 100 tests, which would pass a bad
release. Facts are therefore converted to doubles (`releases.gates.engine`), arithmetic and
comparison are declared for every mix of int and double, and dividing two int literals does not
compile.

Division by zero is an error. CEL would return infinity or NaN, and every comparison with NaN is
false, so `!(evidence.failed / evidence.tests > 0.05)` would pass for a report without tests. The
engine wraps each divisor in `NONZERO_FUNCTION_NAME`.
"""

import json
import math
import operator
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Final

from cel_expr_python import cel

# The variables available to expressions.
CEL_VARIABLES: Final = ("evidence", "item", "release", "environment", "card", "validation")

# An internal function that policies may not call.
NONZERO_FUNCTION_NAME: Final = "gatehouse_nonzero"

_MIXED_TYPES: Final = (("int", "double"), ("double", "int"))
_INT: Final = ("int", "int")
_DOUBLE: Final = ("double", "double")
_TIMESTAMP: Final = "google.protobuf.Timestamp"
_DURATION: Final = "google.protobuf.Duration"

# CEL operator → Python implementation, for the mixed types that CEL does not support.
_ARITHMETIC: Final[Mapping[str, tuple[str, Callable[[float, float], float]]]] = {
    "_+_": ("add", operator.add),
    "_-_": ("subtract", operator.sub),
    "_*_": ("multiply", operator.mul),
    "_/_": ("divide", operator.truediv),
    "_%_": ("modulo", math.fmod),
}
_STANDARD_OVERLOADS: Final[Mapping[str, tuple[tuple[str, str, str], ...]]] = {
    "_+_": (
        ("string", "string", "string"),
        ("bytes", "bytes", "bytes"),
        (_TIMESTAMP, _DURATION, _TIMESTAMP),
        (_DURATION, _TIMESTAMP, _TIMESTAMP),
        (_DURATION, _DURATION, _DURATION),
    ),
    "_-_": (
        (_TIMESTAMP, _TIMESTAMP, _DURATION),
        (_TIMESTAMP, _DURATION, _TIMESTAMP),
        (_DURATION, _DURATION, _DURATION),
    ),
}
_COMPARISONS: Final = ("_<_", "_<=_", "_>_", "_>=_")
_EQUALITIES: Final = ("_==_", "_!=_")
_ORDERED: Final = ("string", "bool", "bytes", _TIMESTAMP, _DURATION)


def compile_program(expression: str) -> Any:
    """Check the expression against all overloads, and return a program that can be evaluated.

    The library cannot evaluate in an environment that declares a built-in overload again.
    """
    checked = _get_checking_environment().compile(expression)
    return _get_running_environment().deserialize(checked.serialize())


@cache
def _get_checking_environment() -> Any:
    functions = [_arithmetic(name) for name in _ARITHMETIC]
    functions += [_comparison(name) for name in _COMPARISONS]
    functions += [_equality(name) for name in _EQUALITIES]
    return _build_environment(functions)


@cache
def _get_running_environment() -> Any:
    """Declare only the overloads that are implemented here."""
    implemented = _implementations()
    functions = [_arithmetic(name) for name in _ARITHMETIC]
    for function in functions:
        function["overloads"] = [row for row in function["overloads"] if row["id"] in implemented]
    return _build_environment(functions)


def _build_environment(functions: list[dict[str, Any]]) -> Any:
    replaced = [{"name": function["name"]} for function in functions]
    config = {"stdlib": {"exclude_functions": replaced}, "functions": [*functions, _nonzero()]}
    return cel.NewEnv(
        # YAML is a superset of JSON.
        config=cel.NewEnvConfigFromYaml(json.dumps(config)),
        variables=dict.fromkeys(CEL_VARIABLES, cel.Type.DYN),
        function_impls=_implementations(),
        options=cel.Options(enable_pratt_parser=False),  # its errors do not name the wrong token
    )


def _implementations() -> dict[str, Callable[..., float]]:
    mixes: dict[str, Callable[..., float]] = {
        f"{operation}_{left}_{right}": implementation
        for operation, implementation in _ARITHMETIC.values()
        for left, right in _MIXED_TYPES
    }
    return mixes | {
        "modulo_double_double": math.fmod,
        "nonzero_int": _check_nonzero,
        "nonzero_double": _check_nonzero,
    }


def _check_nonzero(number: float, /) -> float:
    if number == 0:
        raise ZeroDivisionError("divide by zero")
    return number


def _nonzero() -> dict[str, Any]:
    overloads = [
        {"id": f"nonzero_{kind}", "args": [{"type_name": kind}], "return": {"type_name": kind}}
        for kind in ("int", "double")
    ]
    return {"name": NONZERO_FUNCTION_NAME, "overloads": overloads}


def _arithmetic(name: str) -> dict[str, Any]:
    operation, _ = _ARITHMETIC[name]
    kinds = [
        (*_DOUBLE, "double"),
        *((*pair, "double") for pair in _MIXED_TYPES),
        *_STANDARD_OVERLOADS.get(name, ()),
    ]
    if name != "_/_":
        kinds.append((*_INT, "int"))
    overloads = [_overload(operation, left, right, result) for left, right, result in kinds]
    if name == "_+_":
        overloads.append(_generic("add_list", _LIST, _LIST))
    return {"name": name, "overloads": overloads}


def _comparison(name: str) -> dict[str, Any]:
    pairs = [_INT, _DOUBLE, *_MIXED_TYPES, *((kind, kind) for kind in _ORDERED)]
    return {"name": name, "overloads": [_overload(name, *pair, "bool") for pair in pairs]}


def _equality(name: str) -> dict[str, Any]:
    same = _generic(f"same_{name}", _ANY_TYPE, {"type_name": "bool"})
    mixed = [_overload(name, *pair, "bool") for pair in _MIXED_TYPES]
    return {"name": name, "overloads": [same, *mixed]}


_ANY_TYPE: Final[Mapping[str, Any]] = {"type_name": "A", "is_type_param": True}
_LIST: Final[Mapping[str, Any]] = {"type_name": "list", "params": [_ANY_TYPE]}


def _overload(operation: str, left: str, right: str, result: str) -> dict[str, Any]:
    return {
        "id": f"{operation}_{left}_{right}",
        "args": [{"type_name": left}, {"type_name": right}],
        "return": {"type_name": result},
    }


def _generic(name: str, argument: Mapping[str, Any], result: Mapping[str, Any]) -> dict[str, Any]:
    return {"id": name, "args": [argument, argument], "return": result}
