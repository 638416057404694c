"""The package's imports go one way, including those inside functions and those for the type checker."""

import ast
import graphlib
import unittest
from pathlib import Path

import pawl

FILES = {file.stem: file for file in Path(pawl.__file__).parent.glob("*.py")}


def imports_of(file):
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.ImportFrom) and node.level > 0:
            yield from [node.module] if node.module else (each.name if each.name in FILES else "__init__" for each in node.names)


class ImportsTest(unittest.TestCase):
    def test_there_is_no_circle(self):
        order = list(graphlib.TopologicalSorter({name: set(imports_of(file)) for name, file in FILES.items()}).static_order())
        self.assertLess(order.index("_steps"), order.index("_attempt"))
