"""Translates conditions to basic blocks and jumps in LLVM IR."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from types import FunctionType

from netsim.core.jit import types as jit_types
from netsim.core.jit.branch_weights import format_weight, get_weights
from netsim.core.jit.expressions import ExpressionEmitter
from netsim.core.jit.types import BOOL, IrValue, make_constant


class BranchEmitter(ExpressionEmitter):
    """Emits basic blocks, and the expressions that need them, such as `a and b`.

    Attributes:
        function: The Python function.
        assigned_locals_by_label: For each label that a branch jumps to, the locals that are
            assigned on all those branches.
    """

    def __init__(self, function: FunctionType, local_names: set[str]) -> None:
        super().__init__(function.__globals__, local_names)
        self.function = function
        self.assigned_locals_by_label: dict[str, frozenset[str]] = {}

    def new_label(self) -> str:
        """Return an unused label for a basic block."""
        return f"l.{self.next_id()}"

    def terminate_block(self, text: str, *targets: str) -> None:
        """End the current LLVM basic block with the instruction `text`, a return or a branch.

        `targets` are the labels to which it can jump.
        """
        assigned = self.assigned_on_all_paths
        for label in targets:
            self.assigned_locals_by_label[label] = (
                self.assigned_locals_by_label.get(label, assigned) & assigned
            )
        self.lines.append(text)
        self.is_terminated = True

    def jump(self, label: str) -> None:
        """Emit an unconditional jump to a label.

        Nothing is emitted if the current basic block already ends with a jump or a return.
        """
        if not self.is_terminated:
            self.terminate_block(f"br label %{label}", label)

    def start_block(self, label: str) -> None:
        """Start a new basic block with the given label.

        If no jump leads to the label, the block is unreachable and no code is emitted for it.
        """
        self.jump(label)
        if label in self.assigned_locals_by_label:
            self.assigned_on_all_paths = self.assigned_locals_by_label[label]
            self.lines.append(f"{label}:")
            self.current_label, self.is_terminated = label, False

    def branch_on_condition(self, node: ast.expr, if_true: str, if_false: str) -> None:
        """Emit a jump to one of two labels based on a Python condition, with short-circuiting."""
        if isinstance(node, ast.BoolOp):
            is_and = isinstance(node.op, ast.And)
            for item in node.values[:-1]:
                next_label = self.new_label()
                self.branch_on_condition(
                    item, *((next_label, if_false) if is_and else (if_true, next_label))
                )
                self.start_block(next_label)
                if self.is_terminated:
                    return
            self.branch_on_condition(node.values[-1], if_true, if_false)
        elif isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            self.branch_on_condition(node.operand, if_false, if_true)
        elif isinstance(node, ast.Compare) and len(node.ops) > 1:
            left = self.emit_expression(node.left)
            for number, (op, right) in enumerate(zip(node.ops, node.comparators, strict=True)):
                value = self.emit_expression(right)
                next_label = if_true if number == len(node.ops) - 1 else self.new_label()
                condition = self.emit_comparison(type(op), left, value)
                link = ast.Compare([node.left, *node.comparators][number], [op], [right])
                self.branch(condition, next_label, if_false, self.weigh_branch(condition, link))
                if next_label != if_true:
                    self.start_block(next_label)
                left = value
        else:
            value = self.emit_expression(node)
            if value.known is not None:
                self.jump(if_true if value.known else if_false)
            else:
                condition = self.to_bool(value)
                self.branch(condition, if_true, if_false, self.weigh_branch(condition, node))

    def weigh_branch(self, condition: str, node: ast.expr) -> str:
        """Return the metadata of a branch on `node`, if its weight is known.

        The tool that measures the weights replaces this, and counts the LLVM boolean `condition`.
        """
        weights = get_weights(self.function.__name__)
        weight = weights.get(ast.unparse(node)) if weights else None
        return "" if weight is None else format_weight(weight)

    def branch(self, condition: str, if_true: str, if_false: str, metadata: str = "") -> None:
        """Emit a jump to one of two labels, depending on the LLVM boolean operand `condition`."""
        text = f"br i1 {condition}, label %{if_true}, label %{if_false}{metadata}"
        self.terminate_block(text, if_true, if_false)

    # Expressions that contain branches

    def _emit_compare(self, node: ast.Compare) -> IrValue:
        if len(node.ops) == 1:
            a = self.emit_expression(node.left)
            b = self.emit_expression(node.comparators[0])
            return IrValue(BOOL, self.emit_comparison(type(node.ops[0]), a, b))
        return self.emit_conditional(node, make_constant(number=True), make_constant(number=False))

    def emit_conditional(
        self, node: ast.expr, if_true: IrValue | ast.expr, if_false: IrValue | ast.expr
    ) -> IrValue:
        """Emit `if_true if node else if_false`, evaluating only the selected side."""
        labels = (self.new_label(), self.new_label())
        end_label = self.new_label()
        self.branch_on_condition(node, *labels)
        incoming = []
        for label, item in zip(labels, (if_true, if_false), strict=True):
            self.start_block(label)
            if not self.is_terminated:
                incoming.append(
                    self.emit_jump_to_merge_block(
                        item if isinstance(item, IrValue) else self.emit_expression(item), end_label
                    )
                )
        return self.emit_phi_for_branch_values(incoming, end_label)

    def emit_jump_to_merge_block(
        self, value: IrValue, end_label: str
    ) -> tuple[IrValue, str, list[str]]:
        """End one branch of a conditional expression by jumping to the block where they merge.

        Return the branch's value, the label of its block, and a placeholder for a cast that may be
        needed once the common type of the branches is known.
        """
        cast_slot: list[str] = []
        self.lines.append(cast_slot)
        source_label = self.current_label
        self.jump(end_label)
        return value, source_label, cast_slot

    def emit_phi_for_branch_values(
        self, incoming: Sequence[tuple[IrValue, str, list[str]]], end_label: str
    ) -> IrValue:
        """Start the block where a conditional expression's branches join, and return the result.

        `incoming` holds the result of `emit_jump_to_merge_block` for each branch. An LLVM `phi`
        instruction selects the value of the branch that was taken.
        """
        self.start_block(end_label)
        kind = incoming[0][0].kind
        for value, _, _ in incoming[1:]:
            kind = jit_types.unify_types(kind, value.kind)
        texts = []
        lines = self.lines
        for value, source_label, cast_slot in incoming:
            self.lines = cast_slot  # type: ignore[assignment]
            texts.append(f"[{self.to_operand(self.widen(value, kind))}, %{source_label}]")
        self.lines = lines
        return IrValue(kind, self.emit(f"phi {kind.llvm} {', '.join(texts)}"))

    def _emit_ifexp(self, node: ast.IfExp) -> IrValue:
        return self.emit_conditional(node.test, node.body, node.orelse)

    def _emit_boolop(self, node: ast.BoolOp) -> IrValue:
        incoming = []
        end_label = self.new_label()
        for item in node.values[:-1]:
            value = self.emit_expression(item)
            next_label = self.new_label()
            condition = self.to_bool(value)
            exit_label = self.new_label()
            self.branch(
                condition,
                *(
                    (next_label, exit_label)
                    if isinstance(node.op, ast.And)
                    else (exit_label, next_label)
                ),
            )
            self.start_block(exit_label)
            incoming.append(self.emit_jump_to_merge_block(value, end_label))
            self.start_block(next_label)
        incoming.append(
            self.emit_jump_to_merge_block(self.emit_expression(node.values[-1]), end_label)
        )
        return self.emit_phi_for_branch_values(incoming, end_label)
