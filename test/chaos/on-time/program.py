"""One process of the Python application: `program.py enqueue|work TYPE`. See program.ts."""

import json
import os
import sys
import threading
import time

import pawl

role, job_type = sys.argv[1:]
broken = threading.Event()


def report(kind, **fields):
    # A single write, so that the lines of several threads don't mix.
    os.write(1, (json.dumps({"kind": kind, "atMs": int(time.time() * 1000), **fields}) + "\n").encode())


@pawl.define_job(job_type)
def job(payload):
    if broken.is_set():
        raise RuntimeError("wrong database password")
    report("started", number=payload["number"])
    time.sleep(payload["takesMs"] / 1000)


connection = pawl.connect()


def obey(order):
    if order["kind"] == "break":
        broken.set()
        report("broken")
        return
    number = order["number"]
    settings = {"delivery": "at_most_once"} if order["isAtMostOnce"] else {}
    try:
        handle = connection.enqueue(job, {"number": number, "takesMs": order["takesMs"]}, **settings)
        report("returned", number=number, jobId=handle.id)
    except Exception as error:
        report("returned", number=number, error=repr(error))


def take_orders():
    # Each call gets a thread, as each request does in a web server.
    for line in sys.stdin:
        threading.Thread(target=obey, args=[json.loads(line)]).start()
    os._exit(0)


threading.Thread(target=take_orders).start()
if role == "work":
    connection.work([job])
