"""Statements with parameters in MySQL's binary protocol. PyMySQL itself only puts values into a statement's text."""

import struct
from collections.abc import Iterator, Sequence
from datetime import date, datetime
from typing import Any

import pymysql
from harness.sessions import Rows, SqlError
from pymysql.constants import COMMAND, FIELD_TYPE
from pymysql.protocol import FieldDescriptorPacket, OKPacketWrapper

from .contents import Value

NUMBER_FORMATS = {
    FIELD_TYPE.TINY: "<b",
    FIELD_TYPE.SHORT: "<h",
    FIELD_TYPE.INT24: "<i",
    FIELD_TYPE.LONG: "<i",
    FIELD_TYPE.LONGLONG: "<q",
    FIELD_TYPE.FLOAT: "<f",
    FIELD_TYPE.DOUBLE: "<d",
}


def run_prepared(connection: Any, sql: str, values: Sequence[Value]) -> tuple[Rows, int]:
    """Prepares, runs and closes a statement on a connection of PyMySQL. Returns its rows and the number it changed."""
    try:
        connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
        _, statement, columns, parameters = connection._read_packet().read_struct("<BIHH")
        for described in filter(None, (parameters, columns)):
            for _ in range(described + 1):
                connection._read_packet()
        try:
            connection._execute_command(COMMAND.COM_STMT_EXECUTE, _execution(statement, values))
            return _result(connection)
        finally:
            connection._execute_command(COMMAND.COM_STMT_CLOSE, struct.pack("<I", statement))
    except pymysql.MySQLError as error:
        raise SqlError(error.args[0], error.args[-1], sql) from None


def _execution(statement: int, values: Sequence[Value]) -> bytes:
    """No value is NULL, and each text is short enough for a length of one byte."""
    types = data = b""
    for value in values:
        if isinstance(value, int):
            types += struct.pack("<H", FIELD_TYPE.LONGLONG)
            data += struct.pack("<q", value)
        else:
            types += struct.pack("<H", FIELD_TYPE.VAR_STRING)
            data += bytes([len(value.encode())]) + value.encode()
    return struct.pack("<IBI", statement, 0, 1) + bytes((len(values) + 7) // 8) + b"\1" + types + data


def _result(connection: Any) -> tuple[Rows, int]:
    first = connection._read_packet()
    if first.is_ok_packet():
        return [], OKPacketWrapper(first).affected_rows
    columns = first.read_length_encoded_integer()
    types = [connection._read_packet(FieldDescriptorPacket).type_code for _ in range(columns)]
    connection._read_packet()
    rows = []
    while not (packet := connection._read_packet()).is_eof_packet():
        rows.append(tuple(_cells(packet, types)))
    return rows, 0


def _cells(packet: Any, types: list[int]) -> Iterator[object]:
    packet.advance(1)
    nulls = int.from_bytes(packet.read((len(types) + 9) // 8), "little") >> 2
    for at, code in enumerate(types):
        if nulls >> at & 1:
            yield None
        elif code in NUMBER_FORMATS:
            yield struct.unpack(NUMBER_FORMATS[code], packet.read(struct.calcsize(NUMBER_FORMATS[code])))[0]
        elif code in (FIELD_TYPE.DATE, FIELD_TYPE.DATETIME, FIELD_TYPE.TIMESTAMP):
            fields = struct.unpack("<HBBBBBI", packet.read_length_coded_string().ljust(11, b"\0"))
            yield date(*fields[:3]) if code == FIELD_TYPE.DATE else datetime(*fields)
        else:
            yield packet.read_length_coded_string()
