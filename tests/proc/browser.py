"""The browser of the tests: without a Chromium they are skipped, or fail where one is required."""

import pytest

from bench import browser


def chromium():
    found = browser.find_chromium()
    if not found:
        pytest.skip("no Chromium here: apt-get install chromium")
    return found


class Browser(browser.Browser):
    def __init__(self, *args, **options):
        chromium()
        super().__init__(*args, **options)
