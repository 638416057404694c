"""What the library says about code that runs, but may not do what its author expects, in simulated time."""

import asyncio
import unittest
from datetime import timedelta

import pawl
from pawl.testing import test_pawl

ONCE = {"attempts": 1}
parcel = pawl.define_workflow("parcel")(lambda _, attempt: attempt.sleep("pack", "1h"))


def down():
    raise OSError("503")


@pawl.define_workflow("order", on_failure=lambda: None)
async def order(_, attempt):
    await attempt.sleep_async("think", "1m")
    await asyncio.gather(attempt.call_async("parcel", parcel), attempt.step_async("invoice", down, retry=ONCE))


pay = pawl.define_job("pay", delivery="at_most_once", queue=":pay", timeout="1h")(lambda _: 1)
mail = pawl.define_job("mail", retry={"attempts": 5}, timeout="1m", keep={"completed": "1d"})(lambda _: 1)


class AdviceTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pawl = test_pawl([parcel, order, pay, mail])
        cls.addClassCleanup(cls.pawl.close)

    def only_warning(self, act):
        with self.assertLogs("pawl", "WARNING") as logs:
            act()
            self.pawl.advance("2h")
        [message] = [each for each in logs.output if "attempt 1 of" not in each and "attempt 2 of" not in each]
        return message

    def test_a_dead_letter_has_its_traceback_and_first_start(self):
        began = self.pawl.now()
        self.pawl.enqueue(order, key="1")
        self.pawl.advance("2h")
        status = self.pawl.status(self.pawl.id_of(order, "1"), details=True, output=True)
        self.assertRegex(status.output, r"(?s)Traceback.*in down\n.*OSError: 503")
        self.assertEqual((status.details.first_started_at, status.details.started_at), (began, began + timedelta(minutes=1)))

    def test_a_worker_names_the_settings_that_a_job_lacks_once(self):
        bare = pawl.define_job("pay", input=type(None))
        message = self.only_warning(lambda: [self.pawl.enqueue(each) for each in (pay, mail, bare, bare)])
        self.assertIn("without `queue`, which", message)

    def test_a_concurrency_key_in_two_queues_gives_one_warning(self):
        queues = ":a", "default:a", ":b", ":c"
        message = self.only_warning(lambda: [self.pawl.enqueue(mail, concurrency_key="k", queue=each) for each in queues])
        self.assertIn('are in ":a" and ":b"', message)
