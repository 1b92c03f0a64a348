# SPDX-License-Identifier: Apache-2.0
"""Gives an existing table the partitioning and properties of the settings, and reports each setting that the table contradicts.

A table property records the settings that the table has had. One that is unchanged since then does not overrule the table's owner.

A new partitioning applies only to new files, and a property that is removed from the setting stays in the table.
"""
import contextlib
import dataclasses
import json

from pyiceberg.exceptions import BadRequestError, ForbiddenError
from pyiceberg.table import update as rest

from .column_types import parse_type
from .partition_spec import new_spec, resolve, terms_of
from .settings import TableSettings
from .target import Target

_CODE = "iceberg.setting_ignored"
_CANNOT_ALTER = "`create_tables` is off"


class _RefusedError(Exception):
    pass


@dataclasses.dataclass
class _Plan:
    updates: list[rest.TableUpdate] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)


def _items(settings: TableSettings) -> dict[str, str]:
    items = {} if settings.partition_by is None else {"partition_by": json.dumps(settings.partition_by)}
    return (items | {f"columns.{name}": kind for name, kind in settings.columns.items()}
            | {f"table_properties.{name}": value for name, value in settings.table_properties.items()})


def _record_name(target: Target) -> str:
    return f"sluice.settings.{target.session.context.connector_key}"


def _recorded(target: Target) -> dict[str, str]:
    """Without a record, the settings count as unchanged."""
    with contextlib.suppress(KeyError, ValueError, TypeError):
        return dict(json.loads(target.table.properties[_record_name(target)]))
    return {} if target.name in target.session.lake.created else _items(target.settings)


def _has_changed(target: Target, item: str) -> bool:
    return _recorded(target).get(item) != _items(target.settings)[item]


def why_unasked(target: Target, item: str) -> str:
    """Empty if the setting, such as "columns.price", may alter the table."""
    if _has_changed(target, item) or item in _items(target.session.settings.tables.get(target.name) or TableSettings()):
        return ""
    return f"an unchanged setting alters an existing table only if it is in `tables.{target.name}`"


def _next_record(target: Target) -> str:
    """A setting that the table does not have yet keeps its old entry, so that it still counts as changed."""
    table, settings = target.table, target.settings
    terms, reasons = resolve(table.schema(), settings.partitions())
    pending = {"partition_by"} if reasons or set(terms) != set(terms_of(table.spec())) else set()
    pending |= {f"table_properties.{name}" for name, value in settings.table_properties.items() if table.properties.get(name) != value}
    pending |= {f"columns.{field.name}" for field in table.schema().fields
                if field.name in settings.columns and field.field_type != parse_type(settings.columns[field.name])}
    old = _recorded(target)
    return json.dumps({item: old[item] if item in pending else value for item, value in _items(settings).items() if item in old or item not in pending})


def _plan_partitioning(target: Target, obstacle: str, plan: _Plan) -> None:
    if target.settings.partition_by is None:
        return
    metadata = target.table.metadata
    terms, reasons = resolve(metadata.schema(), target.settings.partitions())
    if not reasons and set(terms) != set(terms_of(metadata.spec())):
        earlier = [spec.spec_id for spec in metadata.partition_specs if set(terms) == set(terms_of(spec))]
        if reason := obstacle or why_unasked(target, "partition_by"):
            reasons = [reason]
        elif earlier and _has_changed(target, "partition_by"):
            plan.updates.append(rest.SetDefaultSpecUpdate(spec_id=earlier[0]))
        elif earlier:
            reasons = ["it had that partitioning and was changed since"]  # perhaps by its owner, whom a restart must not overrule
        else:
            spec = new_spec(metadata.schema(), terms, metadata.partition_specs, metadata.last_partition_id)
            plan.updates += [rest.AddPartitionSpecUpdate(spec=spec), rest.SetDefaultSpecUpdate(spec_id=-1)]
    plan.problems += [f"`partition_by`, because {reason}" for reason in reasons]


def _plan_properties(target: Target, obstacle: str, plan: _Plan) -> None:
    present = target.table.properties | {"format-version": str(target.table.format_version)}
    differing = {name: value for name, value in target.settings.table_properties.items() if present.get(name) != value}
    for name in list(differing):
        is_managed = name == "format-version" or name.startswith(("sluice.checkpoint.", "sluice.settings."))
        if reason := "the sink manages it" if is_managed else obstacle or why_unasked(target, f"table_properties.{name}"):
            plan.problems.append(f"the property {name}, because {reason}")
            del differing[name]
    if differing:
        plan.updates.append(rest.SetPropertiesUpdate(updates=differing))


def _plan(target: Target, obstacle: str) -> _Plan:
    """`obstacle` says why the table cannot be altered, if it cannot."""
    plan = _Plan()
    _plan_partitioning(target, obstacle, plan)
    _plan_properties(target, obstacle, plan)
    return plan


class SettingsFollower:
    def __init__(self) -> None:
        self._compared: dict[str, tuple[object, ...]] = {}  # by table: the definition that was compared last

    def follow(self, target: Target) -> None:
        """Call it before a commit. It makes a request only if the table or its record must change."""
        if not target.exists() and target.name in self._compared:
            del self._compared[target.name]
            target.session.context.clear_condition(_CODE, target.label)
        if not target.exists() or not target.is_claimed() or self._compared.get(target.name) == self._definition(target):
            return
        obstacle = "" if target.session.settings.create_tables else _CANNOT_ALTER
        if _plan(target, obstacle).updates:
            try:
                target.retry(lambda: self._alter(target))
            except _RefusedError as error:
                obstacle = f"the catalog refused the change ({error})"
        if (record := _next_record(target)) != target.table.properties.get(_record_name(target)):
            target.retry(lambda: self._store(target, record))
        problems = _plan(target, obstacle).problems + [f"the type of column {name}, because {reason}" for name, reason in target.ignored_types().items()]
        if problems:
            target.session.context.set_condition(
                _CODE, f"table {target.label} ignores {'; and '.join(problems)}", subject=target.label,
                hint=f"Its rows are still written. Alter the table, or change the setting; `tables.{target.name}` applies to this table alone.")
        else:
            target.session.context.clear_condition(_CODE, target.label)
        self._compared[target.name] = self._definition(target)

    def _definition(self, target: Target) -> tuple[object, ...]:
        metadata = target.table.metadata
        return metadata.table_uuid, metadata.current_schema_id, metadata.default_spec_id, target.ignored_types()

    def _store(self, target: Target, record: str) -> None:
        target.refresh()
        target.session.lake.commit(target.table, target.requirements(), [rest.SetPropertiesUpdate(updates={_record_name(target): record})])

    def _alter(self, target: Target) -> None:
        target.refresh()
        if updates := _plan(target, "").updates:
            unchanged = rest.AssertDefaultSpecId(default_spec_id=target.table.metadata.default_spec_id)
            try:
                target.session.lake.commit(target.table, [*target.requirements(), unchanged], updates)
            except (BadRequestError, ForbiddenError) as error:
                raise _RefusedError(error) from error
