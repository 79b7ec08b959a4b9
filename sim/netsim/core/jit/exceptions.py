"""The LLVM IR through which compiled code raises a Python exception.

Machine code cannot be unwound portably. A function that may raise therefore returns a pair of its
result and a flag, and each caller returns at once if the flag is set. The exception itself waits in
the thread's state, as it does for a C extension.
"""

from netsim.core.jit.types import VOID, JitType

#: What a function that is called by its address returns if it has raised.
RAISED_RESULT = -1 << 63

#: Both functions take the GIL, which the event loop has released. The first says whether the call
#: has raised.
PYTHON_CALLS_IR = """declare i32 @PyGILState_Ensure()
declare void @PyGILState_Release(i32)
declare ptr @PyObject_CallNoArgs(ptr)
declare void @Py_DecRef(ptr)
declare ptr @PyEval_GetBuiltins()
declare ptr @PyDict_GetItemString(ptr, ptr)
declare void @PyErr_SetString(ptr, ptr)
@assertion_error = private constant [15 x i8] c"AssertionError\\00"
define internal i1 @call_python(i64 %address) cold noinline nounwind {
%gil = call i32 @PyGILState_Ensure()
%function = inttoptr i64 %address to ptr
%result = call ptr @PyObject_CallNoArgs(ptr %function)
call void @Py_DecRef(ptr %result)
call void @PyGILState_Release(i32 %gil)
%has_raised = icmp eq ptr %result, null
ret i1 %has_raised
}
define internal void @raise_assertion_error(ptr %text) cold noinline nounwind {
%gil = call i32 @PyGILState_Ensure()
%builtins = call ptr @PyEval_GetBuiltins()
%class = call ptr @PyDict_GetItemString(ptr %builtins, ptr @assertion_error)
call void @PyErr_SetString(ptr %class, ptr %text)
call void @PyGILState_Release(i32 %gil)
ret void
}"""


def format_result_type(result: JitType, *, may_raise: bool) -> str:
    """Return the LLVM type that a function returns, given the type of its result in Python."""
    if not may_raise:
        return result.llvm
    return "{i1}" if result == VOID else f"{{i1, {result.llvm}}}"
