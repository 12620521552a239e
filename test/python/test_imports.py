"""A Pod has its programs in one directory, which precedes the standard library on the Python path."""

import sys
from collections import Counter

from conftest import SRC

NAMES = [path.stem for path in SRC.glob("**/scripts/*.py")]


def test_no_two_scripts_have_the_same_name():
    assert [name for name, count in Counter(NAMES).items() if count > 1] == []


def test_no_script_hides_a_module_of_the_standard_library():
    assert "monitor" in NAMES
    assert sys.stdlib_module_names.isdisjoint(NAMES)
