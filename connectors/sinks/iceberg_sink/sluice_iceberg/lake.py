# SPDX-License-Identifier: Apache-2.0
"""The namespace in the REST catalog."""
import contextlib
import functools
import os
import ssl
from collections.abc import Callable, Iterator, Sequence
from http import HTTPStatus
from typing import Any, cast

import requests
from pyiceberg import exceptions
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.catalog.rest.auth import AuthManagerAdapter, LegacyOAuth2AuthManager
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.table.update import AssertTableUUID, TableRequirement, TableUpdate
from pyiceberg.typedef import EMPTY_DICT
from pyiceberg.types import NestedField
from requests.adapters import HTTPAdapter
from sluice import ConfigError, ConnectorError, TransientError
from urllib3.util import create_urllib3_context

from .aws import ambient_region
from .column_types import CHOSEN, checked_schema, parse_type
from .partition_spec import new_spec, resolve
from .policy import NARROW_NUMBERS, NATIVE_TYPES, new_table_properties
from .settings import OTHER_STORAGE, Settings, TableSettings

_TABLE_PROPERTIES = {"write.metadata.delete-after-commit.enabled": "true", "write.metadata.previous-versions-max": "100"}
_REFUSALS = (HTTPStatus.BAD_REQUEST, HTTPStatus.METHOD_NOT_ALLOWED, HTTPStatus.NOT_ACCEPTABLE, HTTPStatus.NOT_IMPLEMENTED)
_CREDENTIALS = (".access-key-id", ".secret-access-key", ".session-token", ".role-arn", ".profile-name", ".anonymous")


class _LocationError(OSError):
    pass


class _S3FileIO(PyArrowFileIO):
    """A table's location must not lead to the daemon's own files."""

    def _initialize_fs(self, scheme: str, netloc: str | None = None) -> Any:
        if scheme not in ("s3", "s3a", "s3n"):
            service = f" in {OTHER_STORAGE[scheme]}" if scheme in OTHER_STORAGE else ""
            raise _LocationError(f"the table has a {scheme}: location{service}, and the sink supports only S3")
        # pyiceberg would ask AWS for the region of a bucket that is somewhere else.
        endpoint = self.properties.get("s3.endpoint")
        if endpoint and ".amazonaws." not in endpoint and not self.properties.get("client.region"):
            self.properties.setdefault("s3.region", ambient_region() or "us-east-1")
        return super()._initialize_fs(scheme, netloc)


@functools.lru_cache(maxsize=16)
def _file_io(properties: frozenset[tuple[str, str]]) -> _S3FileIO:
    """Keeps the S3 client and its connections from one load of a table to the next."""
    return _S3FileIO(dict(properties))


def _accept_ca_without_key_usage(session: requests.Session, url: str) -> None:
    """The other connectors accept such a CA, but urllib3 rejects it on Python 3.13 and later."""
    context = create_urllib3_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    cast(HTTPAdapter, session.get_adapter(url)).poolmanager.connection_pool_kw["ssl_context"] = context


