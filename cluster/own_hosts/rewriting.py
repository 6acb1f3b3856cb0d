"""Adds the calls of a `Guard` to the syntax tree of the user's file, as pytest rewrites assertions. Lines stay.

The simulator runs all hosts in one thread, which may not be the main one, so no signal could interrupt a loop. Counting
its rounds also ends it at the same point on every machine.
"""

import ast

GUARD = "__capstan_guard__"
"""The name under which the file finds the guard of its host."""
_RESULT, _EXIT = "__capstan_result__", "__capstan_exit__"
_STARTS_TASK = ("create_task", "ensure_future")
_CALLBACK_AT = {"call_soon": 0, "add_done_callback": 0, "call_later": 1, "call_at": 1}
_ITERATING_FUNCTIONS = ("list", "tuple", "iter", "enumerate", "zip", "map", "filter", "min", "max", "sorted", "deque")
_ITERATING_METHODS = ("join", "extend", "fromkeys", "deque")
"""These functions and methods show the order of a set that they are given."""
_READ_ALL_VARIABLES = ("locals", "vars", "eval", "exec")


def guarded(tree: ast.Module) -> ast.Module:
    _Rewriter().visit(tree)
    return ast.fix_missing_locations(tree)


def _ask_guard(method: str, at: ast.expr | ast.stmt, *arguments: ast.expr) -> ast.Call:
    function = ast.Attribute(ast.Name(GUARD, ast.Load()), method, ast.Load())
    call = ast.copy_location(ast.Call(function, list(arguments), []), at)
    call.end_lineno, call.end_col_offset = at.lineno, at.col_offset  # Python reports a method's call at its last line
    return call


def _in_order(value: ast.expr) -> ast.expr:
    if isinstance(value, ast.Starred):
        return value
    return _ask_guard("in_order", value, value)


def _not_awaited(value: ast.expr) -> ast.expr:
    """Guards the calls in an expression whose result is only tested or dropped, as in `if host.call(...)`."""
    if isinstance(value, ast.Call):
        return _ask_guard("not_awaited", value, value)
    if isinstance(value, ast.BoolOp):
        value.values = list(map(_not_awaited, value.values))
    elif isinstance(value, ast.UnaryOp):
        value.operand = _not_awaited(value.operand)
    elif isinstance(value, ast.Compare):
        value.left = _not_awaited(value.left)
    elif isinstance(value, ast.ListComp):
        value.elt = _not_awaited(value.elt)
    return value


def _guard_unread_variables(function: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
    """Guards `done = host.disk.sync("log")` if nothing in the function reads `done`."""
    nodes = list(ast.walk(function))
    read = {node.id for node in nodes if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Store)}
    if not read.isdisjoint(_READ_ALL_VARIABLES) or any(isinstance(node, ast.ClassDef) for node in nodes):
        return
    for node in nodes:
        if isinstance(node, ast.Global | ast.Nonlocal):
            read.update(node.names)
    for node in nodes:
        if not isinstance(node, ast.Assign):
            continue
        if all(isinstance(target, ast.Name) and target.id not in read for target in node.targets):
            node.value = _not_awaited(node.value)


class _Rewriter(ast.NodeTransformer):
    def _counted[Loop: (ast.While, ast.For, ast.AsyncFor)](self, loop: Loop) -> Loop:
        self.generic_visit(loop)
        loop.body.insert(0, ast.copy_location(ast.Expr(_ask_guard("count_round", loop)), loop))
        return loop

    def visit_While(self, node: ast.While) -> ast.While:
        node.test = _not_awaited(node.test)
        return self._counted(node)

    def visit_If(self, node: ast.If) -> ast.If:
        node.test = _not_awaited(node.test)
        self.generic_visit(node)
        return node

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.FunctionDef:
        self.generic_visit(node)
        _guard_unread_variables(node)
        return node

    def visit_AsyncFor(self, node: ast.AsyncFor) -> ast.AsyncFor:
        return self._counted(node)

    def visit_For(self, node: ast.For) -> ast.For:
        self._counted(node)
        node.iter = _in_order(node.iter)
        return node

    def visit_Expr(self, node: ast.Expr) -> ast.stmt:
        """Calls the guard only with a result other than None. After `breakpoint()`, a debugger would stop in it."""
        self.generic_visit(node)
        if not isinstance(node.value, ast.Call):
            node.value = _not_awaited(node.value)
            return node
        discard = ast.Expr(_ask_guard("discard", node, ast.Name(_RESULT, ast.Load())))
        forget = ast.Delete([ast.Name(_RESULT, ast.Del())])
        nothing = ast.match_case(ast.MatchSingleton(None), None, [ast.Pass()])
        something = ast.match_case(ast.MatchAs(None, _RESULT), None, [discard, forget])
        return ast.copy_location(ast.Match(node.value, [nothing, something]), node)

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> ast.AsyncFunctionDef:
        """Shows the guard its `EXITS`. If a SystemExit left a task, asyncio would end the whole simulator."""
        self.generic_visit(node)
        _guard_unread_variables(node)
        start = 0 if ast.get_docstring(node) is None else 1
        if body := node.body[start:]:
            check = ast.Expr(_ask_guard("check_exit", body[0], ast.Name(_EXIT, ast.Load())))
            exits = ast.Attribute(ast.Name(GUARD, ast.Load()), "EXITS", ast.Load())
            handler = ast.ExceptHandler(exits, _EXIT, [check, ast.Raise()])
            node.body[start:] = [ast.copy_location(ast.Try(body, [handler], [], []), body[0])]
        return node

    def visit_comprehension(self, node: ast.comprehension) -> ast.comprehension:
        self.generic_visit(node)
        node.iter = _in_order(node.iter)
        return node

    def visit_Starred(self, node: ast.Starred) -> ast.Starred:
        self.generic_visit(node)
        if isinstance(node.ctx, ast.Load):
            node.value = _in_order(node.value)
        return node

    def visit_Call(self, node: ast.Call) -> ast.Call:
        self.generic_visit(node)
        function = node.func.id if isinstance(node.func, ast.Name) else ""
        method = node.func.attr if isinstance(node.func, ast.Attribute) else ""
        if function in _ITERATING_FUNCTIONS or method in _ITERATING_METHODS:
            node.args = list(map(_in_order, node.args))
        if "as_completed" in (function, method) and node.args and not isinstance(node.args[0], ast.Starred):
            node.args[0] = _ask_guard("start_in_order", node, _in_order(node.args[0]))
        if isinstance(node.func, ast.Attribute) and method == "pop" and not node.args and not node.keywords:
            return _ask_guard("pop", node, node.func.value)
        if function in _STARTS_TASK or method in _STARTS_TASK:
            return _ask_guard("watch_task", node, node)
        at = _CALLBACK_AT.get(method, len(node.args))
        if at < len(node.args) and not any(isinstance(argument, ast.Starred) for argument in node.args[: at + 1]):
            node.args[at] = _ask_guard("watch_callback", node, node.args[at])
        return node
