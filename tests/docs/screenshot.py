# SPDX-License-Identifier: Apache-2.0
"""Saves the top of a console page as a PNG. Usage: python3 -m tests.docs.screenshot URL HEIGHT FILE"""
import sys

from tests.support import chromium
from tests.support.waiting import wait_for

WIDTH = 1100
REFRESHES = 3  # The console needs several samples to compute rates.


def main() -> None:
    url, height, file = sys.argv[1:]
    browser = chromium.start()
    try:
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": WIDTH, "height": int(height), "deviceScaleFactor": 1, "mobile": False})
        browser.execute_cdp_cmd("Emulation.setScrollbarsHidden", {"hidden": True})
        browser.get(url)
        requests = "return performance.getEntriesByType('resource').filter(entry => entry.name.endsWith('/connectors')).length"
        wait_for(lambda: browser.execute_script(requests) >= REFRESHES, "the console's refreshes")
        browser.save_screenshot(file)
    finally:
        browser.quit()


if __name__ == "__main__":
    main()
