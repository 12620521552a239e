"""What a health check of Argo CD makes of objects: both as JSON, the objects on standard input."""
import json
import sys

from lupa.lua51 import LuaRuntime  # The version that Argo CD has.


def table(lua, value):
    if isinstance(value, dict):
        return lua.table_from({key: table(lua, inner) for key, inner in value.items()})
    if isinstance(value, list):
        return lua.table_from([table(lua, inner) for inner in value])
    return value


def health(source, obj):
    lua = LuaRuntime()
    lua.globals().obj = table(lua, obj)
    return dict(lua.execute(source))


with open(sys.argv[1], encoding="utf-8") as file:
    text = file.read()
json.dump([health(text, obj) for obj in json.load(sys.stdin)], sys.stdout)
