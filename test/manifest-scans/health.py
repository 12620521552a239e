"""Runs the Argo CD health check in the first argument on a JSON list of objects from stdin. Prints the results as JSON."""

import json
import sys

from lupa.lua51 import LuaRuntime  # Argo CD uses Lua 5.1.


def to_lua(lua, value):
    if isinstance(value, dict):
        return lua.table_from({key: to_lua(lua, inner) for key, inner in value.items()})
    if isinstance(value, list):
        return lua.table_from([to_lua(lua, inner) for inner in value])
    return value


def check_health(source, obj):
    lua = LuaRuntime()
    lua.globals().obj = to_lua(lua, obj)
    return dict(lua.execute(source))


with open(sys.argv[1], encoding="utf-8") as file:
    text = file.read()
json.dump([check_health(text, obj) for obj in json.load(sys.stdin)], sys.stdout)
