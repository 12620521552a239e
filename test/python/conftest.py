"""Makes the package and the scripts of all folders importable, as they are in a Pod."""

import sys
from pathlib import Path

SRC = Path(__file__).parents[2] / "src"
sys.path += [str(folder) for folder in [SRC, *SRC.glob("**/scripts")]]
