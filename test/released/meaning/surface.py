"""Prints what a program can rely on in the Python package, one fact per line: names, parameters, defaults, keys and literal values."""

import importlib
import inspect
import pkgutil
import typing

import pawl


def alternatives(annotation):
    if typing.get_origin(annotation) in (typing.Union, typing.Literal):
        return [each for part in typing.get_args(annotation) for each in alternatives(part)]
    return [annotation]


def describe_function(path, function):
    for place, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.VAR_KEYWORD, parameter.VAR_POSITIONAL):
            continue
        print(f"{path} takes {parameter.name}")
        if parameter.kind is not parameter.KEYWORD_ONLY:
            print(f"{path} takes {parameter.name} in place {place}")
        if parameter.default is not parameter.empty:
            print(f"{path} can do without {parameter.name}")
        if isinstance(parameter.default, (int, float, str)):
            print(f"{path} defaults {parameter.name} to {parameter.default!r}")


def describe(path, value):
    print(path)
    if hasattr(value, "__total__"):
        for key, annotation in value.__annotations__.items():
            print(f"{path} has the key {key}")
            for each in alternatives(annotation):
                if isinstance(each, str) or each in (str, int, float, bool, type(None)):
                    print(f"{path}[{key}] can be {each!r}")
    elif inspect.isclass(value):
        for base in value.__mro__:
            if issubclass(base, BaseException):
                print(f"{path} is caught as {base.__name__}")
        for name, member in inspect.getmembers(value):
            if name == "__init__" or not name.startswith("_"):
                describe(f"{path}.{name}", member)
    elif inspect.isfunction(value):
        describe_function(path, value)


for suffix in ["", *(f".{each.name}" for each in pkgutil.iter_modules(pawl.__path__) if not each.name.startswith("_"))]:
    module = importlib.import_module(f"pawl{suffix}")
    for name in getattr(module, "__all__", [name for name in vars(module) if not name.startswith("_") and not hasattr(typing, name)]):
        describe(f"pawl{suffix}.{name}", getattr(module, name))

for name, routes in inspect.getmembers(pawl.Client("127.0.0.1:1", token="never-sent")):
    if type(routes).__name__.endswith("Routes"):
        describe(f"client.{name}", type(routes))
