"""Leaving a silent member. The servers hold requests until the test lets them go, and the waits are made short."""

import socket
import threading
import unittest
from dataclasses import replace
from unittest import mock

import pawl
from pawl import _connections, _hedging, _silence
from pawl._caller import Call, read_json
from support import scripted, until

ENQUEUE = Call("POST", "/api/v1/jobs", body=b"{}")


def is_check(request):
    return request.path == _silence.CHECK_PATH


def calls(server):
    return [each for each in server.requests if not is_check(each)]


def numbers(*servers):
    return [each.headers["Pawl-Call"].split(".")[1] for server in servers for each in calls(server)]


class SilenceTest(unittest.TestCase):
    def setUp(self):
        self.thaw = threading.Event()
        self.addCleanup(self.thaw.set)
        self.addCleanup(_silence._silences.clear)
        self.patch(_silence, "OVERDUE_SECONDS", 0.01)
        self.patch(_connections, "TICK_SECONDS", 0.01)
        self.patch(_hedging, "TICK_SECONDS", 0.01)

    def patch(self, module, name, value):
        patcher = mock.patch.object(module, name, value)
        patcher.start()
        self.addCleanup(patcher.stop)

    def member(self, name, holds=lambda _: False, copies=True):
        def respond(request):
            if holds(request):
                self.thaw.wait()
            return 200, {"from": name}, {"Pawl-Node": name, **({"Pawl-Copies": "1"} if copies else {})}

        return scripted(self, respond)

    def client(self, *servers, **options):
        client = pawl.Client([each.url for each in servers], token="t", **{"timeout": 60, **options})
        self.addCleanup(client.close)
        return client

    def in_thread(self, client, call):
        return _connections.in_thread(lambda: client._caller.json(call))

    def test_a_change_leaves_a_silent_member_and_other_clients_avoid_it(self):
        a, b = self.member("a", lambda _: True), self.member("b")
        self.assertEqual(self.client(a, b)._caller.json(ENQUEUE), {"from": "b"})
        self.assertEqual(numbers(a, b), ["0", "1"])
        self.assertEqual(len({each.headers["Pawl-Call"].split(".")[0] for each in calls(a) + calls(b)}), 1)
        self.assertEqual(self.client(a, b).request("GET", "/api/v1/jobs"), {"from": "b"})
        self.assertEqual(len(calls(a)), 1)

    def test_a_handshake_that_hangs_is_left_too(self):
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        self.patch(_connections, "CONNECT_SECONDS", 600)
        silent = mock.Mock(url=f"https://127.0.0.1:{listener.getsockname()[1]}")
        self.assertEqual(self.client(silent, self.member("b"), timeout=600).request("GET", "/api/v1/jobs"), {"from": "b"})

    def test_behind_a_balancer_the_silent_members_connections_are_dropped(self):
        dead = set()

        def balancer(request):
            if request.port in dead:
                self.thaw.wait()
            return 200, {"port": request.port}, {"Pawl-Node": "b" if dead else "a"}

        server = scripted(self, balancer)
        client = self.client(server)
        home = client._caller.servers[0]
        kept = [home.take(60) for _ in range(4)]
        for connection in kept:
            home.give_back(connection)
        client._caller._watch.heard(home, "a")
        dead.update(each.sock.getsockname()[1] for each in kept)
        self.assertNotIn(client.request("GET", "/api/v1/jobs")["port"], dead)
        self.assertEqual(len(calls(server)), 2)

    def test_a_busy_member_gets_checks_but_causes_no_copy(self):
        self.patch(_silence, "CHECK_SECONDS", 60)
        a, b = self.member("a", lambda request: not is_check(request)), self.member("b")
        answer = self.in_thread(self.client(a, b), ENQUEUE)
        until(lambda: len(a.requests) > 1 + _silence.CHECKS_MIN)
        self.thaw.set()
        self.assertEqual((answer.result(60), b.requests), ({"from": "a"}, []))

    def test_a_change_is_not_copied_without_the_header_that_allows_it(self):
        a, b = self.member("a", lambda _: True), self.member("b", copies=False)
        client = self.client(a, b)
        answer = self.in_thread(client, ENQUEUE)
        until(lambda: calls(a))
        self.assertEqual(client.request("GET", "/api/v1/jobs"), {"from": "b"})
        self.thaw.set()
        self.assertEqual((answer.result(60), [each.path for each in calls(b)]), ({"from": "a"}, ["/api/v1/jobs"]))

    def test_a_large_change_is_not_copied(self):
        a, b = self.member("a", lambda _: True), self.member("b")
        client = self.client(a, b)
        answer = self.in_thread(client, replace(ENQUEUE, body=b" " * (_hedging.COPIED_MAX_BYTES + 1)))
        until(lambda: calls(a))
        self.assertEqual(client.request("GET", "/api/v1/jobs"), {"from": "b"})
        self.thaw.set()
        self.assertEqual((answer.result(60), len(calls(b))), ({"from": "a"}, 1))

    def test_a_change_waits_for_its_newest_copy(self):
        first, lost = _hedging.Success("first"), pawl.OutcomeUnknown("timeout", "")
        unsent, refused, invalid = (pawl.Rejected(code, "") for code in ["unavailable", "not_found", "invalid"])
        for outcomes, decided in [
            ([first, None], None), ([first, lost], lost), ([None, lost], None), ([first, unsent], first), ([None, refused], refused),
            ([None, invalid], None), ([invalid, invalid], invalid),
        ]:
            self.assertIs(_hedging.decide(outcomes, True, "/api/v1/jobs"), decided)
        self.assertIs(_hedging.decide([first, None], False, "/api/v1/jobs"), first)

    def test_a_copys_refusal_is_certain_once_it_has_looked_for_the_key(self):
        headers, problem = {"Pawl-Node": "b", "Pawl-Copies": "1"}, {"code": "not_found", "detail": "", "outcome": "rejected"}
        b = scripted(self, lambda request: (200, {}, headers) if is_check(request) else (400, problem))
        with self.assertRaises(pawl.Rejected):
            self.client(self.member("a", lambda _: True), b).jobs.cancel("j")

    def test_a_change_that_both_members_refuse_is_certain_not_to_have_happened(self):
        headers, problem = {"Pawl-Node": "b", "Pawl-Copies": "1"}, {"code": "invalid", "detail": "", "outcome": "rejected"}

        def slowly(_):
            self.thaw.wait()
            return 400, problem

        def at_once(request):
            if is_check(request):
                return 200, {}, headers
            self.thaw.set()
            return 400, problem

        with self.assertRaises(pawl.Rejected):
            self.client(scripted(self, slowly), scripted(self, at_once)).jobs.cancel("j")

    def test_a_workers_call_fails_early(self):
        a, b = self.member("a", lambda _: True), self.member("b")
        caller = self.client(a, b)._caller
        with self.assertRaisesRegex(pawl.Rejected, "doesn't respond"):
            caller.with_own_connections().once(0, Call("POST", "/api/v1/workers/w/take", body=b"{}"), read_json)
        self.assertEqual((caller.avoid_silent(), calls(b)), (1, []))

    def test_a_timeout_that_uses_up_retry_for_ends_the_call(self):
        server = self.member("a", lambda request: "Pawl-Call" in request.headers)
        caller = self.client(server, attempts=1, timeout=0.05)._caller
        caller.retry_for = 0.001
        with self.assertRaises(pawl.OutcomeUnknown):
            caller.json(Call("POST", "/api/v1/secrets", body=b"{}"))

    def test_a_long_poll_is_not_overdue_while_the_server_may_hold_it(self):
        client = self.client(self.member("a"))
        with mock.patch.object(client._caller, "json") as send:
            client.jobs.result("a", wait="10s")
            client.results.create(jobs=[], wait="PT1M")
            client.jobs.result("a", wait="soon")
        self.assertEqual([each.args[0].wait for each in send.call_args_list], [10, 60, 0])

    def test_a_timeout_is_followed_by_a_retry_on_a_new_connection(self):
        server = self.member("a", lambda request: request.headers["Pawl-Call"].endswith(".0"))
        client = self.client(server, attempts=2, timeout=0.05)
        caller = client._caller
        home = caller.servers[0]
        kept = [home.take(60) for _ in range(2)]
        ports = [each.sock.getsockname()[1] for each in kept]
        for connection in kept:
            home.give_back(connection)
        send = caller._send

        def patient_retry(*given):
            try:
                return send(*given)
            finally:
                caller._timeout = 60

        with mock.patch.object(caller, "_send", patient_retry):
            self.assertEqual(caller.json(Call("POST", "/api/v1/secrets", body=b"{}")), {"from": "a"})
        self.assertEqual([each.port in ports for each in server.requests if each.headers["Pawl-Call"].endswith(".1")], [False])
