"""A request that cannot be granted fails without waiting for its timeout, and names the cause."""

import unittest
from typing import Any

from omnia_sandboxes import Sandbox, SandboxError
from support import MISSING, RUNTIME


class RefusalsTest(unittest.TestCase):
    def refusal(self, **options: Any) -> SandboxError:
        with self.assertRaises(SandboxError) as caught:
            Sandbox.create(RUNTIME, timeout=120, **options)
        print(caught.exception)
        return caught.exception

    def test_a_missing_image_fails_in_the_registrys_words(self) -> None:
        error = self.refusal(image=MISSING)
        self.assertEqual(error.reason, "ImageNotFound")
        self.assertIn(f"{MISSING}: not found", str(error))

    def test_an_image_outside_the_patterns_is_refused(self) -> None:
        # Its registry is permitted, but not this folder of it.
        error = self.refusal(image=MISSING.replace("/tasks/", "/tasks-of-others/"))
        self.assertEqual(error.reason, "SettingNotPermitted")
        self.assertIn("allowedSettings.images", str(error))

    def test_a_size_above_the_maximum_is_refused(self) -> None:
        for option, value, field in ("cpu", 5, "maxCPU"), ("memory", "9Gi", "maxMemory"), ("disk", "21Gi", "maxDisk"):
            with self.subTest(option):
                error = self.refusal(**{option: value})
                self.assertEqual(error.reason, "SettingNotPermitted")
                self.assertIn(field, str(error))
