// SPDX-License-Identifier: Apache-2.0
#include "ddl/migration.hpp"

#include <algorithm>

#include "binlog/value_text.hpp"

namespace sluice::mysql_cdc {
namespace {

bool keeps_string(const DeclaredColumn& before, const DeclaredColumn& after, bool strict) {
  using enum Type;
  if (before.is_text() != after.is_text() || before.holds_bytes() != after.holds_bytes() || after.type > kBlob) return false;
  const bool is_long = before.type == kText || before.type == kBlob;
  if (after.type == kText || after.type == kBlob) {
    if (!is_long) return after.size > 2 || (after.size == 2 && (before.length <= UINT16_MAX / 4 || strict));
    const bool keeps_bytes = before.collation == after.collation || before.charset().starts_with("utf8");
    return after.size == 4 || (before.size != 0 && after.size >= before.size && (strict || keeps_bytes));
  }
  // Even strict mode cuts trailing spaces.
  if (is_long || after.length < before.length) return false;
  if (after.type == kBinary) return before.type == kBinary && after.length == before.length;
  return after.type != kChar || before.type == kChar;
}

bool keeps_type_values(const DeclaredColumn& before, const DeclaredColumn& after, bool strict) {
  using enum Type;
  if (before.type >= kChar && before.type <= kBlob) return keeps_string(before, after, strict);
  if (before.type != after.type) return false;
  switch (before.type) {
    case kInteger:
      if (strict) return true;
      return before.is_unsigned == after.is_unsigned ? after.length >= before.length : before.is_unsigned && after.length > before.length;
    case kDecimal:
      return after.length >= before.length && after.scale == before.scale && (strict || !after.is_rounded);
    case kFloat:
    case kDouble:
      return !after.is_rounded;
    case kTime:
    case kDateTime:
    case kTimestamp:
      return after.length == before.length || (after.length > before.length && before.key_position == 0);
    case kEnum:
      return std::ranges::all_of(before.labels, [&](const std::string& label) { return std::ranges::count(after.labels, label) > 0; });
    case kSet:
      return std::ranges::mismatch(before.labels, after.labels).in1 == before.labels.end();
    case kGeometry:
      return strict;
    default:
      return before.type != kUnknown && after.length == before.length;
  }
}

// Outside strict mode the server replaces a character that the new character set lacks, and a tool drops the rows that become duplicates.
bool keeps_characters(const DeclaredColumn& before, const DeclaredColumn& after) {
  if (!before.has_collation() || (before.collation == after.collation && before.collation != kUnknownCollation)) return true;
  return after.charset() == "utf8mb4" && !before.in_unique;
}

// Applies the clauses of one statement.
class Migrator {
 public:
  Migrator(const Shape* before, const Effect& effect, bool is_mariadb, bool strict)
      : before_(before),
        effect_(effect),
        is_mariadb_(is_mariadb),
        strict_(strict),
        shape_(before == nullptr ? Shape::of({}) : *before),
        is_known_(before != nullptr && !effect.is_opaque),
        result_{.rewrite = effect.rewrite} {}

  Migration run() && {
    const TableChange& change = effect_.change;
    if (!change.collation.empty()) shape_.collation = change.collation;
    if (change.converts) convert();
    change_columns();
    for (const ColumnChange& column : effect_.columns) place(column);
    change_key();
    auto removed = change_partitions(shape_, change.partitions);
    if (!removed) rewrites("it may have lost the rows of a partition");
    result_.removed = std::move(removed).value_or(std::vector<RowCondition>());
    if (is_known_) result_.shape = std::move(shape_);
    return std::move(result_);
  }

 private:
  void rewrites(const std::string& reason) {
    if (result_.rewrite.empty()) result_.rewrite = reason;
  }

  [[nodiscard]] auto position_of(std::string_view name) {
    return std::ranges::find_if(shape_.columns, [&](const Column& column) { return sql::same_ignoring_case(column.name, name); });
  }

  // The server makes a TEXT column larger if its characters need more bytes.
  void convert() {
    const bool keeps = shape_.collation.starts_with("utf8mb4") && effect_.columns.empty();
    if (!keeps || (before_ == nullptr && !strict_)) rewrites("its character set was converted");
    is_known_ = is_known_ && keeps;
    for (DeclaredColumn& column : shape_.columns) {
      if (!column.has_collation()) continue;
      const DeclaredColumn old = column;
      column.collation = shape_.collation;
      if (column.size != 0 && old.charset() != column.charset()) column.size = std::min(column.size + 1, 4U);
      if (!strict_ && !keeps_characters(old, column)) rewrites("the column " + column.name + " was converted");
    }
  }