class _Catalog(RestCatalog):
    """Adds timeouts, and keeps the catalog's responses from choosing code, files or the daemon's credentials."""

    def __init__(self, timeout: float, properties: dict[str, Any]) -> None:
        self._timeout = timeout
        self._own = properties
        self._can_renew = False
        super().__init__("sluice", **properties)
        self._can_renew = "credential" in properties

    def _load_file_io(self, properties: dict[str, Any] = EMPTY_DICT, location: str | None = None) -> _S3FileIO:
        """The settings take precedence over the catalog's properties. pyiceberg would import the class that an `impl` names."""
        has_key = "s3.access-key-id" in self._own
        offered = {name: value for name, value in {**self.properties, **properties}.items()
                   if not name.endswith("impl") and not (has_key and name.endswith(_CREDENTIALS))}
        return _file_io(frozenset(item for item in (offered | self._own).items() if isinstance(item[1], str)))

    def _create_session(self) -> requests.Session:
        for name in ("auth", "ssl", "rest.sigv4-enabled"):
            self.properties.pop(name, None)
            if name in self._own:
                self.properties[name] = self._own[name]
        return super()._create_session()

    def _config_headers(self, session: requests.Session) -> None:
        super()._config_headers(session)
        session.trust_env = False  # REQUESTS_CA_BUNDLE would override tls.ca_file
        _accept_ca_without_key_usage(session, "https://")
        session.send = functools.partial(self._send, session.send)  # type: ignore[method-assign]

    def _send(self, send: Callable[..., requests.Response], request: requests.PreparedRequest, **options: Any) -> requests.Response:
        """pyiceberg renews the token after a 401, but some gateways respond to an expired one with 403."""
        options["timeout"] = self._timeout
        response = send(request, **options)
        if response.status_code == HTTPStatus.FORBIDDEN and self._can_renew:
            self._refresh_token()
            response = send(cast(AuthManagerAdapter, self._session.auth)(request), **options)
        return response

    def _refresh_token(self) -> None:
        """pyiceberg would send the expired token along, which a gateway rejects again."""
        auth, could_renew = cast(AuthManagerAdapter, self._session.auth), self._can_renew
        self._session.auth, self._can_renew = None, False
        try:
            if isinstance(auth.auth_manager, LegacyOAuth2AuthManager):
                auth.auth_manager._refresh_token()
        finally:
            self._session.auth, self._can_renew = auth, could_renew

    def _init_sigv4(self, session: requests.Session) -> None:
        """Without a region or credentials, pyiceberg would fail inside its first request."""
        from botocore.exceptions import BotoCoreError

        # boto3 reads AWS_DEFAULT_REGION and the profile, but not AWS_REGION.
        if not self.properties.get("client.region") and not os.environ.get("AWS_DEFAULT_REGION") and (region := os.environ.get("AWS_REGION")):
            self.properties.setdefault("rest.signing-region", region)
        try:
            super()._init_sigv4(session)
            _accept_ca_without_key_usage(session, self.uri)
            aws = session.get_adapter(self.uri)._boto_session  # type: ignore[attr-defined]  # the class is local to _init_sigv4
            if not self.properties.get("rest.signing-region") and not aws.region_name:
                raise ConfigError("/properties", "SigV4 needs the catalog's region", hint='Set AWS_REGION, or add "rest.signing-region" to `properties`.')
            problem = "" if aws.get_credentials() else "none were found"
        except BotoCoreError as error:
            problem = str(error)
        if problem:
            raise ConnectorError("iceberg.denied", f"SigV4 needs AWS credentials: {problem}",
                                 hint='Give the daemon a role, AWS_PROFILE or AWS_ACCESS_KEY_ID, or add "client.access-key-id" and '
                                      '"client.secret-access-key" to `properties`.')


def _http_status(error: Exception) -> int:
    """0 without a response. The daemon does not reopen a sink whose server responds, so the uploaded files of a commit are kept."""
    return int(getattr(getattr(error.__cause__, "response", None), "status_code", 0))


@contextlib.contextmanager
def retried_errors() -> Iterator[None]:
    """Turns a failure of the catalog or the storage into an error that the daemon retries."""
    try:
        yield
    except (exceptions.UnauthorizedError, exceptions.ForbiddenError, exceptions.OAuthError, exceptions.AuthorizationExpiredError) as error:
        raise ConnectorError("iceberg.denied", f"the catalog refused the request: {error}", hint="Check the credentials and their privileges.",
                             http_status=_http_status(error)) from error
    except (requests.RequestException, exceptions.RESTError, exceptions.CommitFailedException, exceptions.NoSuchNamespaceError,
            exceptions.NoSuchTableError, exceptions.TableAlreadyExistsError) as error:
        raise ConnectorError("iceberg.catalog", f"a request to the catalog failed: {error}", hint="Check `url` and the catalog's log.",
                             http_status=_http_status(error)) from error
    except OSError as error:
        _file_io.cache_clear()  # the client may have guessed its region during an outage
        hint = "Use a warehouse with s3:// locations." if isinstance(error, _LocationError) else "Check the [s3] settings and the bucket."
        raise ConnectorError("iceberg.storage", f"cannot access a table's files: {error}", hint=hint) from error


@contextlib.contextmanager
def _refusing(action: str, hint: str, statuses: Sequence[HTTPStatus]) -> Iterator[None]:
    """Turns the catalog's refusal into an error that concerns only one table."""
    try:
        yield
    except (NotImplementedError, exceptions.RESTError) as error:
        status = getattr(getattr(error.__cause__, "response", None), "status_code", None)
        if isinstance(error, exceptions.RESTError) and status not in statuses:
            raise
        raise TransientError("iceberg.catalog", f"the catalog refused to {action}: {error}", hint=hint) from error


