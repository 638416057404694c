"""Tells whether only some tasks can reach an object, in the way that Python's cycle collector finds garbage.

It walks what the tasks refer to, and counts the references that it meets. An object with more references than that is known elsewhere, and
so is everything that it refers to. Whatever the walk leaves out can therefore only make an object count as shared.
"""

from __future__ import annotations

import asyncio
import gc
import sys
import weakref
from collections import Counter, deque
from collections.abc import Collection, Iterator
from types import ModuleType

#: The walk is repeated while a handler waits, so it must stay short even beside a large payload.
OBJECTS_MAX = 2_000
OBJECTS_PER_OWNER = 20

_OUTSIDE = (type, ModuleType, asyncio.Future, asyncio.AbstractEventLoop)


def are_private(target_ids: Collection[int], owners: Collection[object], border: object) -> bool:
    """`owners` are the tasks' coroutines and frames. The caller must hold no reference to a target. The walk doesn't enter `border`."""
    if not hasattr(sys, "getrefcount"):
        return False
    found, edges = _walk(owners, border)
    known = Counter(each for targets in edges.values() for each in targets)
    # An object that only `found` refers to shows how many references the counting itself adds.
    found[0] = object()
    counts = {key: sys.getrefcount(found[key]) for key in found}
    owner_ids = set(map(id, owners))
    shared = {key for key in found.keys() - owner_ids if counts[key] - counts[0] != known[key] or weakref.getweakrefcount(found[key])}
    left = list(shared)
    while left:
        reached = set(edges.get(left.pop(), ())) - shared - owner_ids
        shared |= reached
        left += reached
    return all(each in found and each not in shared for each in target_ids)


def _walk(owners: Collection[object], border: object) -> tuple[dict[int, object], dict[int, list[int]]]:
    """Returns the objects that it found, nearest first, and what those that it entered refer to, all by id."""
    found = {id(each): each for each in owners}
    edges: dict[int, list[int]] = {}
    left, objects_max = deque(found), OBJECTS_MAX + OBJECTS_PER_OWNER * len(found)
    while left:
        targets = edges[left[0]] = []
        for each in _referents_of(found[left.popleft()], border):
            if id(each) not in found and len(found) < objects_max:
                found[id(each)] = each
                left.append(id(each))
            targets.append(id(each))
    return found, edges


def _referents_of(source: object, border: object) -> Iterator[object]:
    """Leaves out what leads to the rest of the program. It uses type(), because isinstance() can run the code of a lazy proxy."""
    for each in gc.get_referents(source):
        is_globals = type(each) is dict and ("__builtins__" in each or "__build_class__" in each)
        if gc.is_tracked(each) and each is not border and not is_globals and not issubclass(type(each), _OUTSIDE):
            yield each
