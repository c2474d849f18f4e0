"""The protocol between Nova's driver and a guest's machine: one JSON line each way, over a socket in the guest's
folder.

The socket responds as long as the machine runs, so the driver also uses it as a liveness check. To inject faults,
`monitor.py COMMAND FOLDER... [KEY=VALUE...]` sends a command to each guest in turn.
"""
import json
import os
import socket
import sys

SECONDS = 20
# The timeout for fault commands. It must exceed the time needed to copy a guest's volumes.
FAULT_SECONDS = 300
# The errors raised when a machine does not exist, was killed, or exits during a request.
GONE = (FileNotFoundError, ConnectionError, json.JSONDecodeError)


def listen(folder):
    path = f'{folder}/monitor'
    if os.path.exists(path):
        os.unlink(path)
    server = socket.socket(socket.AF_UNIX)
    server.bind(path)
    server.listen()
    return server


def answer(server, commands):
    """Serves one request: `do` names the command, the rest are its arguments."""
    connection, _ = server.accept()
    connection.settimeout(1)
    with connection, connection.makefile('rw') as stream:
        try:
            request = json.loads(stream.readline())
            reply = {'result': commands[request.pop('do')](**request)}
        except Exception as error:  # a failed request must not stop the machine
            reply = {'error': f'{type(error).__name__}: {error}'}
        try:
            stream.write(json.dumps(reply) + '\n')
            stream.flush()
        except OSError:
            pass  # the client has disconnected


def ask(folder, do, seconds=SECONDS, **arguments):
    with _connect(folder, seconds) as connection, connection.makefile('rw') as stream:
        stream.write(json.dumps({'do': do, **arguments}) + '\n')
        stream.flush()
        reply = json.loads(stream.readline())
    if 'error' in reply:
        raise RuntimeError(reply['error'])
    return reply['result']


def runs(folder):
    try:
        return ask(folder, 'ping') is None
    except GONE:
        return False
    except TimeoutError:
        return True


def _connect(folder, seconds):
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(seconds)
    try:
        connection.connect(f'{folder}/monitor')
    except OSError:
        connection.close()
        raise
    return connection


if __name__ == '__main__':
    command, *rest = sys.argv[1:]
    options = dict(each.split('=', 1) for each in rest if '=' in each)
    for guest in (each for each in rest if '=' not in each):
        ask(guest, command, seconds=FAULT_SECONDS, **options)
