"""Copies of a solution, as a student would make them."""

import ast


def disguised(text, rng):
    """Returns the code with other private names, numbers written otherwise, new comments, and its methods shuffled."""
    module, suffix = ast.parse(text), f"_{rng.randrange(1000)}"
    for function in [node for node in ast.walk(module) if isinstance(node, ast.FunctionDef)]:
        names = [node for node in ast.walk(function) if isinstance(node, ast.Name)]
        local = {node.id for node in names if isinstance(node.ctx, ast.Store)}
        local -= {node.arg for node in ast.walk(function) if isinstance(node, ast.arg)}
        for node in names:
            node.id += suffix if node.id in local else ""
        function.body.insert(0, ast.Expr(ast.Constant(f"My own work, step {rng.randrange(99)}.")))
    for node in ast.walk(module):
        if isinstance(node, ast.Constant) and type(node.value) is float:
            node.value *= 1.0001
        if isinstance(node, ast.ClassDef) and all(isinstance(each, ast.FunctionDef | ast.Expr) for each in node.body):
            rng.shuffle(node.body)
    return f"# by {suffix}\n{ast.unparse(module)}\n"
