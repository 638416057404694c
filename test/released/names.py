"""Prints the Python package's public names, with their members and parameters."""

import dis
import inspect
import typing

import pawl.outbox
import pawl.testing
import pawl.types


def show(path, value):
    print(path)
    if inspect.isclass(value) and value.__module__.startswith("pawl"):
        for name in {*dir(value), *getattr(value, "__annotations__", ()), *assigned_names(value)}:
            if not name.startswith("_"):
                print(path, name)
                show_parameters(f"{path} {name}", getattr(value, name, None))
        value = value.__init__
    show_parameters(path, value)


def assigned_names(cls):
    """The attributes that __init__ gives an instance, which the class itself doesn't have."""
    steps = dis.get_instructions(cls.__init__) if inspect.isfunction(cls.__init__) else ()
    return [step.argval for step in steps if step.opname == "STORE_ATTR"]


def show_parameters(path, value):
    for name in inspect.signature(value).parameters if inspect.isfunction(value) else ():
        print(path, name)


for module in pawl, pawl.outbox, pawl.testing:
    for name in getattr(module, "__all__", None) or vars(module):
        value = getattr(module, name)
        if not name.startswith("_") and getattr(value, "__module__", "").startswith("pawl"):
            show(f"python {module.__name__} {name}", value)

for name, value in vars(pawl.types).items():
    if name[0].isupper() and not hasattr(typing, name):
        print("python pawl.types", name)
