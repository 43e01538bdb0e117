"""The cluster has one GPU, and the class has reuse."""

import queue
import unittest
from concurrent.futures import ThreadPoolExecutor

from omnia_sandboxes import Sandbox
from support import RUNTIME, output_of, pod_of


class TurnsTest(unittest.TestCase):
    def test_the_second_says_that_it_waits_and_gets_a_new_pod(self):
        first = Sandbox.create(RUNTIME, gpus=1)
        first_pod = pod_of(first)
        progress = queue.Queue()
        with ThreadPoolExecutor() as threads:
            waiting = threads.submit(Sandbox.create, RUNTIME, gpus=1, on_progress=progress.put)
            while "GPU" not in (said := progress.get(timeout=120)):
                pass
            print(said)
            self.assertIn("it waits for a GPU, because no node that could take it has 1 of nvidia.com/gpu free", said)
            first.kill(now=True)
            second = waiting.result()
        output_of(second, "test -c /dev/omnia-test-gpu")
        self.assertNotEqual(pod_of(second), first_pod)
        second.kill(now=True)
