"""Values that the library fits to the API, and its warnings about settings, in simulated time."""

import unittest

import pawl
from pawl.testing import test_pawl


def define(job_type, **settings):
    return pawl.define_job(job_type, **settings)(lambda _: 1)


def caller_of(child):
    return pawl.define_workflow("caller")(lambda _, attempt: attempt.call("child", child, 1))


class SettingsTest(unittest.TestCase):
    def test_a_delay_that_has_passed_means_now_and_a_keep_of_zero_the_shortest(self):
        plain = define("plain")
        with test_pawl([plain]) as jobs:
            job = jobs.enqueue(plain, 1, in_=-5, keep={"completed": 0})
            self.assertEqual(job.result(), 1)
            self.assertEqual(jobs.client.jobs.get(job.id)["keep"], {"completed": "PT1S"})

    def test_signals_steps_and_results_have_one_limit(self):
        @pawl.define_workflow("echo")
        def echo(size, attempt):
            value = "x" * size if size else attempt.wait_for("text", timeout="1h").value
            return attempt.step("copy", lambda: value)

        text = "x" * (256 * 1024 - 2)
        with test_pawl([echo]) as jobs:
            by_id, by_key = jobs.enqueue(echo, 0), jobs.enqueue(echo, 0, key="k")
            with self.assertRaisesRegex(pawl.Rejected, "262144"):
                jobs.signal(by_id, "text", text + "x")
            jobs.signal(by_id, "text", text)
            jobs.signal(echo, "k", "text", text)
            self.assertTrue(by_id.result() == by_key.result() == text)
            self.assertRaisesRegex(pawl.JobFailed, "the limit is 262144;", jobs.enqueue(echo, len(text) + 1).result)

    def test_a_concurrency_key_is_stored_as_typescript_stores_it(self):
        plain = define("plain")
        cases = {7: "7", "😀" * 128: "😀" * 128, "a\n😀": "a__#3f0a198324e9d2bb", "x" * 140: "x" * 100 + "#e218bc7ffe0ce8d5"}
        with test_pawl([plain]) as jobs:
            for key, stored in cases.items():
                self.assertEqual(jobs.client.jobs.get(jobs.enqueue(plain, 1, concurrency_key=key).id)["concurrency_key"], stored)
            with self.assertRaisesRegex(pawl.Rejected, "concurrency_key: .*function"):
                jobs.enqueue(plain, 1, concurrency_key=lambda payload: payload)

    def test_a_queue_that_starts_with_a_colon_is_in_the_namespace(self):
        mail = define("mail", queue=":mail")
        caller = caller_of(mail)
        with test_pawl([mail, caller], namespace="shop") as jobs:
            jobs.queue(":mail").pause()
            jobs.enqueue(mail, 1)
            jobs.enqueue(caller, 1)
            jobs.advance("1s")
            self.assertEqual(jobs.queue(":mail").jobs().counts().waiting, 2)
            self.assertTrue(jobs.queue("shop:mail").status().paused)

    def test_two_queues_with_one_name_give_one_warning(self):
        scan = define("scan", queue="scans")
        with test_pawl([scan]) as jobs, self.assertLogs("pawl") as logs:
            for _ in range(2):
                jobs.enqueue(scan, 1)
                jobs.queue(":scans")
        self.assertRegex("\n".join(logs.output), "^.*different queues.*$")
