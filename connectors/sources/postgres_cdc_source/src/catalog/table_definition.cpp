// SPDX-License-Identifier: Apache-2.0
#include "catalog/table_definition.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include <sluice/topic_name.hpp>

#include <sluice/change/fingerprint.hpp>
#include "connectors/lib/debezium/table_encoder.hpp"

namespace sluice::postgres {
namespace {

Numbers numbers_without(const Numbers& all, const Numbers& removed) {
  Numbers rest;
  std::ranges::set_difference(all, removed, std::back_inserter(rest));
  return rest;
}

}  // namespace

std::string TableName::topic(const CdcConfig& config) const {
  if (config.is_debezium()) return debezium::topic_of(config, {schema, name});
  // Quoting keeps "a.b".c apart from a."b.c".
  return to_topic_name(fmt::format("{}{}.{}", config.topic_prefix, schema.find('.') == std::string::npos ? schema : quote(schema), name));
}

std::uint64_t signature_of(const std::vector<SourceColumn>& columns) {
  cdc::Fingerprint print;
  for (const SourceColumn& column : columns) print.add(column.name).add(column.type).add(column.modifier);
  return print.value();
}

std::vector<Oid> TableDefinition::partition_oids() const {
  std::vector<Oid> oids;
  for (const Member& member : members) {
    if (!member.partition.empty()) oids.push_back(member.oid);
  }
  return oids;
}

bool TableDefinition::has_member(std::int64_t oid) const {
  return std::ranges::binary_search(members, static_cast<Oid>(oid), {}, &Member::oid);
}

Numbers TableDefinition::new_defaults(const Shape& before) const {
  Numbers added = with_default_for_old_rows;
  std::erase_if(added, [&](std::int64_t number) { return number <= before.attribute_count || shape.excluded.contains(number); });
  return added;
}

std::uint64_t TableDefinition::fingerprint_of_members(Oid newest) const {
  cdc::Fingerprint print;
  Oid last = 0;  // several columns can have the same type
  for (const Member& member : members) {
    if (member.oid <= newest && std::exchange(last, member.oid) != member.oid) print.add(member.oid).add(member.state).add(member.filenode);
  }
  return print.value();
}

std::string TableDefinition::unlogged_change(const Shape& before, std::uint32_t truncated_by) const {
  if (shape.key != before.key) return "its key changed";
  if (shape.basis != before.basis) return "its name, its replica identity or its publication changed";
  const Numbers added = numbers_without(shape.columns, before.columns);
  const Numbers removed = numbers_without(before.columns, shape.columns);
  const bool came_and_went = !dropped.empty() && dropped.back() > before.attribute_count;
  if ((!added.empty() && !removed.empty()) || (came_and_went && shape.columns != before.columns)) return "columns were added and dropped";
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const std::int64_t number = shape.columns[i];
    const bool is_new = std::ranges::binary_search(added, number);
    if (is_new && shape.excluded.contains(number)) continue;
    if (is_new && (number <= before.attribute_count || std::ranges::count(with_default_for_old_rows, number) > 0)) {
      return fmt::format("the new column {} has values in existing rows", quote(columns[i].name));
    }
    if (shape.excluded.contains(number) != before.excluded.contains(number)) return "its excluded columns changed";
    // A target may have computed the column meanwhile.
    if (std::ranges::binary_search(before.sent_generated, number) && !generated.contains(number))
      return fmt::format("the column {} is no longer generated", quote(columns[i].name));
  }
  if (shape.filenode != before.filenode) {
    // TRUNCATE, VACUUM FULL and CLUSTER rewrite a table too, but alter no column.
    if (shape.attributes != before.attributes) return "it was rewritten";
    if (!stays_logged && class_xmin != truncated_by) return "it was rewritten, and may have been UNLOGGED";
  }
  for (const Member& member : members) {
    if (member.oid > before.newest_member && !member.new_is_harmless) return fmt::format("it gained the partition {}", member.partition);
  }
  if (fingerprint_of_members(before.newest_member) != before.members) return "a partition or a column's type changed";
  return "";
}

// Columns were only added or only dropped, and pgoutput sends them in the order of their attnums.
std::optional<Numbers> TableDefinition::columns_between(const Shape& before, std::size_t count) const {
  if (count == before.columns.size()) return before.columns;
  if (count == shape.columns.size()) return shape.columns;
  if (count < before.columns.size() || count > shape.columns.size()) return std::nullopt;
  return Numbers(shape.columns.begin(), shape.columns.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace sluice::postgres
