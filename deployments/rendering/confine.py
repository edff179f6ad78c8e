"""Restrict this process, then replace it with a renderer. Runs as a script, without Gatehouse's modules.

Usage: ``confine.py MEMORY_BYTES OUTPUT_BYTES CPU_SECONDS PORT PROGRAM [ARGUMENT ...]``

The program may connect to the TCP port ``PORT``. With 0, it has no network.

Landlock and seccomp need no privileges, and container runtimes allow both by default. Each is skipped
if the kernel lacks it. Without arguments, the script prints the names of those that work.
"""

import ctypes
import os
import resource
import struct
import sys

# linux/prctl.h
_SET_PDEATHSIG, _SET_SECCOMP, _SET_NO_NEW_PRIVS = 1, 22, 38
_SIGKILL = 9

# linux/landlock.h. The system call numbers are the same on all supported architectures.
_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_EXECUTE, _WRITE_FILE, _READ_FILE, _READ_DIR = 1, 2, 4, 8
_FILE_RIGHTS_BY_ABI = {1: 13, 2: 14, 3: 15, 4: 15}
_ALL_FILE_RIGHTS = 16
_NETWORK_ABI, _SCOPE_ABI = 4, 6
_PORT_RULE, _CONNECT_TCP = 2, 2
_LOADERS = ("/lib64/ld-linux-x86-64.so.2", "/lib/ld-linux-aarch64.so.1")

# linux/audit.h and each architecture's unistd.h: socket, socketpair, ptrace, process_vm_readv,
# process_vm_writev, kill, add_key, request_key and keyctl.
_ARCHITECTURES = {
    "x86_64": (0xC000003E, (41, 53, 101, 310, 311, 62, 248, 249, 250)),
    "aarch64": (0xC00000B7, (198, 199, 117, 270, 271, 129, 217, 218, 219)),
}
_IO_URING_SETUP, _PIDFD_GETFD = 425, 438
_X32_BIT = 0x40000000
# linux/bpf_common.h and linux/seccomp.h
_LOAD, _IF_EQUAL, _IF_AT_LEAST, _RETURN = 0x20, 0x15, 0x35, 0x06
_ALLOW, _DENY = 0x7FFF0000, 0x00050001  # SECCOMP_RET_ERRNO with EPERM
_FILTER_MODE = 2
_AND = 0x54
# The arguments of socket() in struct seccomp_data: AF_INET, SOCK_STREAM without its flags, and TCP.
_TCP_ARGUMENTS = ((16, 0xFFFFFFFF, 2), (24, 0xF, 1), (32, 0xFFFFFFFF, 0))

_libc = ctypes.CDLL(None, use_errno=True)


def _call(function: str, *arguments: int | bytes | None) -> int:
    converted = [ctypes.c_long(value) if isinstance(value, int) else value for value in arguments]
    result: int = getattr(_libc, function)(*converted)
    if result < 0:
        raise OSError(ctypes.get_errno(), f"{function} {arguments[0]!r} failed")
    return result


def _restrict_files(program: str, port: int) -> bool:
    """Allow only running the program, reading the current directory and connecting to the port."""
    try:
        abi = _call("syscall", _CREATE_RULESET, None, 0, 1)
    except OSError:
        return False
    handled = struct.pack(
        "QQQ",
        (1 << _FILE_RIGHTS_BY_ABI.get(abi, _ALL_FILE_RIGHTS)) - 1,
        3 if abi >= _NETWORK_ABI else 0,  # binding and connecting TCP sockets
        3 if abi >= _SCOPE_ABI else 0,  # abstract sockets and signals
    )
    ruleset = _call("syscall", _CREATE_RULESET, handled, len(handled), 0)
    # Some builds are linked dynamically. The C library is in the loader's directory.
    loaders = [os.path.realpath(path) for path in _LOADERS if os.access(path, os.F_OK)]
    for path, rights in (
        *((loader, _READ_FILE | _EXECUTE) for loader in loaders),
        *((loader.rpartition("/")[0], _READ_FILE) for loader in loaders),
        (".", _READ_FILE | _READ_DIR),
        (program, _READ_FILE | _EXECUTE),
        (os.devnull, _READ_FILE | _WRITE_FILE),
    ):
        rule = struct.pack("=Qi", rights, os.open(path, os.O_PATH))
        _call("syscall", _ADD_RULE, ruleset, 1, rule, 0)
    if port and abi >= _NETWORK_ABI:
        _call("syscall", _ADD_RULE, ruleset, _PORT_RULE, struct.pack("QQ", _CONNECT_TCP, port), 0)
    _call("syscall", _RESTRICT_SELF, ruleset, 0)
    return True


def _restrict_system_calls(*, allow_tcp: bool) -> bool:
    """Deny sockets, and access to other processes."""
    if os.uname().machine not in _ARCHITECTURES:
        return False
    architecture, calls = _ARCHITECTURES[os.uname().machine]
    deny = (_RETURN, 0, 0, _DENY)
    program = [(_LOAD, 0, 0, 4), (_IF_EQUAL, 1, 0, architecture), deny]
    program += [(_LOAD, 0, 0, 0), (_IF_AT_LEAST, 0, 1, _X32_BIT), deny]
    if allow_tcp:
        checks = [
            line
            for offset, mask, value in _TCP_ARGUMENTS
            for line in ((_LOAD, 0, 0, offset), (_AND, 0, 0, mask), (_IF_EQUAL, 1, 0, value), deny)
        ]
        program += [(_IF_EQUAL, 0, len(checks) + 1, calls[0]), *checks, (_RETURN, 0, 0, _ALLOW)]
    for number in (*calls, _IO_URING_SETUP, _PIDFD_GETFD):
        program += [(_IF_EQUAL, 0, 1, number), deny]
    program.append((_RETURN, 0, 0, _ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    try:
        _call("prctl", _SET_SECCOMP, _FILTER_MODE, header, 0, 0)
    except OSError:
        return False
    return True


def _confine(program: str, port: int = 0) -> list[str]:
    if sys.platform != "linux":
        return []
    _call("prctl", _SET_PDEATHSIG, _SIGKILL, 0, 0, 0)
    _call("prctl", _SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    applied = {
        "landlock": _restrict_files(program, port),
        "seccomp": _restrict_system_calls(allow_tcp=bool(port)),
    }
    return [name for name, is_applied in applied.items() if is_applied]


def main(arguments: list[str]) -> None:
    if not arguments:
        sys.stdout.write(" ".join(_confine(sys.executable)))
        return
    memory, output, seconds, port, *command = arguments
    # Go reserves far more address space than it uses, so RLIMIT_AS would stop it from starting.
    # macOS on arm64 rejects a data limit of this size.
    for limit, value in (
        *([(resource.RLIMIT_DATA, int(memory))] if sys.platform == "linux" else []),
        (resource.RLIMIT_FSIZE, int(output)),
        (resource.RLIMIT_CPU, int(seconds)),
        (resource.RLIMIT_CORE, 0),
    ):
        hard = resource.getrlimit(limit)[1]
        lowest = value if hard == resource.RLIM_INFINITY else min(value, hard)
        resource.setrlimit(limit, (lowest, lowest))
    _confine(command[0], int(port))
    os.execv(command[0], command)  # noqa: S606 -- the renderer that the worker chose


if __name__ == "__main__":
    main(sys.argv[1:])
