"""Reads {name: Python source} from stdin. Prints as JSON the [name, expression] of each change to imported code."""

import ast
import json
import re
import sys

PROCESS_STATE = re.compile(r"os\.environ|sys\.argv")
PATCHING_CALL = re.compile(r"^(set|del)attr$|(^|mock\.)patch(\.object)?$|addFilter$|meta_path.insert|modules.update")


def find_changes(source):
    nodes = list(ast.walk(ast.parse(source)))
    imported = {(node.asname or node.name).split(".")[0] for node in nodes if isinstance(node, ast.alias)}
    functions = {node.name for node in nodes if isinstance(node, ast.FunctionDef)}

    def is_imported(node):
        while isinstance(node, (ast.Attribute, ast.Subscript)):
            node = node.value
        if isinstance(node, ast.Call):
            return re.search(r"\b(import_module|__import__|vars|type)$", ast.unparse(node.func))
        return isinstance(node, ast.Name) and node.id in imported

    def is_function(node):
        if isinstance(node, ast.Tuple):
            return any(map(is_function, node.elts))
        return isinstance(node, ast.Lambda) or getattr(node, "id", None) in functions

    for node in nodes:
        if isinstance(node, ast.Call) and PATCHING_CALL.search(ast.unparse(node.func)):
            yield ast.unparse(node.func)
        if not isinstance(node, (ast.Assign, ast.AnnAssign, ast.AugAssign)):
            continue
        for target in ast.walk(node):
            if not isinstance(getattr(target, "ctx", None), ast.Store) or PROCESS_STATE.match(ast.unparse(target)):
                continue
            if isinstance(target, ast.Name):
                if is_imported(node.value) and not PROCESS_STATE.match(ast.unparse(node.value)):
                    imported.add(target.id)
            elif is_imported(target) or (isinstance(target, ast.Attribute) and is_function(node.value)):
                yield ast.unparse(target)


print(json.dumps([[name, change] for name, source in json.load(sys.stdin).items() for change in find_changes(source)]))
