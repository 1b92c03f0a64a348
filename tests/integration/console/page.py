# SPDX-License-Identifier: Apache-2.0
"""Operates the console as a user does: by visible labels, and waiting for what should appear."""
from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import Select

from tests.support.waiting import Timeout, wait_for

FIND = """
const [selector, label] = arguments;
return [...(document.querySelector('dialog[open]') ?? document).querySelectorAll(selector)]
  .find((element) => element.checkVisibility() && !element.disabled && (label === null || element.textContent === label));
"""


class Page:
    def __init__(self, driver):
        self.driver = driver

    def until(self, condition, what):
        try:
            return wait_for(condition, what, 90, interval=0.1, tolerate=(NoSuchElementException, StaleElementReferenceException))
        except Timeout:
            raise AssertionError(f"timed out waiting for {what}; the page shows:\n{self.texts('body')[0]}\n{self.script_errors()}") from None

    def load(self, port):
        self.driver.get(f"http://127.0.0.1:{port}/")

    def go(self, path):
        """Returns once the console has replaced the previous page."""
        self.driver.execute_async_script("""const [hash, done] = arguments;
            if (location.hash === hash) done();
            addEventListener('hashchange', () => done(), {once: true});
            location.hash = hash;""", "#/" + path)

    def find(self, selector, label=None):
        return self.until(lambda: self.driver.execute_script(FIND, selector, label), f"{selector} {label!r}")

    def texts(self, selector):
        return self.driver.execute_script("return [...document.querySelectorAll(arguments[0])].map((element) => element.innerText)", selector)

    def see(self, text, within="body"):
        self.until(lambda: any(text in shown for shown in self.texts(within)), f"{text!r} in {within}")

    def click(self, label, selector="button, a, strong"):
        self.until(lambda: self.find(selector, label).click() is None, f"a click on {label!r}")

    def fill(self, name, text):
        control = self.find(f"[name='{name}']")
        if control.tag_name == "select":
            Select(control).select_by_value(text)
        else:
            control.clear()
            control.send_keys(text)

    def press(self, *keys):
        self.driver.switch_to.active_element.send_keys(*keys)

    def count(self, selector):
        return len(self.driver.find_elements(By.CSS_SELECTOR, selector))

    def evaluate(self, module, body, *arguments):
        """Runs `body` with the module's exports as `m`."""
        return self.driver.execute_script(f"return import('/console/{module}').then(async (m) => {{ {body} }})", *arguments)

    def script_errors(self):
        """Uncaught exceptions and Content Security Policy violations since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]