class Lake:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.is_s3_tables = settings.is_s3_tables
        self.created: set[str] = set()  # the tables that this instance has created
        self._namespace = tuple(settings.namespace.split("."))
        try:
            self._catalog = _Catalog(settings.timeout.total_seconds(), settings.catalog_properties())
        except ValueError as error:
            raise ConnectorError("iceberg.catalog", f"`url` did not respond like a REST catalog: {str(error)[:300]}",
                                 hint="Give the part of the URL before /v1.") from error

    def label(self, name: str) -> str:
        return f"{self._settings.namespace}.{name}"

    def load(self, name: str) -> Table | None:
        try:
            return self._checked(self._catalog.load_table((*self._namespace, name)))
        except (exceptions.NoSuchTableError, exceptions.NoSuchNamespaceError):
            return None

    def create(self, name: str, columns: dict[str, str], is_data: bool = True) -> Table:
        settings = self._settings.of_table(name) if is_data else TableSettings()
        doc = None if self._settings.mirrors or not is_data else CHOSEN
        schema = checked_schema([NestedField(number, column, parse_type(kind), doc=None if column in settings.columns else doc)
                                 for number, (column, kind) in enumerate(columns.items(), 1)])
        defaults = new_table_properties(self._settings.mode != "append", self.is_s3_tables) if is_data else {}
        if is_data and self._settings.native_types and not self._settings.mirrors:
            defaults[NATIVE_TYPES] = "true"
        if is_data and self._settings.narrow_numbers:
            defaults[NARROW_NUMBERS] = "true"
        spec = new_spec(schema, resolve(schema, settings.partitions())[0])  # table_settings.py reports the fields that are left out
        properties = ({} if self.is_s3_tables else _TABLE_PROPERTIES) | defaults | settings.table_properties | {"format-version": "2"}
        for depth in range(1, len(self._namespace) + 1):
            if not self._catalog.namespace_exists(self._namespace[:depth]):
                self._catalog.create_namespace_if_not_exists(self._namespace[:depth])
        try:
            table = self._create(name, schema, partition_spec=spec, properties=properties)
        except exceptions.BadRequestError as error:
            if not is_data or not self._settings.mirrors:
                raise
            raise TransientError("iceberg.catalog", f"the catalog refused to create table {self.label(name)}: {error}",  # holds only this table
                                 hint="Check the table's name, `partition_by` and `table_properties`.") from error
        self.created.add(name)
        return table

    def _create(self, name: str, schema: Schema, **options: Any) -> Table:
        """Most catalogs choose the location, and some refuse a client's. AWS Glue demands one."""
        try:
            return self._checked(self._catalog.create_table((*self._namespace, name), schema, **options))
        except exceptions.BadRequestError as error:
            if "location" not in str(error).lower():
                raise
            if not (parent := self._catalog.load_namespace_properties(self._namespace).get("location")):
                raise exceptions.BadRequestError(f"{error}. Namespace {self._settings.namespace} has no property `location` to derive the table's "
                                                 "from; in AWS Glue, set the database's location") from error
        return self._checked(self._catalog.create_table((*self._namespace, name), schema, f"{parent.rstrip('/')}/{name}", **options))

    def rename(self, old: str, new: str) -> None:
        with _refusing(f"rename table {self.label(old)}", "If it cannot rename tables, like AWS Glue, set `follow_migrations = false`.", _REFUSALS):
            self._catalog.rename_table((*self._namespace, old), (*self._namespace, new))

    def drop(self, name: str) -> None:
        with _refusing(f"drop table {self.label(name)}", "", (*_REFUSALS, HTTPStatus.FORBIDDEN)), contextlib.suppress(exceptions.NoSuchTableError):
            self._catalog.drop_table((*self._namespace, name))

    def _checked(self, table: Table) -> Table:
        table.metadata.properties.pop("write.py-location-provider.impl", None)  # pyiceberg would import that class
        return table

    def commit(self, table: Table, requirements: Sequence[TableRequirement], updates: Sequence[TableUpdate]) -> None:
        """Makes one attempt, and updates `table` if it succeeds."""
        response = self._catalog.commit_table(table, (AssertTableUUID(uuid=table.metadata.table_uuid), *requirements), tuple(updates))
        table.metadata, table.metadata_location = response.metadata, response.metadata_location
        self._checked(table)
