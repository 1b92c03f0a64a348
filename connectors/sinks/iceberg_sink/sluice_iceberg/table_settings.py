# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Gives an existing table the partitioning and properties of the settings, and reports each setting that the table contradicts."""
import dataclasses

from pyiceberg.exceptions import BadRequestError, ForbiddenError
from pyiceberg.table import update as rest

from .partition_spec import new_spec, resolve, terms_of
from .target import Target

_CODE = "iceberg.setting_ignored"
_CANNOT_ALTER = "`create_tables` is off"


class _RefusedError(Exception):
    pass


@dataclasses.dataclass
class _Plan:
    updates: list[rest.TableUpdate] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)


def _plan_partitioning(target: Target, obstacle: str, plan: _Plan) -> None:
    if target.settings.partition_by is None:
        return
    metadata = target.table.metadata
    terms, reasons = resolve(metadata.schema(), target.settings.partitions())
    if not reasons and set(terms) != set(terms_of(metadata.spec())):
        if obstacle:
            reasons = [obstacle]
        elif any(set(terms) == set(terms_of(spec)) for spec in metadata.partition_specs):
            reasons = ["it had that partitioning and was changed since"]  # perhaps by its owner, whom a restart must not overrule
        else:
            spec = new_spec(metadata.schema(), terms, metadata.partition_specs, metadata.last_partition_id)
            plan.updates += [rest.AddPartitionSpecUpdate(spec=spec), rest.SetDefaultSpecUpdate(spec_id=-1)]
    plan.problems += [f"`partition_by`, because {reason}" for reason in reasons]


def _plan_properties(target: Target, obstacle: str, plan: _Plan) -> None:
    present = target.table.properties | {"format-version": str(target.table.format_version)}
    differing = {name: value for name, value in target.settings.table_properties.items() if present.get(name) != value}
    for name in list(differing):
        if reason := "the sink manages it" if name == "format-version" or name.startswith("sluice.checkpoint.") else obstacle:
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
        """Call it before a commit. It makes a request only if the table must change."""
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
        problems = _plan(target, obstacle).problems + [f"the type of column {name}, because {reason}" for name, reason in target.ignored_types().items()]
        if problems:
            target.session.context.set_condition(
                _CODE, f"table {target.label} ignores {'; and '.join(problems)}", subject=target.label,
                hint=f"Its rows are still written. Alter the table, or change the setting; [plugin_config.tables.{target.name}] applies to this table alone.")
        else:
            target.session.context.clear_condition(_CODE, target.label)
        self._compared[target.name] = self._definition(target)

    def _definition(self, target: Target) -> tuple[object, ...]:
        metadata = target.table.metadata
        return metadata.table_uuid, metadata.current_schema_id, metadata.default_spec_id, target.ignored_types()

    def _alter(self, target: Target) -> None:
        target.refresh()
        if updates := _plan(target, "").updates:
            unchanged = rest.AssertDefaultSpecId(default_spec_id=target.table.metadata.default_spec_id)
            try:
                target.session.lake.commit(target.table, [*target.requirements(), unchanged], updates)
            except (BadRequestError, ForbiddenError) as error:
                raise _RefusedError(error) from error
