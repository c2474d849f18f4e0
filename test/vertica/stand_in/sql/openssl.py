"""Keys and certificates as texts, read and made by the program openssl."""

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from ..places import Json
from ..rules import refusal


@contextmanager
def in_memory(text: str) -> Iterator[str]:
    """The name of a file with this text that is on no disk."""
    with open(os.memfd_create("pem"), "w") as file:
        file.write(text)
        file.flush()
        yield f"/proc/{os.getpid()}/fd/{file.fileno()}"


def run(arguments: list[str], files: dict[str, str]) -> str | None:
    """What openssl prints, or None if it fails. `files` has for each option the text of the file that it names."""
    with ExitStack() as opened:
        named = [word for option, text in files.items() for word in (option, opened.enter_context(in_memory(text)))]
        command = ["openssl", *arguments, *filter(None, named)]
        ended = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=120)
    return None if ended.returncode else ended.stdout


def must(what: str, arguments: list[str], files: dict[str, str]) -> str:
    printed = run(arguments, files)
    if printed is None:
        raise refusal("pem-invalid", what=what)
    return printed


def key_of(pem: str) -> Json:
    text = must("RSA key", ["rsa", "-passin", "pass:", "-noout", "-modulus"], {"-in": pem})
    return {"pem": pem, "modulus": text.strip(), "length": 4 * len(text.strip().removeprefix("Modulus="))}


def certificate_of(pem: str) -> Json:
    options = ["-noout", "-modulus", "-subject", "-issuer", "-enddate", "-dateopt", "iso_8601", "-text"]
    text = must("certificate", ["x509", *options], {"-in": pem})
    said = dict(re.findall(r"(?m)^(Modulus|subject|issuer|notAfter)=(.*)$", text))
    both_ways = "TLS Web Server Authentication" in text and "TLS Web Client Authentication" in text
    return {
        "pem": pem,
        "modulus": f"Modulus={said.get('Modulus')}",
        "subject": said["subject"],
        "issuer": said["issuer"],
        "expires": said["notAfter"].replace("Z", "+00"),
        "between_nodes": both_ways or "Version: 1 " in text,
    }


def is_signed_by(pem: str, authority: str) -> bool:
    options = ["verify", "-partial_chain", "-no_check_time", "-no-CApath", "-no-CAstore"]
    return run(options, {"-CAfile": authority, "": pem}) is not None
