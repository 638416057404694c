"""Decides which calls of a workflow have to wait before they begin. src/handler/workflow-link.ts has the same rules, except the last.

- A reaction is a step or child that the handler calls because it got a failure. It waits for the run's other work.
- After an error outside a step, every call waits until the handler has asked for all earlier work again.
- A step or child waits for the end of those that the handler has cancelled.
"""

from __future__ import annotations

import asyncio

from ._calls import WORK, Label


class HeldCalls:
    def __init__(self) -> None:
        #: The earlier work that the handler has yet to ask for. None until the run is known to be a workflow.
        self.unasked: set[Label] | None = None
        #: The calls that the handler has cancelled, and that have no outcome yet.
        self.cancelled: set[Label] = set()
        #: The async calls that wait, and whether each is a reaction.
        self.waiting: dict[Label, tuple[asyncio.Event, bool]] = {}
        #: The waits that were called in reaction. What follows one is a reaction too.
        self._pauses: set[Label] = set()
        #: The threads whose newest outcome is a failure. Tasks get their outcomes one at a time, so None stands for all of them.
        self._reacting: set[object] = set()

    def note_outcome(self, label: Label, thread: object) -> None:
        (self._reacting.add if label in self._pauses else self._reacting.discard)(thread)

    def note_failure(self, *threads: object) -> None:
        self._reacting.update(threads)

    def note_call(self, label: Label, thread: object, is_handling_failure: bool) -> bool:
        """Returns whether the call is a reaction."""
        if self.unasked is not None:
            self.unasked.discard(label)
        is_reacting = is_handling_failure or thread in self._reacting
        if is_reacting and label[0] not in WORK:
            self._pauses.add(label)
        return is_reacting and label[0] in WORK

    def is_free(self, label: Label) -> bool:
        return not self.unasked and (label[0] not in WORK or label in self.cancelled or not self.cancelled)

    async def wait(self, label: Label, is_reaction: bool) -> None:
        self.waiting[label] = (event := asyncio.Event(), is_reaction)
        await event.wait()

    def release(self, with_reactions: bool) -> bool:
        """Returns whether any call was free to begin."""
        free = [
            label for label, (_, is_reaction) in self.waiting.items()
            if self.is_free(label) and (with_reactions or not is_reaction or label in self.cancelled)
        ]
        for label in free:
            self.waiting.pop(label)[0].set()
        return bool(free)
