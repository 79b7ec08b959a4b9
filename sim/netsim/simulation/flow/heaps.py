"""A binary min-heap of indices for compiled code, which cannot use `heapq`.

The heap is the first `size` entries of an array, ordered by `keys[index]`.
"""

from netsim.core.arrays import Float64Array, Int64Array


def push(heap: Int64Array, keys: Float64Array, size: int, item: int) -> int:
    """Add an item to a min-heap that is ordered by `keys`, and return the new heap size."""
    position = size
    while position > 0 and keys[heap[(position - 1) >> 1]] > keys[item]:
        heap[position] = heap[(position - 1) >> 1]
        position = (position - 1) >> 1
    heap[position] = item
    return size + 1


def sift_down(heap: Int64Array, keys: Float64Array, size: int, position: int) -> None:
    """Move the item at `position` down a min-heap until it is in order, after its key has grown."""
    item = heap[position]
    while 2 * position + 1 < size:
        child = 2 * position + 1
        if child + 1 < size and keys[heap[child + 1]] < keys[heap[child]]:
            child += 1
        if keys[heap[child]] >= keys[item]:
            break
        heap[position] = heap[child]
        position = child
    heap[position] = item


def pop(heap: Int64Array, keys: Float64Array, size: int) -> int:
    """Remove the item with the smallest key, `heap[0]`, and return the new size."""
    size -= 1
    if size > 0:
        heap[0] = heap[size]
        sift_down(heap, keys, size, 0)
    return size
