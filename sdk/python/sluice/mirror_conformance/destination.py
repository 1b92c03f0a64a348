# SPDX-License-Identifier: Apache-2.0
"""The adapter that a sink's author writes."""
import abc
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import ClassVar

Row = Mapping[str, object]


class Destination(abc.ABC):
    """An empty database for the sink, seen through the destination's own client.

    A `table` argument is a name that `tables` has returned. The copy of `orders` must be named `orders` or end in `.orders`.
    """

    plugin: ClassVar[str]
    # Cases whose change the destination cannot store. The sink must hold their table, and name it in a warning.
    cannot_express: ClassVar[Collection[str]] = ()
    misfit_columns: ClassVar[tuple[str, ...]] = ()  # TABLE.COLUMN, for which the sink may keep an original and warn with value.replaced
    # Additions to the sink's file outside [plugin_config], and to sluice.toml.
    connector_options: ClassVar[Mapping[str, object]] = {}
    daemon_options: ClassVar[Mapping[str, object]] = {}

    def __init__(self, name: str, directory: Path) -> None:
        """Creates the database. `name` is a new lower-case identifier, and `directory` is empty and is removed after the run."""
        self.name = name
        self.directory = directory

    @abc.abstractmethod
    def settings(self) -> Mapping[str, object]:
        """The address and login, to put into the [plugin_config] that `sluice init` writes. None removes a setting."""

    @abc.abstractmethod
    def tables(self) -> Iterable[str]:
        """The names of the tables. They may include the sink's own."""

    @abc.abstractmethod
    def rows(self, table: str) -> Iterable[Row]:
        """The rows that a reader sees, with no added columns other than `_sluice_original_NAME`. A null equals a missing field."""

    @abc.abstractmethod
    def drop(self, table: str) -> None:
        """Drops the table."""

    @abc.abstractmethod
    def delete_row(self, table: str, key: int) -> None:
        """Deletes the row whose column `id` is `key`."""

    @abc.abstractmethod
    def block(self, table: str) -> None:
        """Makes the table reject new rows, at least those with an `id` of 100 or more."""

    @abc.abstractmethod
    def unblock(self, table: str) -> None:
        """Undoes `block`."""
