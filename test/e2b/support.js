import assert from "node:assert/strict";
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

/** Polls until a condition holds. */
export async function until(what, holds) {
  for (const deadline = Date.now() + 120_000; !(await holds()); await sleep(100))
    assert.ok(Date.now() < deadline, `waiting until ${what}`);
}

/** Asks the gateway for a preview's host, and returns the status. */
export function statusOf(host, headers = {}) {
  return new Promise((resolve, reject) => {
    http
      .get(process.env.E2B_API_URL, { headers: { host, ...headers } }, (response) =>
        resolve(response.resume().statusCode),
      )
      .on("error", reject);
  });
}
