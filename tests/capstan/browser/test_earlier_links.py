"""A link of an earlier release opens at its moment. It has the digest of all records, and so says that they differ."""

import pytest

from capstan.browser.moments import read_link
from tests.capstan.browser.tab import opened

pytestmark = pytest.mark.slow
TWO_HEALED_CUTS = (
    "eNqV0dtqhDAQBuBXkblWieaor7KUEnW0YY2RJLJbxHdvpDelyy7sVSYT5psfssO2Qnv5yGE0MwZo9yMHs6xbTPVlh2gsQktKIhpBJGdEsUZRUdEc"
    "rmYZoIXeWatTlUPEezwbHnXEbMB1dt8Wl5jdsMuKwlg9YbZMZrmnm0_Pptchq9OkCZ8hunXFBEa_4ZH_2SxrKhQTjDcqHUI832yCm8_VN-ev6Avy"
    "UqYP9HP4C_X8EuNvYG-llP_h90Omv_21FH-wBjNhOIexIQMVDee0kzhKStRIZC8qUUtGq44l2OOMOiQHSFmVZ-zReavTdHX8ANrTsaE"
)
"""The release 140a2955 made it. A worker is cut off twice, and its proxy recovers each time."""
FROM_PYTHON_3_11 = (
    "eNq9kttOwzAMhl-l8nU7OW4Oa19lQiis7ojWk5JMA019d1xAAi7gBoSiSjnY_-e_9g0uC7QHqKrE3EEJGu5K6MPACdrbWkKYlkuW_eEGOYwMLe7Q"
    "oW2scRqVMYjWlXAOUwctHOdx9NMmk_kpbxeRfeai42WYn0eecnHlh6KqwuhPXEynMD3JKcpzOPpU1LCWnzh7MvKpBrVTypD9nvPIfhAhPwxfFAw6"
    "Mm5PmmpTU0MfAsI7S_rkt0BIOYYzy_lh7p7FN0il8XWz-EvaIkafMsdKSUw_R7lQCdb1g6V2-Ges6xzPwsLvWYpQ_n-jSTpAtdr_2hd9ZUnb033K"
    "87LITLQ5Xvgz3fybU9o5sSmLrLCI9A8jsMxXjnPfF--WEFaZ5Dedetc4ZRWSVqKjjNUldOHEaUtsOuwJG-SOPXbeUn-0R0Jih87pZmt55IH9a8X5"
    "MaS3akcvyWp9AUph-N8"
)
"""The release 0a70b155 made it under Python 3.11, of the story 4 in stories.py."""


@pytest.mark.parametrize("link", [TWO_HEALED_CUTS, FROM_PYTHON_3_11], ids=["healed cuts", "older Python"])
def test_an_earlier_link_opens_and_says_that_it_leads_elsewhere(tmp_path, link):
    with opened(tmp_path) as tab:
        tab.ask("open", text=link)
        assert tab.time()["time"] == pytest.approx(read_link(link).time)
        assert tab.time()["digest"] != read_link(link).digest
        assert tab.state["warning"]


def test_a_proxy_has_recovered_in_an_earlier_link(tmp_path):
    with opened(tmp_path) as tab:
        tab.ask("open", text=TWO_HEALED_CUTS)
        assert "cannot do its work" not in tab.type("why proxy-0")
