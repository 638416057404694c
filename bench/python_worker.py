"""The worker that bench/python.ts measures. For each line on its input, it prints its processor time in seconds."""

import sys
import threading
import time

import pawl


def in_thread(attempt):
    return None


async def on_loop(attempt):
    return None


def answer():
    for _ in sys.stdin:
        print(time.process_time(), flush=True)
    worker.stop()


kind = sys.argv[1]
worker = pawl.Worker(name=kind, prefetch=2000)
worker.handler(kind)(on_loop if kind == "asyncio" else in_thread)
threading.Thread(target=answer, daemon=True).start()
worker.run()
