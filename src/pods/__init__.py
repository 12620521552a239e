"""The modules that the programs in Pods share. A Pod gets only those that its programs import (ADR 22)."""
