import unittest

from pawl._attempt import Attempt


class UpstreamTest(unittest.TestCase):
    def test_an_omitted_result_cannot_pass_for_an_absent_one(self) -> None:
        upstream = [{"job_id": "quiet"}, {"job_id": "big", "result_omitted": "5002 bytes"}]
        sent = {"type": "t", "job_id": "j", "execution_id": "x-1", "attempt": 1, "token": "1", "payload": None}
        quiet, big = Attempt({**sent, "timeout_ms": 1000, "scheduled_at": "", "upstream": upstream}).upstream
        self.assertIsNone(quiet.get("result"))
        self.assertRaisesRegex(RuntimeError, "big was omitted: 5002 bytes", big.get, "result")
        self.assertRaisesRegex(RuntimeError, "big was omitted", lambda: big["result"])
