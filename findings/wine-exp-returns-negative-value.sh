#!/usr/bin/env bash
# Wine 8.0 (Debian 12, 8.0~repack-4): exp() in its msvcrt.dll returns 1 + x for a large negative x.
#
# Expected: exp(-1099.5) underflows to 0, as it does in Microsoft's ucrtbase.dll.
# Seen:     msvcrt 0.3679 -1098.5
#           ucrtbase 0.3679 0.0
# Impact:   An exponential decay turns negative after a long pause. JIT-compiled code can get this
#           function even though Python itself uses the other library.
#
# Needs Debian 12 on x86-64 with current package lists, libunwind8, and micromamba.
set -euo pipefail
work=$(mktemp -d)
export WINEPREFIX=$work/prefix WINESERVER=$work/usr/lib/wine/wineserver64
trap '"$WINESERVER" -k || true; rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download {libwine,wine64}=8.0~repack-4 libz-mingw-w64 2> /dev/null
for package in ./*.deb; do dpkg -x "$package" .; done
cp usr/x86_64-w64-mingw32/lib/zlib1.dll usr/lib/x86_64-linux-gnu/wine/x86_64-windows
CONDA_OVERRIDE_WIN=10 micromamba create -q -y --no-pyc -p "$work/python" --platform win-64 -c conda-forge python=3.13.15

cat > exp.py << 'PYTHON'
import ctypes

for name in ("msvcrt", "ucrtbase"):
    exp = ctypes.CDLL(name).exp
    exp.argtypes, exp.restype = [ctypes.c_double], ctypes.c_double
    print(name, round(exp(-1), 4), exp(-1099.5))
PYTHON
export WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml=;ucrtbase=n,b' WINEPATH=Z:$work/python/Library/bin
seen=$(: | usr/lib/wine/wine64 python/python.exe exp.py 2>&1 | tr -d '\r' | tail -n 2)
echo "$seen"
[ "$seen" = $'msvcrt 0.3679 -1098.5\nucrtbase 0.3679 0.0' ]