  [[nodiscard]] DeclaredColumn changed(const DeclaredColumn& before, const ColumnChange& change) {
    DeclaredColumn after = change.definition ? change.definition->resolve(shape_.collation, is_mariadb_) : before;
    after.name = change.to;
    if (!change.definition) return after;
    after.key_position = before.key_position;
    after.in_unique = before.in_unique;
    if (shape_.has_primary_key && before.key_position != 0 && !effect_.change.drops_primary_key) after.nullable = false;
    const bool replaces_null =
        before.nullable && (!after.nullable || change.definition->may_be_required) && (!strict_ || after.type == Type::kTimestamp);
    if (replaces_null || before.is_generated || after.is_generated || (after.auto_increment && !before.auto_increment) ||
        !keeps_type_values(before, after, strict_) || (!strict_ && !keeps_characters(before, after))) {
      rewrites("the column " + change.from + " was converted");
    }
    return after;
  }

  // Every clause refers to the names before the statement.
  void change_columns() {
    const std::vector<DeclaredColumn> old_columns = std::exchange(shape_.columns, {});
    for (const DeclaredColumn& column : old_columns) {
      const auto change =
          std::ranges::find_if(effect_.columns, [&](const ColumnChange& c) { return sql::same_ignoring_case(c.from, column.name); });
      if (change == effect_.columns.end() || change->from.empty()) {
        shape_.columns.push_back(column);
        continue;
      }
      if (!change->to.empty()) shape_.columns.push_back(changed(column, *change));
      if (sql::same_ignoring_case(column.name, before_->partitioning.column)) shape_.partitioning.column = change->to;
      const bool keeps_index = !change->to.empty() && shape_.columns.back().nullable == column.nullable;
      touches_unique_ = touches_unique_ || (column.in_unique && !keeps_index);
      if (change->to.empty() && column.key_position != 0) {
        rewrites("its key changed");
        is_known_ = false;
      }
    }
  }

  void fill(const ColumnDefinition& definition, const DeclaredColumn& column) {
    const std::optional<Literal>& literal = definition.default_value;
    const bool is_computed = column.is_generated || column.auto_increment || definition.is_primary;
    const bool is_null = literal ? literal->kind == Literal::Kind::kNull : !definition.may_be_required;
    if (!is_computed && is_null && column.nullable) return;
    // A DATETIME would depend on the session's time zone.
    if (!is_computed && literal && literal->kind == Literal::Kind::kNow && column.type_name() == "timestamp" && effect_.started_s != 0) {
      std::string now;
      append_unix_time(effect_.started_s, now);
      return result_.filled.push_back({column.name, now + "+00"});
    }
    const auto value = is_computed || (literal && is_null) ? std::nullopt
                       : literal                           ? stored_value(column, *literal)
                                                           : implicit_value(column);
    if (!value) return rewrites("the new column " + column.name + " has values in existing rows");
    result_.filled.push_back({column.name, *value});
  }

  void place(const ColumnChange& change) {
    if (!change.from.empty() && (before_ == nullptr || before_->find(change.from) == nullptr)) {
      if (change.definition) rewrites("the column " + change.from + " may have been converted");
      is_known_ = false;
      return;
    }
    if (!change.definition) return;
    const ColumnDefinition& definition = *change.definition;
    if (!definition.is_understood) {
      if (!change.from.empty() || !definition.is_surely_null) rewrites("the definition of the column " + change.to + " cannot be traced");
      is_known_ = false;
    }
    if (change.from.empty()) fill(definition, shape_.columns.emplace_back(definition.resolve(shape_.collation, is_mariadb_)));
    if (!definition.after) return;
    const auto moved = position_of(change.to);
    const auto previous = position_of(*definition.after);
    if (moved == shape_.columns.end() || (previous == shape_.columns.end() && !definition.after->empty())) {
      is_known_ = false;
    } else if (const auto target = definition.after->empty() ? shape_.columns.begin() : previous + 1; target <= moved) {
      std::rotate(target, moved, moved + 1);
    } else {
      std::rotate(moved, moved + 1, target);
    }
  }

