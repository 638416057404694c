"""What a handler is called with: a payload that equals the one that was enqueued, and the attempt only where it is wanted."""

import json
import unittest
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any, Optional, Protocol, Union

import pawl
from pawl._definition import handlers_of
from pawl._runner import call_handler
from test_worker import attempt


def report_of(run, payload=None):
    job = pawl.define_job("t")(run)
    return json.loads(call_handler(handlers_of([job], None)["t"], pawl.Attempt(attempt(1, payload=payload)), None).text)


@dataclass
class Price:
    cents: int

    def __post_init__(self):
        self.cents *= 100


@dataclass
class Refund:
    order: int


@dataclass
class Charge:
    order: int


@dataclass
class Note:
    weight: float
    about: Any


class ValueTestCase(unittest.TestCase):
    def assert_refused(self, kind, value, field):
        with self.assertRaises(pawl.Rejected) as caught:
            pawl.define_job("t", input=kind)._write_payload(value)
        self.assertEqual(caught.exception.field, "payload" + field)

        def run(_):
            return value

        run.__annotations__["return"] = kind
        report = report_of(run)
        self.assertEqual([each for each in ("result", "error") if each in report], [])
        self.assertIn(f"result{field}: ", report["warning"])

    def assert_accepted(self, kind, value):
        pawl.define_job("t", input=kind)._write_payload(value)


class RoundTripTest(ValueTestCase):
    def test_keys_that_json_would_merge_are_refused(self):
        with self.assertRaisesRegex(pawl.Rejected, "payload.counts: .*two of its keys"):
            pawl.define_job("t")(lambda _: None)._write_payload({"counts": {1: "a", "1": "b"}})

    def test_a_dataclass_that_would_change_is_refused(self):
        self.assert_refused(Price, Price(3), ".cents")
        self.assert_refused(dict[str, list[Price]], {"a": [Price(3)]}, ".a.0.cents")
        self.assert_refused(Union[Refund, Charge], Charge(1), "")

    def test_what_is_meant_to_change_is_accepted(self):
        self.assert_accepted(Price, {"cents": 3})
        self.assert_accepted(Any, Price(3))
        self.assert_accepted(list[Note], (Note(1, {1: (datetime.now(timezone.utc), Refund(1))}),))


class Logs(Protocol):
    def log(self, line: object) -> None: ...


class SecondParameterTest(unittest.TestCase):
    def test_it_keeps_its_default_unless_it_is_for_the_attempt(self):
        def purge(_: int, hard: bool = False):
            return hard

        def mail(_: int, subject: Optional[str] = None):
            return subject or "none"

        def later(_: int, account: "Unknown" = None):  # noqa: F821
            return account or "none"

        results = [report_of(each, 7)["result"] for each in (purge, mail, later, lambda _, subject="Welcome": subject)]
        self.assertEqual(results, [False, "none", "none", "Welcome"])

    def test_it_gets_the_attempt(self):
        for annotation in pawl.Attempt, Optional[pawl.Attempt], "pawl.Attempt | None", "Attempt", Logs, Any:
            for defaults in None, (None,):

                def run(_, ctx):
                    return ctx.number

                run.__annotations__["ctx"], run.__defaults__ = annotation, defaults
                self.assertEqual(report_of(run).get("result"), 1, annotation)

    def test_a_definition_that_leaves_it_open_is_refused(self):
        def send(_: int, subject: str):
            pass

        self.assertRaisesRegex(TypeError, "one payload", pawl.define_job("t"), send)
        self.assertRaisesRegex(TypeError, "hard, that may not be for the attempt", pawl.define_job("t"), lambda _, hard=None: hard)
        self.assertRaisesRegex(TypeError, "on_failure", pawl.define_job("t", on_failure=send), lambda: None)