  void set_key(const UniqueIndex& index) {
    for (DeclaredColumn& column : shape_.columns) column.key_position = 0;
    for (std::uint32_t position = 0; const std::string& name : index.columns) {
      const auto column = position_of(name);
      is_known_ = is_known_ && column != shape_.columns.end();
      if (!is_known_) return;
      column->key_position = ++position;
      column->nullable = false;
    }
    shape_.has_primary_key = index.is_primary;
  }

  [[nodiscard]] bool can_be_key(const UniqueIndex& index) const {
    return !index.is_partial && std::ranges::all_of(index.columns, [&](const std::string& name) {
      const DeclaredColumn* const column = shape_.find(name);
      return column != nullptr && !column->nullable && column->size == 0 && !column->is_generated;
    });
  }

  // Without a primary key, the server uses the first unique index on NOT NULL columns. A shape does not list the indexes.
  void change_key() {
    const TableChange& change = effect_.change;
    const bool had_unique = std::ranges::any_of(shape_.columns, &DeclaredColumn::in_unique);
    if (change.drops_primary_key) set_key({});
    for (const UniqueIndex& index : change.added_indexes) {
      for (const std::string& name : index.columns) {
        if (const auto column = position_of(name); column != shape_.columns.end()) column->in_unique = true;
      }
      if (index.is_primary) set_key(index);
    }
    if (shape_.has_primary_key) return;
    if (effect_.kind == Effect::Kind::kCreate) {
      const auto index = std::ranges::find_if(change.added_indexes, [&](const UniqueIndex& unique) { return can_be_key(unique); });
      if (index != change.added_indexes.end()) set_key(*index);
    } else if (touches_unique_ || !change.added_indexes.empty() || change.drops_primary_key || (change.drops_index && had_unique)) {
      is_known_ = false;
    }
  }

  const Shape* before_;
  const Effect& effect_;
  bool is_mariadb_;
  bool strict_;
  Shape shape_;
  bool is_known_;
  bool touches_unique_ = false;
  Migration result_;
};

// The tools copy the columns whose names are in both tables, and recognize only some renames.
bool copy_may_differ(const Shape& before, const ColumnChange& change) {
  const DeclaredColumn* const column = before.find(change.from.empty() ? change.to : change.from);
  if (change.from.empty()) return column != nullptr;
  return column == nullptr || (change.to.empty() ? column->in_unique : change.to != column->name);
}

}  // namespace

Migration migrate(const Shape* before, const Effect& alter, bool is_mariadb) {
  constexpr std::uint64_t kStrictModes = 3U << 21U;
  return Migrator(before, alter, is_mariadb, (alter.sql_mode & kStrictModes) != 0).run();
}

Migration migrate_by_copy(const Shape* before, const Effect& alter, bool is_mariadb) {
  Migration migration = Migrator(before, alter, is_mariadb, /*strict=*/false).run();
  if (!migration.rewrite.empty()) return migration;
  const PartitionChange::Kind partitions = alter.change.partitions.kind;
  if (alter.change.adds_constraint || (partitions != PartitionChange::Kind::kNone && partitions != PartitionChange::Kind::kAdd)) {
    migration.rewrite = "the tool skips the rows that break a new constraint";
  } else if (before == nullptr ||
             std::ranges::any_of(alter.columns, [&](const auto& change) { return copy_may_differ(*before, change); })) {
    migration.rewrite = "the tool may have lost rows or values with a renamed or dropped column";
  }
  return migration;
}

std::optional<Shape> created_shape(const Effect& create, bool is_mariadb) {
  if (create.definitions.empty() || !create.rewrite.empty()) return std::nullopt;
  const Shape nothing;
  Effect additions = create;
  additions.columns = create.definitions;
  return Migrator(&nothing, additions, is_mariadb, /*strict=*/true).run().shape;
}

Shape catalog_shape(const Columns& columns, std::string_view statement, bool is_mariadb) {
  const std::vector<Effect> effects = effects_of(statement, "", 0);
  std::optional<Shape> shape = effects.empty() ? std::nullopt : created_shape(effects.front(), is_mariadb);
  if (!shape || !std::ranges::equal(shape->columns, columns, {}, &Column::name, &Column::name)) return Shape::of(columns);
  for (std::size_t i = 0; i < columns.size(); ++i) static_cast<Column&>(shape->columns[i]) = columns[i];
  return *std::move(shape);
}

}  // namespace sluice::mysql_cdc
